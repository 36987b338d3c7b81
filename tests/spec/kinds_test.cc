// `spec` makes its schema from the same kinds.inc files that the kinds' own registries are made of;
// both tables must say the same, or `apply` accepts what nobody can do.
#include <gtest/gtest.h>

#include <set>

#include "actions/action.h"
#include "alerts/receiver.h"
#include "base/bytes.h"
#include "directors/director.h"
#include "probes/registry.h"
#include "spec/parse.h"
#include "tests/spec/spec_files.h"

namespace fettle {
namespace {

std::string shown(const core::KindSpec& kind) {
  std::string text = kind.name + "|" + kind.doc + "|" + std::string(to_string(kind.from)) + "|" +
                     std::string(to_string(kind.fault_class)) + "|" +
                     std::string(to_string(kind.affects)) + "|";
  for (const char byte : encode(kind.means)) text += std::to_string(byte);
  text += kind.allow;
  for (const core::ValueSpec& reading : kind.readings) text += "|" + reading.name + reading.doc;
  for (const core::OptionSpec& option : kind.options) {
    text += "\n  " + option.name + "|" + std::to_string(static_cast<int>(option.type)) + "|" +
            (option.required ? "required" : "") + "|" + option.default_text + "|" +
            std::to_string(option.min) + "|" + std::to_string(option.max) + "|" + option.doc;
    for (const std::string& word : option.words) text += "|" + word;
  }
  return text + "\n";
}

std::string shown(const std::vector<core::KindSpec>& kinds) {
  std::string text;
  for (const core::KindSpec& kind : kinds) text += shown(kind);
  return text;
}

TEST(Kinds, AreTheSameForTheLanguageAndForThoseWhoDoThem) {
  EXPECT_EQ(shown(spec::probe_kinds()), shown(probes::kinds()));
  EXPECT_EQ(shown(spec::action_kinds()), shown(actions::kinds()));
  EXPECT_EQ(shown(spec::director_kinds()), shown(directors::kinds()));
  EXPECT_EQ(shown(spec::receiver_kinds()), shown(alerts::kinds()));
  EXPECT_FALSE(spec::probe_kinds().empty());
}

/// Every default that a kind declares is one that the language itself accepts.
TEST(Kinds, HaveDefaultsThatFit) {
  for (const auto* kinds : {&spec::probe_kinds(), &spec::action_kinds(), &spec::director_kinds(),
                            &spec::receiver_kinds()}) {
    for (core::KindSpec kind : *kinds) {
      for (core::OptionSpec& option : kind.options) option.required = false;
      std::vector<spec::Diagnostic> diagnostics;
      spec::Report report{"a.yaml", spec::Strictness::Apply, diagnostics};
      spec::Value empty;
      empty.kind = spec::Value::Kind::Map;
      const core::Options options = spec::Reader(report, empty, "").options(kind);
      EXPECT_TRUE(diagnostics.empty()) << kind.name << ": " << to_string(diagnostics.at(0));
      for (const core::OptionSpec& option : kind.options) {
        EXPECT_EQ(options.contains(option.name), !option.default_text.empty())
            << kind.name << "." << option.name;
      }
    }
  }
}

/// docs/guide/alerting.md shows one receiver of each kind.
TEST(Kinds, HaveAnExampleThatIsValid) {
  const std::string page = spec::read_whole(FETTLE_SOURCE_DIR "/docs/guide/alerting.md");
  const std::size_t begin = page.find("```yaml\nreceivers:") + std::string("```yaml\n").size();
  const std::string example = page.substr(begin, page.find("```", begin) - begin);
  const spec::Parsed parsed = spec::parse_text("version: 1\n" + example);
  ASSERT_TRUE(parsed.spec) << spec::told(parsed.diagnostics);
  std::set<std::string> shown;
  for (const core::ReceiverSpec& receiver : parsed.spec->receivers) shown.insert(receiver.kind);
  for (const core::KindSpec& kind : spec::receiver_kinds()) EXPECT_TRUE(shown.contains(kind.name));
}

}  // namespace
}  // namespace fettle
