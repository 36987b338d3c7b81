// Names that refer to nothing and nodes at the gateway's address are errors; a host that may still
// come is a warning.
#include "spec/surroundings.h"

#include <gtest/gtest.h>

#include "tests/spec/spec_files.h"

namespace fettle::spec::surroundings_test {
namespace {

const std::string kAlone = "allow: {gateway: ['*:8080']}\n";
const std::string kVoter = kAlone +
                           "tls: {ca: /a, cert: /b, key: /c}\n"
                           "cluster: {members: [{name: gpu1, address: 10.0.0.1}]}\n";

const Network kNetwork{
    .look_up =
        [](const std::set<std::string>& names) {
          HostAddresses all{{"gpu1", {"10.0.0.1"}}, {"gpu2", {"10.0.0.2"}}, {"gpu3", {}}};
          std::erase_if(all, [&](const auto& one) { return !names.contains(one.first); });
          return all;
        },
    .is_here = [](const std::string& ip) { return ip == "10.0.0.1" || ip == "127.0.0.1"; }};

core::Spec spec_with(const std::string& node, const std::string& traffic,
                     const std::string& more = "") {
  const Parsed parsed =
      parse_text("version: 1\nservices:\n  - name: chat\n    nodes: [{name: a, " + node +
                 "}]\n    traffic: {kind: gateway, " + traffic + "}\n" + more);
  EXPECT_EQ(told(parsed.diagnostics), "");
  return parsed.spec.value_or(core::Spec{});
}

Unresolved checked(const std::string& member, const core::Spec& spec) {
  return check_surroundings(spec, parse_member({"m.yaml", member}, "gpu1").member.value(),
                            kNetwork);
}

/// `error`, `warning` or nothing.
std::string outcome(const std::string& member, const std::string& node,
                    const std::string& traffic) {
  const Unresolved found = checked(member, spec_with(node, traffic));
  if (!found.errors.empty()) return "error";
  return found.warnings.empty() ? "" : "warning";
}

TEST(Surroundings, TheGatewaysHostMustBeAMember) {
  const std::string node = "address: 'gpu2:1'";
  EXPECT_EQ(told(checked(kAlone, spec_with(node, "listen: 8080, host: 0.0.0.0")).errors),
            "a.yaml:5:50: services[0].traffic.host: there is no member named '0.0.0.0'; an address "
            "goes into `listen` (expected a member's name: this one is 'gpu1')\n");
  EXPECT_EQ(outcome(kAlone, node, "listen: 8080, host: gpu1"), "");
  EXPECT_EQ(outcome(kAlone, node, "listen: 8080, host: gpu2"), "error");
  EXPECT_EQ(outcome(kAlone, node, "listen: 8080, hosts: [gpu1, gpu2]"), "warning");
  EXPECT_EQ(outcome(kVoter, node, "listen: 8080, host: gpu2"), "warning");
  EXPECT_EQ(outcome(kVoter, node, "listen: 8080, host: localhost"), "error");
  EXPECT_EQ(outcome(kVoter, node, "listen: 8080, host: GPU1"), "error");
}

TEST(Surroundings, ANodeOnThisHostMustNameThisMember) {
  EXPECT_EQ(outcome(kAlone, "address: 'gpu1:1', host: box1", "listen: 8080"), "error");
  EXPECT_EQ(outcome(kAlone, "address: 'gpu2:1', host: gpu2", "listen: 8080"), "warning");
  EXPECT_EQ(outcome(kVoter, "address: '127.0.0.1:1', host: gpu2", "listen: 8080"), "warning");
}

TEST(Surroundings, AStepsHostIsChecked) {
  const std::string playbook =
      "playbooks:\n  - name: p\n    trigger: manual\n"
      "    steps: [{id: s, action: exec.run, on: localhost, input: {command: [/bin/true]}}]\n";
  EXPECT_TRUE(told(checked(kAlone, spec_with("address: 1", "listen: 8080", playbook)).errors)
                  .starts_with("a.yaml:9:43: playbooks[0].steps[0].on: there is no member"));
}

TEST(Surroundings, ANodeIsNotTheGateway) {
  for (const char* address : {"127.0.0.1", "0.0.0.0", "10.0.0.1", "gpu1"}) {
    const std::string node = std::string("address: '") + address + ":8080'";
    EXPECT_EQ(outcome(kAlone, node, "listen: ':8080'"), "error") << address;
  }
  EXPECT_TRUE(told(checked(kAlone, spec_with("address: 8080", "listen: 8080")).errors)
                  .starts_with("a.yaml:4:32: services[0].nodes[0].address: '127.0.0.1:8080' is"));
  EXPECT_EQ(outcome(kAlone, "address: 'gpu2:8080'", "listen: ':8080'"), "");
  EXPECT_EQ(outcome(kAlone, "address: 'gpu1:8080'", "listen: 8080"), "");
  EXPECT_EQ(outcome(kAlone, "address: '[::1]:8080'", "listen: ':8080'"), "");
  EXPECT_EQ(outcome(kAlone, "container: c, port: 8080, host: gpu1", "listen: ':8080'"), "");
  EXPECT_EQ(outcome(kVoter, "address: 'gpu1:8080'", "listen: ':8080', host: gpu2"), "warning");
}

TEST(Surroundings, ANameWithoutAnAddressIsAWarning) {
  const auto warnings = [](const std::string& host) {
    return told(check_host_names(spec_with("address: " + host + ":1", "listen: 80"), kNetwork));
  };
  EXPECT_TRUE(warnings("gpu3").contains("warning: the name 'gpu3' has no address now"));
  EXPECT_EQ(warnings("gpu2"), "");
  EXPECT_EQ(warnings("slow"), "") << "a lookup that did not end says nothing";
}

}  // namespace
}  // namespace fettle::spec::surroundings_test
