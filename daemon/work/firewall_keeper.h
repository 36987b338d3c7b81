// FirewallKeeper: keeps the port filter (io/host/port_filter.h) current. It writes the filter again
// when the members change, and when anybody else has changed the ruleset. It does nothing on a host
// whose engines need none. The filter stays when fettled ends. Work loop only.
#pragma once

#include <memory>

#include "api/backend.h"
#include "core/model/member_report.h"
#include "daemon/work/admitted_hosts.h"
#include "io/host/process.h"
#include "io/loop/timer.h"
#include "io/loop/worker.h"

namespace fettle::daemon {

class FirewallKeeper {
 public:
  static constexpr core::Duration kCheckEvery = std::chrono::seconds(1);
  /// While no port needs the filter, and after a failure.
  static constexpr core::Duration kPause = std::chrono::seconds(10);
  static constexpr core::Duration kNftWithin = std::chrono::seconds(30);

  /// Blocks to load the stored members. The first three arguments outlive it.
  FirewallKeeper(io::Loop& loop, io::Worker& files, api::Backend& backend, std::string self);

  /// For a host that has shown a valid invitation.
  void admit_joining(const std::string& name, const std::string& ip);
  /// One problem, while the filter cannot be written.
  [[nodiscard]] core::HostProblems problems() const;

 private:
  struct Filter {
    std::set<std::uint16_t> ports;
    io::MemberIps hosts;
    std::optional<std::uint32_t> generation;  // of the ruleset

    bool operator==(const Filter&) const = default;
  };

  void check();
  void check_after(core::Duration pause);
  void read_members();
  void store_members();
  void write(Filter wanted, const Result<std::string>& nft);
  void finish(Filter wanted, const std::string& failure);

  io::Loop& loop_;
  io::Worker& files_;
  api::Backend& backend_;
  std::string self_;
  AdmittedHosts admitted_;
  std::optional<io::MemberIps> stored_;
  std::optional<Filter> in_force_;
  std::string problem_;
  bool is_reading_ = false;
  io::Processes processes_;
  std::optional<io::Process> nft_;
  io::Timer timer_;  // for the next check, or for the end of `nft_`
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace fettle::daemon
