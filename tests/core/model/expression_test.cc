// Expressions: their results, their errors with the places, and that no text can do harm.
#include "core/model/expression.h"

#include <gtest/gtest.h>

#include "base/rng.h"
#include "core/model/look_rules.h"
#include "core/repair/playbook_values.h"

namespace fettle::core {
namespace expression_test {

using std::chrono::seconds;

const std::vector<ValueSpec> kKnown{
    {"ttft", ValueType::Span, ""}, {"tokens", ValueType::Number, ""},
    {"text", ValueType::Text, ""}, {"node.admin", ValueType::Text, ""},
    {"busy", ValueType::Flag, ""}, {"kv", ValueType::Number, ""}};
const Values kNow{{"ttft", seconds(6)},
                  {"tokens", 8.0},
                  {"text", std::string("7 4 1")},
                  {"node.admin", std::string("isolated")},
                  {"busy", false}};  // kv has no value

/// `true`, `false`, `unknown`, or what is wrong and where.
std::string result_of(const std::string& text) {
  const auto read = Expression::read(text);
  const auto type = read ? read->check(kKnown) : std::unexpected(read.error());
  if (!type) return std::to_string(type.error().at) + ": " + type.error().what;
  const auto value = read->value(lookup_in(kNow));
  return value ? to_string(*value) : "unknown";
}

TEST(Expressions, CompareWhatIsKnown) {
  for (const char* text :
       {"tokens >= 1", "tokens == 8 && ttft > duration(\"5s\")", "ttft != duration('6ms')", "!busy",
        "!(tokens < 8) && !(tokens > 8)", "text == \"7 4 1\"", "text == '7 4 1'",
        "node.admin in ['draining', 'isolated']", "text.contains('4') && text.startsWith('7')",
        "text.endsWith(\" 1\")", "busy || true", "tokens > -1", "tokens < 8.5",
        "busy && busy || !busy", "'it\\'s' == \"it's\"", "text\n  != ''"}) {
    EXPECT_EQ(result_of(text), "true") << text;
  }
  EXPECT_EQ(result_of("tokens <= 7.99"), "false");
  EXPECT_EQ(result_of("node.admin in ['maintenance']"), "false");
}

TEST(Expressions, AreValuesTooWhereATextIsFilledIn) {
  EXPECT_EQ(result_of("tokens"), "8");
  EXPECT_EQ(result_of("ttft"), "6s");
  EXPECT_EQ(result_of("text"), "7 4 1");
  EXPECT_EQ(result_of("0.95"), "0.95");
  EXPECT_EQ(result_of("12345678901"), "12345678901") << "no exponent";
}

TEST(Expressions, AreUnknownWithoutAValueUnlessTheRestDecides) {
  EXPECT_EQ(result_of("kv > 0.9"), "unknown");
  EXPECT_EQ(result_of("!(kv > 0.9)"), "unknown");
  EXPECT_EQ(result_of("kv > 0.9 && busy"), "false");
  EXPECT_EQ(result_of("busy && kv > 0.9"), "false");
  EXPECT_EQ(result_of("kv > 0.9 || tokens == 8"), "true");
  EXPECT_EQ(result_of("kv > 0.9 || busy"), "unknown");
  EXPECT_EQ(result_of("tokens in [kv, 8]"), "true");
  EXPECT_EQ(result_of("tokens in [kv, 9]"), "unknown");
}

TEST(Expressions, SayWhatIsWrongAndWhere) {
  const std::vector<std::pair<const char*, const char*>> wrong{
      {"", "0: it ends too early"},
      {"tokens >=", "9: it ends too early"},
      {"tokens = 1", "7: `=` compares nothing"},
      {"tokens and busy", "7: 'a' does not fit here"},
      {"(tokens > 1", "11: it ends too early"},
      {"tokenz > 1", "0: nothing here is named 'tokenz'"},
      {"tokens > '1'", "9: this is a text"},
      {"busy && tokens", "8: this is a number"},
      {"text > 'a'", "0: a text has no order"},
      {"ttft > 5s", "7: letters behind a number"},
      {"ttft > duration('5')", "16: not a valid duration"},
      {"ttft > duration(5)", "16: not a valid duration"},
      {"size(text) > 1", "0: there is no function 'size'"},
      {"text.matches('a')", "5: there is no function 'matches'"},
      {"text == 'a", "8: a text is not closed"},
      {"text == 'a\\n'", "10: an escape that is not known here"},
      {"tokens > 1.2.3", "9: this is not a valid number"},
      {"tokens > -inf", "9: this is not a valid number"},
      {"tokens in 8", "10: '8' does not fit here"},
      {"a..b", "2: there is no function ''"}};
  for (const auto& [text, what] : wrong) EXPECT_EQ(result_of(text), what) << text;
}

TEST(Expressions, HaveBounds) {
  const std::string deep(40, '!');
  EXPECT_NE(result_of(deep + "busy").find("nested too deeply"), std::string::npos);
  std::string nested = "busy";
  for (int i = 0; i < 40; ++i) nested = "(" + nested + ")";
  EXPECT_NE(result_of(nested).find("nested too deeply"), std::string::npos);
  const std::string longest = "busy || busy" + std::string(kExpressionBytesMax - 12, ' ');
  EXPECT_EQ(result_of(longest), "false");
  EXPECT_EQ(result_of(longest + " "), "0: an expression of more than 1024 bytes");
}

/// Texts made of the language's own pieces, and of bytes: whatever they are, they are read or
/// refused at a place within them, and what was checked has a result of that type or none.
TEST(Expressions, TakeAnyText) {
  const std::vector<std::string> pieces{"tokens",
                                        "kv",
                                        "text",
                                        "busy",
                                        "node.admin",
                                        "ttft",
                                        "duration(\"5s\")",
                                        "1",
                                        "-2.5",
                                        "'a'",
                                        "\"b\"",
                                        "true",
                                        " && ",
                                        " || ",
                                        " == ",
                                        " != ",
                                        " < ",
                                        " >= ",
                                        "!",
                                        "(",
                                        ")",
                                        ".contains(",
                                        ".endsWith('1')",
                                        " in [",
                                        "]",
                                        ", ",
                                        ".",
                                        "\\",
                                        "'",
                                        "duration(",
                                        "${",
                                        "}"};
  constexpr int kTexts = 30'000;
  int good = 0;
  for (std::uint64_t seed = 1; seed <= kTexts; ++seed) {
    Rng rng(seed);
    std::string text;
    for (std::uint64_t i = rng.between(1, 12); i > 0; --i) {
      text += rng.between(0, 30) == 0 ? std::string(1, static_cast<char>(rng.next()))
                                      : pieces[rng.between(0, pieces.size() - 1)];
    }
    const auto read = Expression::read(text);
    const auto type = read ? read->check(kKnown) : std::unexpected(read.error());
    if (!type) {
      ASSERT_LE(type.error().at, text.size()) << text;
      ASSERT_FALSE(type.error().what.empty()) << text;
      continue;
    }
    ++good;
    const auto value = read->value(lookup_in(kNow));
    ASSERT_TRUE(!value || type_of(*value) == *type) << text;
  }
  EXPECT_GT(good, kTexts / 100) << "some are expressions";
}

ProbeSpec probe(const std::string& pass, const std::string& warn = "") {
  return {.name = "canary", .pass = pass, .warn = warn};
}

Outcome seen(const ProbeSpec& spec, Outcome outcome, Values readings) {
  return LookRules(spec).outcome({.node = "a",
                                  .probe = spec.name,
                                  .outcome = outcome,
                                  .latency = seconds(3),
                                  .readings = std::move(readings)});
}

TEST(Expression, WhatOnlyALookCanTypeFitsEveryType) {
  const std::vector<ValueSpec> known{{"any", ValueType::Any}, {"text", ValueType::Text}};
  const auto type = [&](const char* text) { return Expression::read(text)->check(known); };
  for (const char* text : {"any", "any == 'x'", "any < 3", "3 < any", "any in ['x', text]"}) {
    ASSERT_TRUE(type(text).has_value()) << text << ": " << type(text).error().what;
  }
  EXPECT_FALSE(type("any < text").has_value());
  const auto holds_of = [](const char* text, const Value& any) {
    return holds(text, [&](const std::string&) { return any; });
  };
  EXPECT_TRUE(holds_of("any != 'ready'", Value(3.0))) << "a number is another value than a text";
  EXPECT_FALSE(holds_of("any < 5", Value("3")));
}

TEST(LookRules, PassDecidesAboutAnAnswer) {
  const ProbeSpec teapot = probe("status == 418");
  EXPECT_EQ(seen(teapot, Outcome::BadStatus, {{"status", 418.0}}), Outcome::Pass);
  EXPECT_EQ(seen(teapot, Outcome::BadStatus, {{"status", 500.0}}), Outcome::BadStatus);
  EXPECT_EQ(seen(teapot, Outcome::Pass, {{"status", 200.0}}), Outcome::BadBody);
  EXPECT_EQ(seen(teapot, Outcome::CannotProbe, {{"status", 429.0}}), Outcome::CannotProbe)
      << "a busy server is not sick";
  EXPECT_EQ(seen(probe("tokens >= 1"), Outcome::Pass, {{"status", 200.0}}), Outcome::CannotProbe)
      << "nobody counted";
}

TEST(LookRules, WhereNobodyAnsweredThereIsNothingToJudge) {
  EXPECT_EQ(seen(probe("true"), Outcome::Refused, {}), Outcome::Refused);
  EXPECT_EQ(seen(probe("", "true"), Outcome::Timeout, {}), Outcome::Timeout);
}

TEST(LookRules, APartOfAnAnswerIsEnoughIfItDecides) {
  const ProbeSpec busy = probe("queue < 100 && errors < 3");
  EXPECT_EQ(seen(busy, Outcome::Nothing, {{"queue", 500.0}}), Outcome::BadBody);
  EXPECT_EQ(seen(busy, Outcome::Nothing, {{"queue", 5.0}}), Outcome::Nothing);
  const ProbeSpec warned = probe("", "queue > 100 || errors > 3");
  EXPECT_EQ(seen(warned, Outcome::Nothing, {{"queue", 500.0}}), Outcome::Warned);
  EXPECT_EQ(seen(warned, Outcome::Nothing, {{"queue", 5.0}}), Outcome::Nothing);
}

TEST(LookRules, SayWhatWasReadAndWhatItShouldBe) {
  const LookRules rules(probe("status == 200 && state == 'ready'", "queue > 100"));
  const auto why = [&](Outcome outcome, Values readings) {
    const Sample sample{.outcome = Outcome::Pass, .readings = std::move(readings)};
    EXPECT_EQ(rules.outcome(sample), outcome);
    return rules.why(sample, outcome);
  };
  EXPECT_EQ(why(Outcome::BadBody, {{"state", "load\ning"}, {"status", 200.0}}),
            "state is \"load\\x0aing\", status is 200; pass: status == 200 && state == 'ready'");
  EXPECT_EQ(why(Outcome::Warned, {{"state", "ready"}, {"status", 200.0}, {"queue", 312.0}}),
            "queue is 312; warn: queue > 100");
  EXPECT_EQ(why(Outcome::Pass, {{"state", "ready"}, {"status", 200.0}}), "");
  EXPECT_LT(why(Outcome::BadBody, {{"state", std::string(60'000, 'x')}, {"status", 1.0}}).size(),
            200U);
}

TEST(LookRules, WarnDegradesWhatPassed) {
  const ProbeSpec slow = probe("", "total > duration('2s')");
  EXPECT_EQ(seen(slow, Outcome::Pass, {}), Outcome::Warned);
  EXPECT_EQ(seen(slow, Outcome::BadStatus, {{"status", 500.0}}), Outcome::BadStatus);
  EXPECT_EQ(seen(probe("", "total > duration('4s')"), Outcome::Pass, {}), Outcome::Pass);
  EXPECT_EQ(seen(probe("", "kv > 0.9"), Outcome::Pass, {}), Outcome::Pass) << "nobody knows";
}

TEST(PlaybookValues, AreDocumentedAndNamedOnce) {
  std::set<std::string> names;
  for (const ValueSpec& value : step_values()) {
    EXPECT_FALSE(value.doc.empty()) << value.name;
    EXPECT_TRUE(names.insert(value.name).second) << value.name;
  }
  EXPECT_GT(step_values().size(), condition_values().size()) << "a run has a name too";
}

}  // namespace expression_test
}  // namespace fettle::core
