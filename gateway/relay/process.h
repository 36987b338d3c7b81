// Process: wires the gateway together, and leads it through its start, an upgrade and its end.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "gateway/relay/access_log.h"
#include "gateway/relay/budgets.h"
#include "gateway/relay/control.h"
#include "gateway/relay/freeze_guard.h"
#include "gateway/relay/saved_list.h"
#include "gateway/relay/server_side.h"
#include "gateway/relay/upgrade.h"
#include "io/loop/service.h"
#include "io/net/line_client.h"

namespace fettle::gateway {

struct ProcessOptions {
  std::string socket = kDefaultSocket;
  std::string state = "/var/lib/fettle-gateway/services.json";
  std::uint64_t memory = 0;  // the budget in bytes; 0: it chooses one
  std::string access_log;    // a file; empty: none
  std::string version;
  std::string program;  // the path at which an upgrade finds the new one
};

/// It is not made to be destroyed: exit when run() returns.
class Process final : public Pinned {
 public:
  Process(ProcessOptions options, Handover handover);

  /// Returns when it has stopped, or could not start.
  Status run();

 private:
  enum class Phase : std::uint8_t {
    Serving,
    Trying,      // the new program, before an upgrade
    Upgrading,   // the loop has stopped for it
    Restarting,  // the same for a restart
    Older,       // the child after either
    Stopping
  };

  struct Listing;

  Reply carry_out(const Order& order);
  void handle(Result<Order> order, const Control::Respond& respond);
  void list_attempts(const std::shared_ptr<Listing>& listing);
  void signalled(int number);
  void try_upgrade();
  Status upgrade();
  void restart();
  void become_older();
  void follow_newer();
  void adopt(const Follow& order);
  void stop(Duration within);
  void tick();
  [[nodiscard]] bool is_at_rest() const;
  void end_turn();

  ProcessOptions options_;
  std::string id_;
  FreezeGuard freeze_guard_;
  io::Loop loop_;
  Output output_;
  Background background_;
  Budgets budgets_;
  Control control_;
  /// To the process that an upgrade has started: fettled's orders come from it, reports go to it.
  io::LineClient newer_;
  ServerSide servers_;
  Services services_;
  AccessLog access_log_;
  SavedList list_;
  Front front_;
  std::vector<pid_t> older_;
  std::set<pid_t> with_only_websockets_;  // of those
  io::Timer ticks_;
  io::Signals signals_;
  Phase phase_ = Phase::Serving;
  bool is_child_ = false;
  bool has_only_websockets_ = false;  // as a child
  bool after_crash_ = false;          // as in Reply
  Time stops_at_ = core::kNever;
  Time next_second_;
  bool rests_ = false;  // `ticks_` has its long interval
};

}  // namespace fettle::gateway
