#include "io/host/port_owner.h"

#include <filesystem>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "io/host/proc_files.h"
#include "io/host/tcp_table.h"
#include "io/host/watched_process.h"
#include "io/loop/files.h"
#include "io/net/address.h"
#include "io/net/whereabouts.h"

namespace fettle::io {

class PortOwner::Search {
 public:
  explicit Search(core::Address address) : address_(std::move(address)) {}

  /// A process that has closed the port stays its owner until it ends, or another one listens.
  core::UnitFacts read() {
    if (process_ && process_->poll() != MainProcess::Life::Alive) process_.reset();
    search();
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

  [[nodiscard]] bool holds_socket() const {
    return process_ && target_of(held_.file) == held_.socket;
  }

  /// Nothing: the name server has not responded.
  [[nodiscard]] std::optional<std::vector<std::string>> numeric_addresses() const {
    if (parse_numeric(address_.host, address_.port)) return std::vector{address_.host};
    const auto found = look_up_names({address_.host});
    return found.empty() ? std::nullopt : std::optional(found.begin()->second);
  }

  /// As the probes do, it takes a name's first address that accepts, and then stays with it. The
  /// same port of a container's address has nothing to do with this host's listener.
  [[nodiscard]] std::set<std::string> sockets_reached(const std::vector<TcpConnection>& listeners,
                                                      const std::vector<std::string>& ips) const {
    std::set<std::string> chosen;
    for (const std::string& ip : ips) {
      if (!is_here(ip)) continue;
      std::set<std::string> sockets;
      for (const std::uint64_t inode : listeners_reached(listeners, ip))
        sockets.insert("socket:[" + std::to_string(inode) + "]");
      if (chosen.empty() || sockets.contains(held_.socket)) chosen = std::move(sockets);
    }
    return chosen;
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

  void search() {
    // The search reads all of /proc, so one that failed is repeated rarely.
    constexpr core::Duration kRepeatsAfter = std::chrono::seconds(30);
    const auto listeners = tcp_listeners_at(address_.port);
    if (!listeners || listeners->empty()) return;
    std::set<std::uint64_t> inodes;
    for (const TcpConnection& one : *listeners) inodes.insert(one.inode);
    if (inodes == searched_ && (holds_socket() || Loop::now() < search_at_)) return;
    const auto ips = numeric_addresses();
    if (!ips) return;
    searched_ = inodes;
    search_at_ = Loop::now() + kRepeatsAfter;
    const std::set<std::string> sockets = sockets_reached(*listeners, *ips);
    if (sockets.empty() || (holds_socket() && sockets.contains(held_.socket))) return;
    take_holder_of(sockets);
  }

  /// Of several programs at one address, none is taken for the node's.
  void take_holder_of(const std::set<std::string>& sockets) {
    const std::map<pid_t, Held> holders = first_holders(sockets);
    if (holders.size() != 1) return process_.reset();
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
  std::uint32_t owners_ = 0;          // so far
  std::set<std::uint64_t> searched_;  // the listeners at the port, at any address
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
