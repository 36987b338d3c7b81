// `version: 2` changes defaults, and nothing else.
#include <gtest/gtest.h>

#include "core/driver/level_policy.h"
#include "tests/spec/spec_files.h"

namespace fettle::spec::version_test {

std::string file_of(int version, const std::string& keys = "", const std::string& name = "chat") {
  return "version: " + std::to_string(version) + "\nservices: [{name: " + name +
         ", engine: vllm, " + keys + "nodes: [{name: " + name +
         "-a, address: a:80, host: h, unit: a.service}]}]\n";
}

bool restarts_slow(const std::string& text) {
  return parse_text(text).spec.value().services.at(0).restart_slow;
}

TEST(SpecVersion, SetsTheDefaultAndAWrittenValueWins) {
  EXPECT_FALSE(restarts_slow(file_of(1)));
  EXPECT_TRUE(restarts_slow(file_of(2)));
  EXPECT_TRUE(restarts_slow(file_of(1, "restart_slow: true, ")));
  EXPECT_FALSE(restarts_slow(file_of(2, "restart_slow: false, ")));
}

TEST(SpecVersion, IsOfOneFile) {
  const Parsed both =
      parse({{"a.yaml", file_of(2)}, {"b.yaml", file_of(1, "", "old")}}, Strictness::Apply);
  EXPECT_FALSE(both.spec.value().services.at(1).restart_slow);
  EXPECT_TRUE(restarts_slow(file_of(2).insert(file_of(2).find("services"), "---\n")));
}

TEST(SpecVersion, OneWarnsOnlyWhereItsDefaultLeavesANodeUnrepaired) {
  EXPECT_TRUE(told(parse_text(file_of(1)).warnings).contains("write `version: 2`"));
  for (const std::string& text :
       {file_of(2), file_of(1, "restart_slow: false, "), file_of(1, "mode: observe, ")}) {
    EXPECT_EQ(told(parse_text(text).warnings), "") << text;
  }
}

TEST(SpecVersion, TwoNeedsItsEngineLevel) {
  core::State state;
  state.level = core::kGateRestartInPlace - 1;
  EXPECT_TRUE(core::check_level(state, parse_text(file_of(1)).spec.value()));
  EXPECT_FALSE(core::check_level(state, parse_text(file_of(2)).spec.value()));
}

}  // namespace fettle::spec::version_test
