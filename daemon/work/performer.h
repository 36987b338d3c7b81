// Performer: the acting side of this host. Carries out what core::Executor decides: its journal on
// the disk worker, its acts by the kinds of actions/, its timer. Work loop only.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "actions/action.h"
#include "core/act/executor.h"
#include "core/act/host_clock.h"
#include "core/act/orders_in.h"
#include "io/loop/timer.h"
#include "io/loop/worker.h"
#include "store/host_store.h"

namespace fettle::daemon {

class Performer {
 public:
  /// A key is closed with this result, durably: the leader may commit it.
  using Answered = std::function<void(core::TaskKey, core::TaskResult)>;

  /// `resolver`, `store` and `allow` outlive it, and so does whatever the workers still run of it.
  /// `disk` has the journal; `files` looks at programs.
  Performer(io::Loop& loop, io::Resolver& resolver, io::Worker& disk, io::Worker& files,
            store::HostStore& store, const store::LoadedHost& loaded, const core::AllowList& allow,
            std::string container_socket, Answered answered,
            decltype(actions::ActionContext::secrets) secrets);
  ~Performer();
  Performer(const Performer&) = delete;
  Performer& operator=(const Performer&) = delete;

  /// `finished_below`: attempts decided below this index are closed, their journal may go. `clock`:
  /// engine time as it is known now; an order that comes before it is known is dropped, for the
  /// leader sends it again.
  void perform(core::OrdersIn::Order order, core::HostClock clock);
  void cancel(core::TaskKey key, core::Fence fence, std::string reason);
  void saw_fence(std::uint64_t generation, Term term);
  /// For core::OwnRepair, which has a journal of its own. `done` follows once, in a later turn.
  void act_without_leader(const core::Task& task, core::Duration within,
                          std::function<void(core::TaskResult)> done);
  void cancel_without_leader(const core::TaskKey& key);
  /// If `instead` returns a result for a leader's task, that is its answer, and nothing is done.
  using Instead = std::function<std::optional<core::TaskResult>(const core::Task&)>;
  void ask_before_acting(Instead instead) { instead_.push_back(std::move(instead)); }
  void use_container_socket(std::string path) { door_.use_container_socket(std::move(path)); }
  actions::Door& door() { return door_; }
  void use_gateway_socket(std::string path) { context_.gateway_socket = std::move(path); }
  void use_kept_events(actions::KeptEvents kept) { door_.use_kept_events(std::move(kept)); }
  /// `listener` hears of each order to a director.
  void on_change(decltype(actions::ActionContext::on_change) listener) {
    context_.on_change = std::move(listener);
  }
  void use_gpu_reader(actions::GpuReader reader) { context_.gpu_resets.reader = std::move(reader); }
  void replace_runners_by(decltype(actions::ActionContext::replace_runner) replace) {
    context_.replace_runner = std::move(replace);
  }

 private:
  void feed(core::executor::Event event);
  void carry_out(core::executor::Journal& effect);
  void carry_out(core::executor::Act& effect);
  void carry_out(core::executor::Inspect& effect);
  void carry_out(core::executor::Kill& effect);
  void carry_out(core::executor::Answer& effect);
  void carry_out(core::executor::Forget& effect);
  void save();
  void end_without_leader(const core::TaskKey& key, core::TaskResult result);
  void bury(const core::TaskKey& key);
  void arm();
  core::Time engine_time() const;

  io::Loop& loop_;
  io::Worker& disk_;
  store::HostStore& store_;
  actions::Door door_;  // outlives every action
  actions::ActionContext context_;
  Answered answered_;
  io::Timer timer_;
  core::Executor executor_;
  core::HostClock clock_;
  std::map<core::TaskKey, std::unique_ptr<actions::Action>> acting_;
  std::map<core::TaskKey, std::function<void(core::TaskResult)>> without_leader_;  // of acting_
  std::vector<Instead> instead_;
  std::vector<core::executor::Journal> unsaved_;
  bool saving_ = false;
  std::deque<core::executor::Event> waiting_;
  bool stepping_ = false;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace fettle::daemon
