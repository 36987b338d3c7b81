// Member: one running fettled from its files: opens the stores, starts the two loops and the
// workers in order, and ends them in the opposite one.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <thread>

#include "daemon/agent/agent.h"
#include "daemon/common/member_files.h"
#include "daemon/common/watchdog.h"
#include "daemon/host_adder.h"
#include "daemon/storage/stores.h"
#include "daemon/takeover_announcer.h"
#include "daemon/voter/group.h"
#include "daemon/work/work.h"

namespace fettle::daemon {

/// Where the others find this member: as the file's members say, or where it listens.
core::Address own_address(const spec::MemberFile& file);

/// The voters as an agent was told them last. Its host configuration lacks those that joined later.
std::vector<wire::Voter> voters_heard_of(const spec::MemberFile& file);

class Member {
 public:
  static constexpr core::Duration kHandOverMax = std::chrono::seconds(2);
  /// So often it sees whether its files were edited and not reloaded.
  static constexpr core::Duration kLookEvery = std::chrono::seconds(5);
  /// Opens, listens and starts the group's thread. Files must exist; a data directory is made.
  /// The service manager hears READY=1 once run() turns the work loop and the group loop turns too.
  static Result<std::unique_ptr<Member>> start(MemberFiles files);
  ~Member();
  Member(const Member&) = delete;
  Member& operator=(const Member&) = delete;

  /// Runs the work loop until stop().
  void run();
  /// A leader hands over first, which takes at most kHandOverMax.
  void stop();
  /// It has stopped by itself, because the disk can take its data again: start a new one.
  [[nodiscard]] bool wants_restart() const { return wants_restart_; }
  /// Reads the files again and uses what can change while it runs; wrong ones change nothing, and
  /// an incident says so.
  void reload();
  io::Loop& loop() { return work_loop_; }

 private:
  Member() = default;
  Status open_stores(const MemberFiles& files);
  Status open_incarnation();
  Status open_group(MemberFiles& files);
  Status open_voter(MemberFiles& files, std::uint64_t seed);
  void return_to_disk();
  void keep_voters(const std::vector<wire::Voter>& voters);
  void add_host(api::HostRequest request, HostAdder::Done done);
  void use_up_founding_mark();
  void read_again(std::function<void(Result<MemberFiles>, alerts::Secrets)> take);
  void look_for(std::uint64_t digest, std::function<void()> then);
  void look_at_files();
  void look_at_certificates();
  void use(const Certificates& certificates);
  void tell_edited(const Texts& now, const std::string& wrong);
  void tell_wrong(const std::string& what);
  void use(const MemberFiles& files, alerts::Secrets secrets, bool apply);

  io::Loop work_loop_;
  io::Loop group_loop_;
  std::unique_ptr<io::Timer> stopping_;
  std::unique_ptr<Stores> stores_;
  std::string path_;                // of the member file
  spec::MemberFile file_;           // as at the start
  Texts texts_;                     // of the files that are in use
  spec::MemberFile newest_;         // as it was loaded last
  std::uint64_t certificates_ = 0;  // the digest of those in use
  std::string problem_;             // with them; empty: there is none
  bool told_wrong_ = false;
  bool wants_restart_ = false;
  std::uint64_t certificates_seen_ = 0;  // the digest of the files at the last look
  std::unique_ptr<io::Timer> next_look_;
  std::unique_ptr<io::Timer> founding_;  // runs while the founding mark is there
  std::string incarnation_;
  std::uint64_t host_generation_ = 1;  // the newest that this host heard of
  std::unique_ptr<io::Worker> disk_;
  std::unique_ptr<io::Worker> parser_;
  std::unique_ptr<Work> work_;
  std::unique_ptr<HostAdder> host_adder_;
  std::unique_ptr<TakeoverAnnouncer> announcer_;
  std::unique_ptr<GroupSide> group_;
  std::unique_ptr<Watchdog> watchdog_;
  std::thread group_thread_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace fettle::daemon
