// Each accepted form gives the same result as the plain one, and each refusal names its cause.
#include <gtest/gtest.h>

#include <algorithm>
#include <initializer_list>
#include <utility>

#include "base/bytes.h"
#include "base/duration.h"
#include "spec/text.h"
#include "tests/spec/spec_files.h"

namespace fettle::spec::forms_test {
namespace {

using Pairs = std::initializer_list<std::pair<std::string, std::string>>;

const std::string kSpec = R"yaml(version: 1
services:
  - name: chat
    engine: vllm
    model: {id: Qwen/Qwen3-32B}
    builtin: false
    divert: true
    slo: {availability: 99.9%}
    nodes:
      - name: a
        address: gpu1:80
        host: gpu1
        unit: a.service
      - {name: b, address: "[::1]:8000", host: gpu1, unit: b.service}
    probes:
      - {name: p, kind: http, interval: 500ms, timeout: 90s, warn: 'total > duration("1500ms")'}
    traffic: {kind: haproxy, socket: /run/haproxy/admin.sock, backend: chat}
playbooks:
  - name: tell
    trigger: {verdict: down}
    conditions: ["duration('90s') > duration('1s')"]
    steps:
      - {id: tell, action: notify.send, input: {receiver: oncall, severity: warning, text: é🐢}}
receivers:
  - name: oncall
    kind: webhook
    url: http://127.0.0.1:9099/Hook
route: {receiver: oncall}
maintenance: [{name: patch, nodes: [a], weekdays: [sunday], times: "02:00-04:00"}]
drills: [{name: kill, service: chat, fault: unit.kill, schedule: "weekly, monday 09:00"}]
rollouts:
  - name: v2
    service: chat
    strategy: blue_green
    restart: false
    verify: {for: 150s}
    change: {action: exec.run, input: {command: [/bin/true]}}
)yaml";

std::string replaced(std::string text, const std::string& from, const std::string& to) {
  const std::size_t at = text.find(from);
  EXPECT_NE(at, std::string::npos) << from;
  return at == std::string::npos ? text : text.replace(at, from.size(), to);
}

core::Spec spec_of(const std::string& text) {
  Parsed parsed = parse_text(text);
  EXPECT_EQ(told(parsed.diagnostics), "") << text;
  core::Spec spec = std::move(parsed.spec).value_or(core::Spec{});
  spec.sources.clear();
  return spec;
}

/// Each pair is a piece of `plain` and another form of it.
void expect_same(Pairs forms, const std::string& plain = kSpec) {
  const std::string expected = encode(spec_of(plain));
  for (const auto& [from, to] : forms) {
    EXPECT_TRUE(encode(spec_of(replaced(plain, from, to))) == expected) << to;
  }
}

/// Each pair is a replacement for `piece` in kSpec, and a part of its only error.
void expect_errors(const std::string& piece, Pairs cases) {
  for (const auto& [form, error] : cases) {
    const auto found = parse_text(replaced(kSpec, piece, form)).diagnostics;
    EXPECT_EQ(found.size(), 1U) << form << "\n" << told(found);
    EXPECT_TRUE(told(found).contains(error)) << form << "\n" << told(found);
  }
}

std::string repeated(const std::string& piece, std::size_t count) {
  std::string text;
  for (std::size_t i = 0; i < count; ++i) text += piece;
  return text;
}

template <typename Unit>
std::string bytes_of(std::basic_string_view<Unit> text, bool big_endian) {
  std::string bytes;
  for (const Unit unit : text) {
    for (std::size_t i = 0; i < sizeof(Unit); ++i) {
      const std::size_t shift = 8 * (big_endian ? sizeof(Unit) - 1 - i : i);
      bytes += static_cast<char>(static_cast<std::uint32_t>(unit) >> shift);
    }
  }
  return bytes;
}

TEST(Forms, Durations) {
  for (const auto& [text, plain] : Pairs{{"1m30s", "90s"},
                                         {"0.5s", "500ms"},
                                         {".5s", "500ms"},
                                         {"1.5h", "90m"},
                                         {"0", "0s"},
                                         {"1h 30m", "90m"},
                                         {"2 Hours", "2h"},
                                         {"5min", "5m"},
                                         {"30S", "30s"},
                                         {"1w", "7d"},
                                         {"1d1h1m1s1ms", "90061001ms"},
                                         {"0.001s", "1ms"},
                                         {"100000000m", "100000000m"}}) {
    EXPECT_EQ(read_duration(text), core::parse_duration(plain).value()) << text;
  }
  for (const char* wrong : {"", "5", "s", ".s", "1m30", "30s1m", "1s1s", "1M", "1y", "-1s", "1,5s",
                            "1.2.3s", "0.5ms", "1e3s", "1:30", "99999999999999999999s", "69445d"}) {
    EXPECT_FALSE(read_duration(wrong)) << wrong;
  }
  expect_same({{"500ms", "0.5s"},
               {"timeout: 90s", "timeout: 1m30s"},
               {"150s", "2 min 30 sec"},
               {"\"1500ms\"", "\"1.5s\""},
               {"'90s'", "'1m30s'"}});
}

TEST(Forms, ADurationInAConditionKeepsColumnsAndOtherTexts) {
  const std::string text = R"x(text == "duration('1.5s')" || text == '1.5s')x";
  EXPECT_EQ(CanonicalCondition(text).text(), text);
  expect_errors("\"1500ms\")", {{"\"1.5s\") && nobody", "16:97: services[0].probes[0].warn: no"}});
}

TEST(Forms, Addresses) {
  expect_same({{"gpu1:80", "http://gpu1:80"},
               {"gpu1:80", "http://gpu1:80/"},
               {"gpu1:80", "HTTP://gpu1:80/v1"},
               {"gpu1:80", "gpu1:80/v1/"},
               {"gpu1:80", "http://gpu1/v1"},
               {"[::1]:8000", "http://[::1]:8000/v1"},
               {"http://127", "HTTP://127"}});
  const std::string tls = replaced(kSpec, "    nodes:", "    tls: {ca: /ca.pem}\n    nodes:");
  expect_same({{"gpu1:443", "https://gpu1:443/v1"}, {"gpu1:443", "https://gpu1"}},
              replaced(tls, "gpu1:80", "gpu1:443"));
  EXPECT_TRUE(told(parse_text(replaced(tls, "gpu1:80", "http://gpu1:80")).diagnostics)
                  .contains("it says http, but TLS is on here"));
}

TEST(Forms, AnAddressThatSaysMoreIsRefused) {
  expect_errors("gpu1:80", {{"https://gpu1:80", "TLS is off here (expected `tls: {ca: FILE}`"},
                            {"http://gpu1:80/chat/v1", "a path other than /v1"},
                            {"http://gpu1:80/v1?key=1", "it has a query"},
                            {"http://me:pw@gpu1:80", "'http://gpu1:80/…' is not a valid address"},
                            {"grpc://gpu1:80", "11:18: services[0].nodes[0].address: "}});
}

TEST(Forms, Words) {
  expect_same({{"vllm", "vLLM"},
               {"builtin: false", "builtin: False"},
               {"builtin: false", "builtin: off"},
               {"divert: true", "divert: Yes"},
               {"restart: false", "restart: FALSE"},
               {"restart: false", "restart: no"},
               {"kind: haproxy", "kind: HAProxy"},
               {"kind: http", "kind: HTTP"},
               {"notify.send", "Notify.Send"},
               {"warning", "WARN"},
               {"[sunday]", "[Sun]"},
               {"[sunday]", "Sunday"},
               {"blue_green", "blue-green"},
               {"02:00-04:00", "2:00 - 4:00"},
               {"weekly, monday 09:00", "Weekly, Monday 9:00"}});
  expect_same({{"llamacpp", "llama.cpp"}, {"llamacpp", "llama-cpp"}, {"llamacpp", "llama-server"}},
              replaced(kSpec, "vllm", "llamacpp"));
}

TEST(Forms, AnEngineOfTheOperatorKeepsItsName) {
  const std::string engines = "engines: [{name: vLLM, probes: [{name: own, kind: tcp}]}]\n";
  EXPECT_EQ(spec_of(replaced(kSpec, "vllm", "vLLM") + engines).services.at(0).probes.at(0).name,
            "own");
  EXPECT_TRUE(encode(spec_of(kSpec + engines)) == encode(spec_of(kSpec)));
  EXPECT_FALSE(parse_text(replaced(kSpec, "vllm", "VLLM") + engines).spec) << "it is ambiguous";
}

TEST(Forms, ShortMaps) {
  expect_same({{"{id: Qwen/Qwen3-32B}", "Qwen/Qwen3-32B"},
               {"{availability: 99.9%}", "99.9%"},
               {"{verdict: down}", "down"},
               {"route: {receiver: oncall}", "route: oncall"}});
  expect_errors("{verdict: down}", {{"donw", "20:14: playbooks[0].trigger.verdict: 'donw'"}});
}

TEST(Forms, AnchorsAndMergeKeys) {
  const std::string anchors =
      "x-host: &host gpu1\n"
      "x-key: &key unit\n"
      "x-a: &a {host: *host, unit: wrong.service}\n"
      "x-b: &b {<<: *a, unit: b.service}\n"
      "x-command: &command [/bin/true]\n";
  const std::string b = "host: gpu1, unit: b.service}\n    probes";
  expect_same({{b, "host: *host, *key : b.service}\n    probes"},
               {b, "<<: *b}\n    probes"},
               {b, "<<: *a, unit: b.service}\n    probes"},
               {b, "unit: b.service, <<: *a}\n    probes"},
               {b, "<<: [*b, *a]}\n    probes"},
               {"        host: gpu1\n", "        <<: *a\n"},
               {"{command: [/bin/true]}", "{command: *command}"}},
              anchors + kSpec);
  EXPECT_TRUE(encode(spec_of(anchors + kSpec)) == encode(spec_of(kSpec)));
}

TEST(Forms, ErrorsAboutAnchors) {
  expect_errors("    builtin: false\n",
                {{"    <<: {builtin: maybe}\n", "6:19: services[0].builtin: 'maybe'"},
                 {"    <<: *nowhere\n", "6:9: `*` begins an alias, and this document has no"},
                 {"    x-own: 1\n", "6:5: services[0].x-own: unknown key"}});
  expect_errors("version: 1\n", {{"version: 1\nbase: &a {}\n", "did you mean \"x-base\"?"},
                                 {"version: &a 1\n---\nx-a: *a\n", "3:6: `*` begins an alias"}});
  EXPECT_EQ(told(parse_text("version: 1\nx-a: &a {receiver: [b]}\nroute: *a\n").diagnostics),
            "a.yaml:2:20: route.receiver: a list does not fit (expected a text)\n");
}

TEST(Forms, AliasesOfAllFilesShareOneBound) {
  const std::string list = "version: 1\nx-a: &a [" + repeated("1,", 999) + "]\nx-b: [";
  const core::SourceFile full{"a.yaml", list + repeated("*a,", kValuesMax / 1000) + "]\n"};
  EXPECT_EQ(told(parse({full}, Strictness::Apply).diagnostics), "");
  EXPECT_EQ(told(parse({full, {"b.yaml", list + "*a]\n"}}, Strictness::Apply).diagnostics),
            "b.yaml:3:7: aliases add more than 200000 values\n");
  const std::string half = "version: 1\nx-a: &a " + std::string(kFileBytesMax / 2, 'x');
  EXPECT_EQ(told(parse_text(half + "\nx-b: [*a, *a, *a]\n").diagnostics),
            "a.yaml:3:15: aliases add more than 1 MiB\n");
  const std::string deep = repeated("[", kDepthMax - 1) + repeated("]", kDepthMax - 1);
  EXPECT_EQ(told(parse_text("x-a: &a " + deep + "\nx-b: *a\nx-c: [*a]\n").diagnostics),
            "a.yaml:3:7: nested deeper than 32 levels\n");
}

TEST(Forms, SeveralDocuments) {
  expect_same({{"receivers:", "---\nversion: 1\nreceivers:"},
               {"receivers:", "---\nreceivers:"},
               {"receivers:", "...\nreceivers:"},
               {"receivers:", "---\n# none\n---\nreceivers:"},
               {"version: 1\n", "%YAML 1.2\n---\nversion: 1\n"},
               {"[/bin/true]}}\n", "[/bin/true]}}\n---\n"}});
  expect_errors("version: 1\n", {{"version: 1\n---\nversion: 3\n", "3:10: version: '3'"},
                                 {"  version: 1\n", "2:1: not YAML: this does not continue"},
                                 {",", "1:1: not YAML"},
                                 {repeated("---\n", 1001), "1001:1: more than 1000 documents"}});
}

TEST(Forms, Encodings) {
  const std::string plain = "version: 1\r\n# é 東 🐢\r\n";
  const std::u16string_view utf16 = u"\ufeffversion: 1\r\n# é 東 🐢\r\n";
  const std::u32string_view utf32 = U"\ufeffversion: 1\r\n# é 東 🐢\r\n";
  for (const bool big : {false, true}) {
    for (const std::string& bytes : {bytes_of(utf16, big), bytes_of(utf16.substr(1), big),
                                     bytes_of(utf32, big), bytes_of(utf32.substr(1), big)}) {
      EXPECT_EQ(parse_text(bytes).spec.value().sources.at(0).text, plain);
    }
  }
  std::string windows = "\ufeff";
  for (const char c : kSpec) windows += c == '\n' ? "\r\n" : std::string(1, c);
  EXPECT_TRUE(encode(spec_of(windows)) == encode(spec_of(kSpec)));
  std::erase(windows, '\n');
  EXPECT_TRUE(encode(spec_of(windows)) == encode(spec_of(kSpec)));
  EXPECT_EQ(told(parse_text(bytes_of(utf16.substr(0, 20), false)).diagnostics),
            "a.yaml:2:7: a broken character of UTF-16 (expected plain text)\n");
  EXPECT_EQ(told(parse_text(bytes_of<char16_t>(u"\ufeff\r\nversion: 3", false)).diagnostics),
            "a.yaml:2:10: version: '3' is not a version of this language (expected 1 or 2)\n");
}

TEST(Forms, PlaybookTests) {
  const auto test_of = [](const std::string& text) {
    const Parsed parsed = parse_tests({{"a.yaml", kSpec + "---\n" + text}});
    EXPECT_EQ(told(parsed.diagnostics), "");
    return parsed.tests.at(0);
  };
  const core::PlaybookTest test = test_of(
      "x-seen: &seen {a: TimeOut, b: Busy}\n"
      "tests: [{name: t, sees: {1m30s: *seen}, expect: [{within: 2.5m, action: "
      "Notify.Send}]}]\n");
  const auto& seen = test.sees.at(std::chrono::seconds(90));
  EXPECT_EQ(seen.at("a").fault, core::Outcome::Timeout);
  EXPECT_TRUE(seen.at("b").busy);
  EXPECT_EQ(test.expect.at(0).within, std::chrono::seconds(150));
  EXPECT_EQ(test.expect.at(0).action, "notify.send");
}

TEST(Forms, MemberFile) {
  const core::SourceFile file{"m.yaml", bytes_of<char16_t>(uR"(x-me: &me https://10.0.0.1:7701
log: {level: INFO}
listen: {cluster: *me, api: "http://127.0.0.1:7800/v1"}
cluster: {role: Voter, election_timeout: 0.5s, members: [{name: gpu1, address: *me}]}
---
allow: {nftables: True}
---
)",
                                                           false)};
  EXPECT_TRUE(is_member_file(file));
  const ParsedMember parsed = parse_member(file, "gpu1");
  ASSERT_TRUE(parsed.member) << told(parsed.diagnostics);
  EXPECT_EQ(parsed.member->log_level, "info");
  EXPECT_EQ(to_string(parsed.member->listen_api), "127.0.0.1:7800");
  EXPECT_EQ(to_string(parsed.member->members.at(0).address), "10.0.0.1:7701");
  EXPECT_EQ(parsed.member->election_timeout, std::chrono::milliseconds(500));
  EXPECT_TRUE(parsed.member->allow.contains("nftables"));
  EXPECT_EQ(parse_member({"m.yaml", "log: WARNING"}, "gpu1").member.value().log_level, "warn");
  for (const auto& [text, error] :
       Pairs{{"zone: a\n---\nzone: b", "3:1: the key 'zone' is given twice; first at line 1"},
             {"listen: {api: 'https://127.0.0.1:7700'}", "it says https, but TLS is off"},
             {"listen: {api: 'http://10.0.0.1:7700'}", "it says http, but TLS is on"},
             {"listen: {cluster: 'https://10.0.0.1'}", "is not a valid address"},
             {"allow: {units: [*.service]}", "quotes around a text that begins with *"}}) {
    const std::string errors = told(parse_member({"m.yaml", text}, "gpu1").diagnostics);
    EXPECT_TRUE(errors.contains(error)) << errors;
  }
}

TEST(Causes, Lookalikes) {
  expect_errors("    engine: vllm",
                {{"\u00a0\u00a0\u00a0\u00a0engine: vllm", "4:1: a no-break space (U+00A0) is not"},
                 {"    engine:\u00a0vllm", "4:12: a no-break space"},
                 {"    engine\u200b: vllm", "4:11: a zero-width space"},
                 {"    engine\uff1avllm", "4:11: a full-width colon"},
                 {"    engine: vllm\u00a0",
                  "4:13: services[0].engine: 'vllm\u00a0' is not known "
                  "here: it contains a no-break space"},
                 {"    engine: “vllm”", "it contains a curly quote"}});
  expect_errors("version: 1", {{"version:\u00a01", "1:9: a no-break space"}});
  expect_errors("total > ", {{"total\u00a0> ", "16:74: services[0].probes[0].warn: a no-break"}});
  expect_same({{"version: 1", "version: 1 # a\u00a0comment"}});
}

TEST(Causes, AnUnquotedIpv6Address) {
  expect_errors("gpu1:80", {{"[::1]:8000", "11:18: YAML reads an unquoted IPv6 address as a list"},
                            {"[fe80::1%eth0]:80", "11:18: YAML reads an unquoted IPv6"}});
  expect_errors("\"[::1]:8000\"", {{"[::1]:8000", "14:28: YAML reads an unquoted IPv6"},
                                   {"http://[2001:db8::1]:80", "14:35: YAML reads an unquoted"}});
}

TEST(Causes, ACodeFence) {
  expect_errors("version: 1\n", {{"```yaml\nversion: 1\n", "1:1: a Markdown code fence"},
                                 {"~~~\nversion: 1\n", "1:1: a Markdown code fence"},
                                 {"Try this\n```\nversion: 1\n", "2:1: a Markdown code fence"}});
  expect_errors("[/bin/true]}}\n", {{"[/bin/true]}}\n```\n", "38:1: a Markdown code fence"}});
}

TEST(Causes, EnvironmentVariables) {
  const std::string url = "http://127.0.0.1:9099/Hook";
  const std::string advice = "environment variables are not expanded (expected `url_secret: NAME`";
  expect_errors(url, {{"${HOOK_URL}", advice},
                      {"\"${HOOK_URL:-x}\"", advice},
                      {"$HOOK", advice},
                      {"https://${HOST}/hook", advice}});
  expect_errors("receivers:\n", {{"receivers:\n  - {name: b, kind: slack, url: ${HOOK_URL}}\n",
                                  "25:33: environment variables are not expanded (expected the "
                                  "value itself; for a receiver's URL, `url_secret: NAME`)"}});
  expect_errors("gpu1:80", {{"${HOST}:80", "environment variables are not expanded"}});
  expect_errors("é🐢", {{"\"${HOME}\"", "environment variables are not expanded"},
                        {"${node.name}", "YAML reads `${…}` as a map"}});
}

TEST(Causes, ValuesThatAreAcceptedAsWrittenGetAWarning) {
  const auto warnings = [](const std::string& from, const std::string& to) {
    const Parsed parsed = parse_text(replaced(kSpec, from, to));
    EXPECT_TRUE(parsed.spec) << told(parsed.diagnostics);
    return told(parsed.warnings);
  };
  EXPECT_TRUE(warnings("/Hook", "/${TOKEN}").contains("write `url_secret: NAME`"));
  EXPECT_TRUE(warnings("{id: Qwen/Qwen3-32B}", "${MODEL}").contains("are not expanded"));
  EXPECT_TRUE(warnings("Qwen/Qwen3-32B", "“Qwen”").contains("a curly quote"));
  EXPECT_TRUE(warnings("Qwen/Qwen3-32B", "Qwen\u00a0").contains("a no-break space"));
  EXPECT_EQ(warnings("é🐢", "it’s\u00a0down"), "");
}

}  // namespace
}  // namespace fettle::spec::forms_test
