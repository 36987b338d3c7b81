// Who may reach a moved engine: no member is ever shut out, and nobody else stays in.
#include "daemon/work/admitted_hosts.h"

#include <gtest/gtest.h>

namespace fettle::daemon::admitted_hosts_test {

using io::MemberIps;

/// Of gpu1, with these other members.
AdmittedHosts::View view_with(const std::string& others) {
  return api::read_member_addresses(R"({"members": [{"name": "gpu1"})" + others + "]}", "gpu1")
      .value();
}

constexpr const char* kLinked = R"(, {"name": "a", "connects_from": ["10.0.0.2"]})";
constexpr const char* kUnlinked = R"(, {"name": "a", "state": "live"})";

TEST(AdmittedHosts, AnOpenPortIsClosedOnlyOnceEachMemberInContactHasAnAddress) {
  AdmittedHosts hosts(std::nullopt);
  hosts.take(view_with(""), false);
  hosts.take(view_with(kUnlinked), true);
  EXPECT_FALSE(hosts.members());
  hosts.take(view_with(std::string(kLinked) + R"(, {"name": "b", "state": "lost"},
                           {"name": "v", "state": "follower", "address": "10.0.0.3:7701"})"),
             true);
  EXPECT_EQ(hosts.members(), (MemberIps{{"a", {"10.0.0.2"}}, {"v", {"10.0.0.3"}}}));
}

TEST(AdmittedHosts, AMemberKeepsItsLastAddressUntilItHasAnotherOrIsRemoved) {
  const MemberIps stored{{"a", {"10.0.0.9"}}};
  AdmittedHosts hosts(stored);
  hosts.take(view_with(""), false);
  hosts.take(view_with(kUnlinked), true);
  EXPECT_EQ(hosts.members(), stored);
  hosts.take(view_with(kLinked), false);
  EXPECT_EQ(hosts.members(), (MemberIps{{"a", {"10.0.0.2"}}}));
  hosts.take(view_with(""), true);
  EXPECT_EQ(hosts.members(), MemberIps{});
}

TEST(AdmittedHosts, AJoiningHostIsAdmittedForAWhileOrUntilItIsAMember) {
  const core::Time now{};
  AdmittedHosts hosts(MemberIps{});
  hosts.add_joining("a", "10.0.0.2", now);
  hosts.take(view_with(""), true);
  EXPECT_EQ(hosts.all(now), (MemberIps{{"a", {"10.0.0.2"}}}));
  EXPECT_TRUE(hosts.all(now + AdmittedHosts::kJoiningFor).empty());
  hosts.take(view_with(kLinked), true);
  hosts.take(view_with(""), true);
  EXPECT_TRUE(hosts.all(now).empty());
}

}  // namespace fettle::daemon::admitted_hosts_test
