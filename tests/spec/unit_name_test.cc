// The ways in which a spec says how a node is restarted, and what `allow` must hold for each.
#include "core/model/unit_name.h"

#include <gtest/gtest.h>

#include "spec/parse.h"

namespace fettle::spec {
namespace {

Parsed node_with(const std::string& keys) {
  const std::string text =
      "version: 2\nservices:\n- name: s\n  nodes:\n  - {name: a, address: 'a:1', " + keys + "}\n";
  return parse({{"f.yaml", text}}, Strictness::Apply);
}

std::string unit_with(const std::string& keys) {
  return node_with("host: m, " + keys).spec.value().services.at(0).nodes.at(0).unit;
}

TEST(UnitName, ARestartCommandKeepsEachWord) {
  const std::string unit =
      unit_with(R"(restart_user: al, restart_command: [/a b, '', 'c\', ' \ d'])");
  const core::RestartCommand command = core::restart_command_of(unit);
  EXPECT_EQ(command.user, "al");
  EXPECT_EQ(command.argv, (std::vector<std::string>{"/a b", "", "c\\", " \\ d"}));
  EXPECT_EQ(core::missing_entry({{"units", {"*", "*/*"}}}, "units", unit).value().word, "exec");
  EXPECT_EQ(core::missing_entry({{"exec", {"/a b"}}}, "units", unit).value().word, "users");
  EXPECT_FALSE(core::missing_entry({{"exec", {"/a b"}}, {"users", {"al"}}}, "units", unit));
}

TEST(UnitName, APatternForTheSystemsUnitsAllowsNoUsers) {
  const std::string unit = unit_with("unit: al/vllm.service");
  EXPECT_TRUE(core::missing_entry({{"units", {"*", "vllm.service"}}}, "units", unit));
  EXPECT_FALSE(core::missing_entry({{"units", {"al/*"}}}, "units", unit));
}

TEST(UnitName, AMistakeIsNamed) {
  const std::map<std::string, std::string> mistakes{
      {"host: m, restart_command: [/a]", "'restart_user' is missing"},
      {"host: m, restart_user: al", "'restart_command' is missing"},
      {"restart_user: al, restart_command: [/a]", "has no host"},
      {"host: m, restart_user: al /b, restart_command: [/a]", "a login name"},
      {"host: m, restart_user: al, restart_command: /a b", "no shell is used"},
      {"host: m, restart_user: al, restart_command: [/a], unit: a.service", "has `unit` too"},
      {"host: m, restart_user: al, restart_command: [/" + std::string(2000, 'a') + "]", "1 KiB"},
      {"host: m, unit: command/a.service", "a unit with its ending"},
      {"host: m, unit: ../a.service", "a unit with its ending"}};
  for (const auto& [keys, words] : mistakes) {
    const std::string message = to_string(node_with(keys).diagnostics.at(0));
    EXPECT_TRUE(message.contains(words)) << message;
  }
}

}  // namespace
}  // namespace fettle::spec
