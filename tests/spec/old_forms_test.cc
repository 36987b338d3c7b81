// What earlier releases accepted: a removed form is an error that names the new one, and a doubtful
// one is a warning.
#include <gtest/gtest.h>

#include "tests/spec/spec_files.h"

namespace fettle::spec {
namespace {

Parsed with_service(const std::string& keys, const std::string& rest = "") {
  return parse_text(
      "version: 1\nservices:\n  - name: chat\n    nodes: [{name: a, address: a:1, host: gpu1}]\n"
      "    " +
      keys + "\n" + rest);
}

Parsed with_playbook(const std::string& keys) {
  return with_service("engine: generic",
                      "playbooks: [{mode: enforce, trigger: {verdict: down}, " + keys + "}]");
}

TEST(OldForms, NodeNameIsRefused) {
  const core::SourceFile file{"m.yaml", "node_name: gpu7\n"};
  EXPECT_TRUE(is_member_file(file));
  EXPECT_EQ(told(parse_member(file, "host").diagnostics),
            "m.yaml:1:12: node_name: this key was removed (expected `name`; a member that stands "
            "alone then applies its `spec` files at every start)\n");
}

TEST(OldForms, ExpectStatusIsRefused) {
  const Parsed http = with_service("probes: [{name: p, kind: http, expect_status: 200}]");
  ASSERT_EQ(http.diagnostics.size(), 1U);
  EXPECT_TRUE(told(http.diagnostics).contains("was removed (expected `pass`, such as"));
  const Parsed tcp = with_service("probes: [{name: p, kind: tcp, expect_status: 200}]");
  EXPECT_TRUE(told(tcp.diagnostics).contains("unknown key 'expect_status'"));
}

TEST(OldForms, BuiltinTrueIsRefused) {
  const Parsed parsed = with_service("builtin: true");
  ASSERT_EQ(parsed.diagnostics.size(), 1U);
  EXPECT_EQ(parsed.diagnostics[0].did_you_mean, "isolate");
}

TEST(OldForms, ExecRunWithoutLimitsIsRefused) {
  const Parsed parsed =
      with_playbook("name: p, steps: [{id: a, action: exec.run, input: {command: [/bin/heal]}}]");
  EXPECT_TRUE(told(parsed.diagnostics).contains("`limits: {max_attempts: 3}`"));
}

TEST(OldForms, AReservedPlaybookNameIsRefused) {
  const Parsed parsed =
      with_playbook("name: builtin-isolate, steps: [{id: a, action: traffic.isolate}]");
  EXPECT_TRUE(told(parsed.diagnostics).contains("playbooks[0].name: names that begin with"));
}

TEST(OldForms, MoreHealthyNodesThanThereAreIsAWarning) {
  const Parsed parsed = with_service("min_healthy: 2");
  EXPECT_EQ(parsed.spec.value().services[0].min_healthy, 2U);
  EXPECT_TRUE(told(parsed.warnings).contains("services[0].min_healthy: warning: the service has"));
}

TEST(OldForms, AgreementWarnIsAuto) {
  const auto mode = [](const std::string& word) {
    return with_service("agreement: " + word).spec.value().services[0].agreement;
  };
  EXPECT_EQ(mode("auto"), core::ServiceSpec{}.agreement);
  EXPECT_EQ(mode("warn"), mode("auto"));
  EXPECT_EQ(mode("observe"), core::Agreement::Observe);
}

TEST(OldForms, EnforcedAgreementWithoutACanaryIsAWarning) {
  EXPECT_TRUE(told(with_service("agreement: enforce").warnings).contains("has no canary"));
  EXPECT_EQ(told(with_service("agreement: off").warnings), "");
}

TEST(OldForms, OneAddressForTwoNodesOfAServiceIsAWarning) {
  const Parsed parsed = parse_text(
      "version: 1\nservices:\n"
      "  - {name: chat, nodes: [{name: a, address: a:1}, {name: b, address: a:1}]}\n"
      "  - {name: embed, nodes: [{name: c, address: a:1}]}\n");
  EXPECT_TRUE(parsed.spec);
  ASSERT_EQ(parsed.warnings.size(), 1U);
  EXPECT_EQ(parsed.warnings[0].path, "services[0].nodes[1].address");
}

TEST(OldForms, TodaysFormsGetNoWarning) {
  EXPECT_EQ(told(parse({data_file("whole_spec.yaml")}, Strictness::Syntax).warnings), "");
  EXPECT_EQ(told(parse_member(data_file("whole_member.yaml"), "gpu1").warnings), "");
}

}  // namespace
}  // namespace fettle::spec
