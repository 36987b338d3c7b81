// A host breaks only what its own file allows, whatever the leader of the group asks for. Nothing
// is broken here: each of these orders is refused before a program is started.
#include <gtest/gtest.h>

#include "actions/action.h"
#include "tests/support/heard_once.h"

namespace fettle::actions {
namespace break_node_test {

class BreakANode : public testing::Test {
 protected:
  core::TaskResult breaks(const core::Options& input) {
    core::Task task{.action = "drill.break", .input = input};
    const auto action = *make(task.action, context);
    return heard_once<core::TaskResult>(
        loop, [&](auto done) { action->start(task, std::chrono::seconds(5), std::move(done)); });
  }
  static core::Options order(const std::string& fault, const std::string& address) {
    return {{"fault", fault},
            {"unit", std::string("sshd.service")},
            {"address", address},
            {"lasts", core::Duration(std::chrono::minutes(1))}};
  }
  void is_refused(const core::Options& input, const std::string& why) {
    const core::TaskResult result = breaks(input);
    EXPECT_EQ(result.state, core::TaskState::Refused) << result.text;
    EXPECT_TRUE(result.text.contains(why)) << result.text;
  }

  io::Loop loop;
  io::Worker files{"files"};
  io::Resolver resolver{loop};
  core::AllowList allow;
  Door door{loop, files, allow};
  ActionContext context{loop, allow, door, resolver, files};
};

TEST_F(BreakANode, OnlyWithItsHostsConsent) {
  is_refused(order("unit.kill", "127.0.0.1:8000"), "allow.units");
  is_refused(order("port.drop", "127.0.0.1:8000"), "nftables: true");
}

TEST_F(BreakANode, NeverAtAPortThatPeopleNeedToGetIn) {
  allow["nftables"] = {"*"};
  is_refused(order("port.drop", "127.0.0.1:22"), "below 1024");
}

TEST_F(BreakANode, WithLoadOnlyForItself) {
  allow["units"] = {"*"};
  is_refused(order("load", "203.0.113.7:8000"), "not an IP address of this host");
}

TEST_F(BreakANode, NotByAFaultThatItDoesNotKnow) {
  is_refused(order("disk.fill", "127.0.0.1:8000"), "does not know the fault");
}

using core::Fault;

std::string programs_for(Fault fault, const std::string& host = "10.0.0.11") {
  const auto programs =
      begins({.fault = fault, .address = {host, 8000}, .lasts = std::chrono::minutes(1)}, {});
  std::string text;
  for (const HostProgram& program : programs) {
    for (const std::string& word : program.argv) text += word + " ";
    text += "\n";
  }
  return text;
}

TEST(Faults, EndByThemselvesTenSecondsLater) {
  for (const Fault fault : {Fault::Stop, Fault::Freeze, Fault::Drop, Fault::Delay, Fault::Load}) {
    EXPECT_TRUE(programs_for(fault).contains("70s")) << to_string(fault);
  }
}

TEST(Faults, OfAPortAreOnlyThoseOfItsAddress) {
  EXPECT_TRUE(programs_for(Fault::Drop).contains("ip daddr 10.0.0.11 tcp dport"));
  EXPECT_TRUE(programs_for(Fault::Drop, "fd00::1").contains("ip6 daddr fd00::1 tcp"));
  for (const char* host : {"gpu1.example", "10.0.0.1 accept; flush ruleset", "10.0.0.0/8"}) {
    EXPECT_FALSE(programs_for(Fault::Drop, host).contains(host)) << host;
  }
}

}  // namespace break_node_test
}  // namespace fettle::actions
