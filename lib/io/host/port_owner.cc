#include "io/host/port_owner.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "io/host/proc_files.h"
#include "io/host/tcp_table.h"
#include "io/host/watched_process.h"
#include "io/loop/files.h"
#include "io/net/whereabouts.h"

namespace fettle::io {

class PortOwner::Search {
 public:
  explicit Search(core::Address address) : address_(std::move(address)) {}

  /// A process that has closed the port stays its owner until it ends, or another one listens.
  core::UnitFacts read() {
    if (process_ && process_->poll() != MainProcess::Life::Alive) process_.reset();
    if (!process_ || target_of(held_.file) != held_.socket) search();
    core::UnitFacts facts{.load = "loaded", .active = owners_ == 0 ? "inactive" : "failed"};
    facts.forgotten = owners_ == 0;
    facts.invocation = std::to_string(owners_);
    if (!process_) return facts;
    facts.active = "active";
    facts.pid = static_cast<std::uint32_t>(pid_);
    facts.age = Loop::now() - process_->began();
    facts.restarts = owners_ - 1;
    return facts;
  }

 private:
  struct Held {
    std::string file;    // /proc/PID/fd/N
    std::string socket;  // its target
  };

  static std::string target_of(const std::string& link) {
    std::error_code gone;
    return std::filesystem::read_symlink(link, gone);
  }

  /// The same port of a container's address has nothing to do with this host's listener.
  [[nodiscard]] bool is_local() const {
    return is_here(address_.host) ||
           std::ranges::any_of(look_up_names({address_.host})[address_.host], is_here);
  }

  /// Workers inherit a socket from the server, and a server may inherit it from systemd.
  static std::map<pid_t, Held> first_holders(const std::set<std::string>& sockets) {
    std::map<pid_t, Held> all;
    for (const pid_t pid : all_processes()) {
      for (const std::string& file : glob("/proc/" + std::to_string(pid) + "/fd/*")) {
        const std::string target = target_of(file);
        if (pid != 1 && sockets.contains(target)) all[pid] = {file, target};
      }
    }
    std::map<pid_t, Held> first = all;
    std::erase_if(first, [&](const auto& one) { return all.contains(parent_of(one.first)); });
    return first;
  }

  /// Of several programs at one port, none is taken for the node's.
  void search() {
    std::set<std::string> sockets;
    const Status listed = visit_tcp_connections(0, [&](const TcpConnection& one) {
      if (one.listens && one.local_port == address_.port)
        sockets.insert("socket:[" + std::to_string(one.inode) + "]");
    });
    // The search reads all of /proc, so one that failed is repeated rarely.
    constexpr core::Duration kRepeatsAfter = std::chrono::seconds(30);
    if (!listed || sockets.empty() || (sockets == searched_ && Loop::now() < search_at_)) return;
    searched_ = sockets;
    search_at_ = Loop::now() + kRepeatsAfter;
    const std::map<pid_t, Held> holders = first_holders(sockets);
    if (holders.size() != 1 || !is_local()) return process_.reset();
    const auto& [pid, held] = *holders.begin();
    held_ = held;
    if (process_ && pid == pid_) return;
    pid_ = pid;
    process_ = MainProcess::open(pid);
    if (process_) ++owners_;
  }

  core::Address address_;
  std::optional<MainProcess> process_;
  pid_t pid_ = 0;
  Held held_;
  std::uint32_t owners_ = 0;  // so far
  std::set<std::string> searched_;
  core::Time search_at_;
};

PortOwner::PortOwner(Loop& loop, const core::Address& address, Heard heard)
    : heard_(std::move(heard)),
      search_(std::make_shared<Search>(address)),
      reading_(loop, BlockingCall::unique_key()),
      next_(loop) {
  next_.start_repeating(kReadEvery, [this] { read_again(); });
  read_again();
}

void PortOwner::read_again() {
  const auto facts = std::make_shared<core::UnitFacts>();
  reading_.start([search = search_, facts] { *facts = search->read(); },
                 [heard = heard_, facts] { heard(*facts); });
}

}  // namespace fettle::io
