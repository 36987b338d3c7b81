// Files of release 3e0b99c keep their meaning, and get a warning that names the new form.
#include <gtest/gtest.h>

#include "core/engine/usable.h"
#include "core/model/look_rules.h"
#include "tests/spec/spec_files.h"

namespace fettle::spec {
namespace {

Parsed with_service(const std::string& keys, const std::string& rest = "") {
  return parse_text(
      "version: 1\nservices:\n  - name: chat\n    nodes: [{name: a, address: a:1, host: gpu1}]\n"
      "    " +
      keys + "\n" + rest);
}

Parsed expecting(const std::string& statuses) {
  return with_service("probes: [{name: p, kind: http, expect_status: " + statuses + "}]");
}

Parsed with_playbook(const std::string& keys) {
  return with_service("engine: generic",
                      "playbooks: [{mode: enforce, trigger: {verdict: down}, " + keys + "}]");
}

/// What the only probe makes of a response, given what its kind says of that status.
core::Outcome judged(const Parsed& parsed, int status, core::Outcome by_kind) {
  const core::LookRules rules(parsed.spec.value().services.at(0).probes.at(0));
  return rules.outcome({.outcome = by_kind, .readings = {{"status", double(status)}}});
}

const std::string kExecStep = "{id: a, action: exec.run, input: {command: [/bin/heal]}}";

TEST(OldForms, NodeNameIsTheMembersName) {
  const core::SourceFile file{"m.yaml", "node_name: gpu7\n"};
  EXPECT_TRUE(is_member_file(file));
  const ParsedMember parsed = parse_member(file, "host");
  EXPECT_EQ(parsed.member.value().name, "gpu7");
  EXPECT_EQ(told(parsed.warnings),
            "m.yaml:1:1: node_name: warning: `node_name` is deprecated: write `name`\n");
}

TEST(OldForms, WithNodeNameTheSpecFilesAreAppliedOnlyOnce) {
  const ParsedMember old = parse_member({"m.yaml", "node_name: a\nspec: [/s.yaml]\n"}, "host");
  EXPECT_FALSE(old.member.value().files_are_spec());
  EXPECT_TRUE(told(old.warnings).contains("m.yaml:2:1: spec: warning: with `node_name`"));
  const ParsedMember now = parse_member({"m.yaml", "name: a\nspec: [/s.yaml]\n"}, "host");
  EXPECT_TRUE(now.member.value().files_are_spec());
}

TEST(OldForms, NodeNameBesideNameIsRefused) {
  const ParsedMember parsed = parse_member({"m.yaml", "name: a\nnode_name: b\n"}, "host");
  EXPECT_EQ(
      told(parsed.diagnostics),
      "m.yaml:2:1: node_name: both `name` and `node_name` are given (expected `name` alone)\n");
}

TEST(OldForms, ExpectStatusPassesThatStatusAlone) {
  using core::Outcome;
  const Parsed parsed = expecting("404");
  EXPECT_EQ(judged(parsed, 404, Outcome::CannotProbe), Outcome::Pass);
  EXPECT_EQ(judged(parsed, 200, Outcome::Pass), Outcome::BadBody);
  EXPECT_EQ(judged(parsed, 401, Outcome::CannotProbe), Outcome::CannotProbe);
  EXPECT_TRUE(told(parsed.warnings).contains("write `pass: status == 404`"));
  EXPECT_FALSE(parsed.spec->services[0].probes[0].options.contains("expect_status"));
}

TEST(OldForms, ExpectStatusIncludesBothEndsOfARange) {
  using core::Outcome;
  const Parsed parsed = expecting("301-399");
  EXPECT_EQ(judged(parsed, 300, Outcome::BadStatus), Outcome::BadStatus);
  EXPECT_EQ(judged(parsed, 301, Outcome::BadStatus), Outcome::Pass);
  EXPECT_EQ(judged(parsed, 399, Outcome::BadStatus), Outcome::Pass);
  EXPECT_EQ(judged(parsed, 400, Outcome::BadStatus), Outcome::BadStatus);
  EXPECT_EQ(expecting("200-299").spec.value().services[0].probes[0].pass, "");
}

TEST(OldForms, AWrongExpectStatusIsRefused) {
  for (const char* wrong : {"99", "600", "2xx", "300-200", "200-", "[200]", "''"}) {
    EXPECT_TRUE(told(expecting(wrong).diagnostics).contains("a range such as 200-299")) << wrong;
  }
  EXPECT_TRUE(told(expecting("200, pass: status == 200").diagnostics).contains("both `pass` and"));
  const Parsed tcp = with_service("probes: [{name: p, kind: tcp, expect_status: 200}]");
  EXPECT_TRUE(told(tcp.diagnostics).contains("unknown key 'expect_status'"));
}

TEST(OldForms, ProbesWithExpectStatusReplaceThoseOfTheEngine) {
  const Parsed old = with_service("probes: [{name: live, kind: http, expect_status: 200}]");
  ASSERT_EQ(old.spec.value().services[0].probes.size(), 1U);
  EXPECT_EQ(old.spec->services[0].probes[0].start_period, core::Duration{0});
  EXPECT_TRUE(told(old.warnings).contains("these probes replace the engine's"));
  // A probe without a kind changes one of the engine, which 3e0b99c could not do.
  const Parsed mixed = with_service("probes: [{name: live, expect_status: 200}]");
  ASSERT_EQ(mixed.spec.value().services[0].probes.size(), 2U);
  EXPECT_EQ(mixed.spec->services[0].probes[0].pass, "status == 200");
}

TEST(OldForms, BuiltinTrueIsolates) {
  const Parsed parsed = with_service("builtin: true");
  EXPECT_EQ(parsed.spec.value().services[0].builtin, core::BuiltIn::Isolate);
  EXPECT_EQ(told(parsed.warnings),
            "a.yaml:5:14: services[0].builtin: warning: `builtin: true` is deprecated: write "
            "`builtin: isolate`\n");
}

TEST(OldForms, ExecRunWithoutLimitsIsUnlimited) {
  const Parsed parsed = with_playbook("name: p, steps: [" + kExecStep + "]");
  EXPECT_EQ(parsed.spec.value().playbooks[0].limits.max_attempts, 0U);
  EXPECT_TRUE(told(parsed.warnings).contains("write `limits: {max_attempts: 3}`"));
}

TEST(OldForms, APlaybookWithNewerKeysOrActionsStillNeedsLimits) {
  const std::string post = "{id: b, action: http.request, input: {url: 'http://a', method: POST}}";
  const std::string newer_key = "name: p, limits: {deadline: 1m}, steps: [" + kExecStep + "]";
  const std::string newer_action = "name: p, steps: [" + kExecStep + ", " + post + "]";
  for (const std::string& keys : {newer_key, newer_action}) {
    const Parsed parsed = with_playbook(keys);
    EXPECT_TRUE(told(parsed.diagnostics).contains("nothing limits how often")) << keys;
    EXPECT_EQ(told(parsed.warnings), "");
  }
}

TEST(OldForms, AReservedPlaybookNameBecomesOneThatTheEngineAccepts) {
  const Parsed parsed =
      with_playbook("name: builtin-isolate, steps: [{id: a, action: traffic.isolate}]");
  EXPECT_EQ(parsed.spec.value().playbooks[0].name, "builtin_isolate");
  EXPECT_TRUE(told(parsed.warnings).contains("write `name: builtin_isolate`"));
  EXPECT_TRUE(core::check_usable(core::command::ApplySpec{.spec = *parsed.spec}));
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
