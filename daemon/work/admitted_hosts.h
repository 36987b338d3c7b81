// AdmittedHosts: who may reach the moved engines of this host. Those are the members, each at the
// addresses at which it was seen last, and the hosts that are joining. Pure.
#pragma once

#include <optional>
#include <string>

#include "api/views/member_addresses.h"
#include "core/model/time.h"
#include "io/host/port_filter.h"

namespace fettle::daemon {

class AdmittedHosts {
 public:
  /// A joining host queries the nodes before it is a member.
  static constexpr core::Duration kJoiningFor = std::chrono::minutes(10);
  static constexpr std::size_t kJoiningMax = 256;

  using View = api::MemberAddresses;

  /// `stored`: members() of an earlier run. Absent: the ports have never been closed.
  explicit AdmittedHosts(std::optional<io::MemberIps> stored) : members_(std::move(stored)) {}

  /// Only a current view removes members, since a voter that has just started knows none.
  void take(const View& view, bool is_current);
  void add_joining(const std::string& name, const std::string& ip, core::Time now);

  /// Absent: ports that are still open must stay so, because a member would be shut out.
  [[nodiscard]] const std::optional<io::MemberIps>& members() const { return members_; }
  /// The members and the joining hosts.
  [[nodiscard]] io::MemberIps all(core::Time now) const;

 private:
  struct Joining {
    std::string ip;
    core::Time until;
  };

  std::optional<io::MemberIps> members_;
  std::map<std::string, Joining> joining_;
};

}  // namespace fettle::daemon
