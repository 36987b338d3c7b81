#include "probes/host/part_processes.h"

#include <sys/wait.h>

#include <algorithm>
#include <utility>

#include "core/model/unit_name.h"
#include "io/clients/container_api.h"
#include "io/host/unit_link.h"
#include "io/host/unit_processes.h"
#include "io/loop/poller.h"
#include "probes/host/host_context.h"
#include "probes/host/runtime_facts.h"
#include "probes/host/wrapped_container.h"

namespace fettle::probes {
namespace {

using core::ExitCause;
using Life = io::MainProcess::Life;
using OnLoop = std::function<void()>;

/// Without a main process the runtime is asked again, the more rarely the longer that lasts.
constexpr core::Duration kAskGapMin = std::chrono::milliseconds(200);
constexpr core::Duration kAskGapMax = std::chrono::seconds(10);
/// The report of an exit waits at most this long for the runtime.
constexpr core::Duration kRuntimeRespondsWithin = std::chrono::milliseconds(50);
/// A crash is shown at least so long, which is enough to try the port and to report it.
constexpr core::Duration kCrashShowsFor = std::chrono::milliseconds(300);
/// Processes work if they use this much CPU in two samples in a row. Probes alone cause less.
constexpr core::Duration kWorksFrom = std::chrono::milliseconds(20);
/// After work, or a sign of an exit, the main process is polled closely for so long.
constexpr core::Duration kCloselyFor = std::chrono::milliseconds(1500);

ExitCause exit_cause(int wait_status) {
  if (wait_status == 0) return {};
  if (WIFEXITED(wait_status)) return {ExitCause::Kind::Code, WEXITSTATUS(wait_status)};
  return {ExitCause::Kind::Signal, WTERMSIG(wait_status)};
}

ExitCause exit_cause(const core::UnitFacts& unit) {
  if (unit.result == "oom-kill") return {.kind = ExitCause::Kind::OutOfMemory};
  if (unit.end.empty()) return {};
  // `exit code 1` or `killed by signal 9`
  return {unit.end.starts_with("exit") ? ExitCause::Kind::Code : ExitCause::Kind::Signal,
          std::stoi(unit.end.substr(unit.end.rfind(' ')))};
}

/// A runtime gives a signal as 128 and its number. OOMKilled is also set if only a child was
/// killed.
ExitCause exit_cause(const io::Container& container) {
  constexpr int kSignals = 128;
  constexpr int kSignalMax = 64;
  const auto code = static_cast<int>(container.exit_code);
  if (container.finished < container.started || code < 0) return {};
  if (container.oom_killed && code != 0) return {.kind = ExitCause::Kind::OutOfMemory};
  if (code > kSignals && code <= kSignals + kSignalMax) {
    return {ExitCause::Kind::Signal, code - kSignals};
  }
  return {ExitCause::Kind::Code, code};
}

/// systemd and a container runtime may have other PIDs than fettled.
bool is_in_own_namespace(const PartProcesses::Main& main, core::UnitKind kind) {
  if (kind == core::UnitKind::Container) return io::is_in_container(main.pid, main.group);
  return kind == core::UnitKind::Up || kind == core::UnitKind::ByCommand ||
         io::is_in_unit(main.pid, main.group);
}

}  // namespace

/// Two threads for the host, so that reading a large unit never delays the news of an exit.
struct PartProcesses::Pollers {
  explicit Pollers(HostContext& host)
      : exits(host.loop(), "process-exits", kRestingPollEvery, kPollEvery),
        usage(host.loop(), "process-usage", kSampleEvery) {}
  io::Poller exits;
  io::Poller usage;
};

PartProcesses::PartProcesses(HostContext& host, std::string unit, core::Address address,
                             core::Duration start_period, std::function<void()> changed)
    : host_(host),
      unit_(std::move(unit)),
      address_(std::move(address)),
      changed_(std::move(changed)),
      pollers_(host.shared<Pollers>()),
      stops_(io::Loop::now(), start_period),
      runtime_due_(host.loop()),
      unknown_since_(io::Loop::now()),
      ask_(host.loop()) {
  state_.why_unknown = "the processes of " + core::unit_in_words(unit_) + " are not known yet";
  if (core::is_container(unit_)) watch_container();
  ask_.start(core::Duration{0}, [this] {
    ask();
    changed_();  // its first sign must not come after the observers' verdict
  });
}

PartProcesses::~PartProcesses() = default;

void PartProcesses::ask() { core::is_container(unit_) ? ask_container_runtime() : ask_link(); }

void PartProcesses::ask_later() {
  const core::Duration gap = (io::Loop::now() - unknown_since_) / 4;
  ask_.start(std::clamp(gap, kAskGapMin, kAskGapMax), [this] { ask(); });
}

/// The connection stays open, so that a new MainPID is known before the old process ends.
void PartProcesses::ask_link() {
  if (link_) return link_->read_again();
  link_ = io::link_to_unit(host_.loop(), unit_, address_, [this](Result<core::UnitFacts> unit) {
    take_run_facts(unit ? run_facts_of(*unit) : core::RunFacts{});
    may_have_heir_ = core::unit_kind(unit_) == core::UnitKind::Up && unit && unit->pid != 0;
    if (!may_have_heir_ && end_is_held_) {
      if (unit) cause_ = exit_cause(*unit);
      ends(true, 0);
    }
    runtime_responded();
    if (!unit) {
      link_.reset();
      return runtime_failed(unit.error());
    }
    command_ = unit->command;
    unit_files_ = unit->files;
    ready_notice_.reset();
    if (unit->ready_after > core::Duration{0})
      ready_notice_ = {unit->ready_after, unit->only_main_notifies};
    if (std::exchange(invocation_, unit->invocation) != unit->invocation) start_began_.reset();
    if (unit->load == "not-found" && unit->pid == 0) {
      return runtime_failed({Code::NotFound, "there is no unit " + unit_ + " on this host"});
    }
    runtime_names(static_cast<pid_t>(unit->pid), unit_, exit_cause(*unit),
                  unit->active == "failed");
  });
}

void PartProcesses::ask_container_runtime() {
  outdated_ = inspecting_;
  if (std::exchange(inspecting_, true)) return;
  const auto sockets = io::container_sockets(host_.settings().container_socket);
  container_ = std::make_unique<io::ContainerApi>(host_.loop(), sockets, core::container_of(unit_));
  container_->inspect([this](const Result<io::Container>& found) {
    inspecting_ = false;
    take_container(found);
    if (outdated_) return ask_.start(core::Duration{0}, [this] { ask(); });
    runtime_responded();
  });
}

/// Events of a runtime's start are lost, so its list is followed too.
void PartProcesses::watch_container() {
  containers_ = host_.containers();
  on_events_ = containers_->subscribe_to_events(
      [this](const io::ContainerEvent& event) { take_event(event); });
  on_containers_ = containers_->subscribe([this] {
    const auto found = containers_->find(core::container_of(unit_));
    if (!found && found.error().code == Code::Unreachable) check_stop_event();
    const std::string listed = found ? found->id + found->status : found.error().what;
    if (std::exchange(listed_, listed) != listed) ask();
  });
}

/// The watch takes a stop back if it was the runtime's own shutdown.
void PartProcesses::check_stop_event() {
  if (!inspected_ || removed_ || events_.stopped.ms == 0) return;
  const io::ContainerEvents kept = containers_->events_of(inspected_->id);
  if (kept.stopped.ms != 0) return;
  events_ = kept;
  stops_.ended_with_runtime(io::Loop::now());
  changed_();
}

void PartProcesses::take_event(const io::ContainerEvent& event) {
  const bool known = inspected_ && inspected_->id == event.container.id;
  if (!known && !io::goes_by(event.container, core::container_of(unit_))) return;
  if (known) {
    events_ = containers_->events_of(inspected_->id);
    // Its node leaves traffic before it refuses connections.
    if (event.action == "kill") judge_container();
  }
  unknown_since_ = io::Loop::now();
  ask();
}

void PartProcesses::take_container(const Result<io::Container>& found) {
  if (!found) {
    const Code code = found.error().code;
    removed_ = removed_ || code == Code::NotFound;
    if (code == Code::NotFound || code == Code::Conflict) {
      judge_container();
    } else {
      stops_.lost_runtime(io::Loop::now());
      changed_();
    }
    return runtime_failed(found.error());
  }
  if (!inspected_ || inspected_->id != found->id) events_ = containers_->events_of(found->id);
  inspected_ = *found;
  removed_ = false;
  judge_container();
  // A container in status `restarting` or `stopped` may still show the PID that it had.
  const bool runs = found->status == "running" || found->status == "paused";
  runtime_names(runs ? static_cast<pid_t>(found->pid) : 0, found->id, exit_cause(*found),
                found->status == "exited" && found->exit_code != 0);
  // No event says that a container has outlived its signal.
  if (found->status != "paused" && stop_sign() == core::StopSign::Stopped) ask_later();
}

void PartProcesses::judge_container() {
  if (!inspected_) return take_run_facts({});
  const bool gone = removed_ && !lives();  // else it may only have another name
  take_run_facts(gone ? run_facts_of_removed(*inspected_, events_)
                      : run_facts_of(*inspected_, events_, io::Loop::wall_now()));
}

void PartProcesses::take_run_facts(const core::RunFacts& facts) {
  const core::StopSign before = stop_sign();
  stops_.heard(io::Loop::now(), facts);
  if (std::exchange(restarts_, facts.restarts) < facts.restarts && state_.main) is_replaced_ = true;
  if (stop_sign() != before) changed_();
}

void PartProcesses::runtime_responded() {
  runtime_due_.stop();
  if (std::exchange(awaits_runtime_, false)) changed_();
}

void PartProcesses::runtime_failed(const Error& error) {
  ask_later();
  const bool denied = error.what.contains("ermission denied");
  not_known(error.what + (denied ? ": run fettled as root" : ""),
            denied || error.code == Code::Timeout);
}

void PartProcesses::runtime_names(pid_t pid, const std::string& group, ExitCause cause,
                                  bool failed) {
  if (pid != 0 && lives() && pid == state_.main->pid) {
    is_replaced_ = false;
    return;
  }
  ask_later();
  state_.failed = failed;
  state_.is_absent = pid == 0;
  if (pid != 0 && holds_successor()) return;
  if (pid != 0) return open({.pid = pid, .group = group});
  opening_.reset();
  if (state_.main && state_.main->group == group) cause_ = cause;
  if (state_.ended && cause_.kind > state_.ended->cause.kind)
    state_.ended->cause = state_.memory_kills.explain(cause_);
  if (lives()) pollers_->exits.hurry(kCloselyFor);  // only /proc decides that it has ended
  not_known(core::unit_in_words(unit_) + " has no main process");
}

/// systemd restarts a unit 100 ms after a crash, which a busy host may not have seen by then.
/// True: the crash is reported first, and the next question to the runtime finds the successor.
bool PartProcesses::holds_successor() {
  if (!is_replaced_ || may_have_heir_) return false;
  if (!state_.ended) {
    pollers_->exits.hurry(kCloselyFor);
    return true;
  }
  if (io::Loop::now() - state_.ended_at >= kCrashShowsFor) return false;
  state_.ended->is_replaced = true;
  changed_();
  return true;
}

void PartProcesses::not_known(std::string why, bool blocked) {
  if (lives()) return;
  state_.settled = true;
  state_.why_unknown = std::move(why);
  state_.blocked = blocked;
  changed_();
}

void PartProcesses::open(const Main& main) {
  const auto first_reading = [this, main, kind = core::unit_kind(unit_)]() -> OnLoop {
    auto opened = io::MainProcess::open(main.pid);
    if (!opened || !is_in_own_namespace(main, kind)) {
      return [this] {
        opening_.reset();
        not_known("fettled does not see the main process of " + core::unit_in_words(unit_) +
                  ": it has ended, or fettled runs in a container with its own PIDs");
      };
    }
    const auto process = std::make_shared<io::MainProcess>(*std::move(opened));
    const io::ProcessGroup group(main.pid, main.group, kind);
    return [this, main, process, group, usage = group.read(false)] {
      watch(main, process, group, usage);
    };
  };
  opening_ = pollers_->usage.add(first_reading);
}

void PartProcesses::watch(const Main& main, const std::shared_ptr<io::MainProcess>& process,
                          const io::ProcessGroup& group, const io::GroupUsage& usage) {
  opening_.reset();
  if (!outdated_) ask_.stop();
  cause_ = {};
  end_is_held_ = is_replaced_ = false;
  state_ = {.settled = true, .main = main};
  take_usage(usage);
  if (!may_have_heir_ || !start_began_) start_began_ = process->began();
  state_.main->began = *start_began_;
  polling_ =
      pollers_->exits.add([this, process, group, last = std::pair(Life::Alive, 0)]() mutable {
        const Life life = process->poll();
        const std::pair now(life, process->wait_status());
        if (life == Life::Alive || std::exchange(last, now) == now) return OnLoop{};
        return OnLoop([this, now, counts = group.memory_counts()] {
          ends(now.first == Life::Gone, now.second, counts);
        });
      });
  pollers_->exits.hurry(kCloselyFor);
  included_ = {};
  sample(group);
  changed_();
}

void PartProcesses::sample(io::ProcessGroup group) {
  group.include(included_);
  sampling_ = pollers_->usage.add([this, group, details = details_, traffic = io::ActivityReader(),
                                   port = address_.port, count = 0U, cpu = state_.usage.cpu,
                                   worked = false]() mutable -> OnLoop {
    const bool wanted = *details;
    io::GroupUsage reading = group.read(count++ % kDetailsEvery == 0 || wanted);
    if (wanted) reading.activity = traffic.read(reading.pids, port, reading.container_main);
    if (!wanted) traffic = {};
    const bool works = reading.cpu - std::exchange(cpu, reading.cpu) >= kWorksFrom;
    const bool keeps_working = std::exchange(worked, works) && works;
    return [this, group, keeps_working, usage = std::move(reading)] {
      // Only the engine of `fettle up` has no peer to which its traffic could move at once.
      const bool may_rest = core::unit_kind(unit_) == core::UnitKind::Up;
      if (keeps_working || !may_rest) pollers_->exits.hurry(kCloselyFor);
      take_usage(usage);
      if (usage.details) state_.devices = usage.details->devices;
      follow_container(group);
      changed_();
    };
  });
}

void PartProcesses::take_usage(const io::GroupUsage& usage) {
  state_.usage = usage;
  state_.memory_kills.sampled(io::Loop::now(), usage.memory_counts, usage.workers,
                              usage.memory_bytes - usage.mapped_bytes);
}

void PartProcesses::follow_container(const io::ProcessGroup& group) {
  const io::GroupUsage& usage = state_.usage;
  if (!usage.hidden_container && included_.pid == 0) return wrapped_.reset();
  if (!wrapped_) wrapped_ = std::make_unique<WrappedContainer>(host_);
  const core::WallTime began{io::Loop::wall_now().ms -
                             (io::Loop::now() - state_.main->began) / std::chrono::milliseconds(1)};
  const io::ContainerProcess found =
      wrapped_->find({usage.client, address_.port, began}, !usage.hidden_container);
  if (std::exchange(included_, found) != found) sample(group);
}

void PartProcesses::ends(bool gone, int wait_status,
                         const std::optional<core::MemoryCounts>& counts) {
  // A script under `fettle up` may end and leave its engine running. Its parent reports which.
  end_is_held_ = may_have_heir_ && wait_status == 0 && !state_.ended;
  if (end_is_held_) return;
  if (!state_.ended) {
    state_.ended = core::EndedProcess{.pid = state_.main->pid, .cause = cause_};
    state_.ended_at = unknown_since_ = io::Loop::now();
    state_.usage = {};
    state_.why_unknown = core::unit_in_words(unit_) + " has no main process";
    sampling_.reset();
    awaits_runtime_ = true;
    runtime_due_.start(kRuntimeRespondsWithin, [this] { runtime_responded(); });
  }
  state_.ended->gone = gone;
  const ExitCause cause = exit_cause(wait_status);
  if (cause.kind > state_.ended->cause.kind) state_.ended->cause = cause;
  if (counts) state_.memory_kills.ended(state_.ended_at, *counts);
  state_.ended->cause = state_.memory_kills.explain(state_.ended->cause);
  gone ? polling_.reset() : pollers_->exits.hurry(kCloselyFor);
  ask();
  changed_();
}

}  // namespace fettle::probes
