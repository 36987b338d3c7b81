// Action: one way to act on a host. `core::Executor` decides when; this does it. start() answers
// exactly once, on the loop, never from within (io/loop/one_answer.h); destroying the action is the
// kill: nothing more happens and nobody is told.
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "actions/door.h"
#include "actions/gpu_resets.h"
#include "base/result.h"
#include "core/act/executor.h"
#include "core/model/allow.h"
#include "core/model/kind.h"
#include "core/model/runner_order.h"
#include "core/model/task.h"
#include "directors/held.h"
#include "directors/shared.h"
#include "io/loop/loop.h"
#include "io/net/resolver.h"

namespace fettle::actions {

/// What actions need of the member that runs them; outlives them.
struct ActionContext {
  io::Loop& loop;
  const core::AllowList& allow;  // of this host; no leader overrides it
  Door& door;                    // for what needs root
  io::Resolver& resolver;
  io::Worker& files;  // for what may take as long as a disk does
  /// The secret's text by its name; never shown, never logged.
  std::function<Result<std::string>(const std::string& name)> secrets{};
  std::string gateway_socket{};  // of the host configuration
  directors::SharedDirectors directors{{.loop = loop,
                                        .resolver = resolver,
                                        .files = files,
                                        .allow = &allow,
                                        .container_socket = &door.container_socket(),
                                        .gateway_socket = &gateway_socket}};
  /// Hears of each order to a director; may be empty.
  std::function<void(const directors::DirectorKey&, const directors::ServerChange&)> on_change{};
  GpuResets gpu_resets{};
  /// As probes::replace_runner(). If it is empty, the node is restarted instead.
  std::function<std::shared_ptr<void>(core::RunnerOrder, core::RunnerOrder::Done)> replace_runner{};
};

class Action {
 public:
  using Done = std::function<void(core::TaskResult)>;
  using Found = std::function<void(core::Finding, core::TaskResult)>;

  virtual ~Action() = default;
  /// Does it, and answers before `within` is over: what has not begun to change anything by then
  /// changes nothing.
  virtual void start(const core::Task& task, core::Duration within, Done done) = 0;
  /// Reads the real state to tell whether a begun task was done. Changes nothing. Of what cannot be
  /// read back nobody can tell. `ago`: since it was begun.
  virtual void inspect(const core::JournalEntry&, core::Duration /*ago*/, Found found) {
    found(core::Finding::CannotTell,
          {core::TaskState::InDoubt, "this member restarted while it was done", {}});
  }
};

/// All action kinds, also those that the engine decides by itself.
const std::vector<core::KindSpec>& kinds();
/// One act of the kind; NotFound for a kind without a host's act.
Result<std::unique_ptr<Action>> make(const std::string& kind, ActionContext& context);

}  // namespace fettle::actions
