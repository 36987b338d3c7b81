// The node's processes on its own host. Happy path: they live → Pass, with what they use.
// Failures: the main process has ended (core::ProcessExit). Whether they hang is for
// core::assess(), which reads their samples. Without a unit or container there is nothing to
// see. A node that is being stopped or is paused fails at once; the report says so
// (core::StopJudge).
#include <algorithm>
#include <cmath>
#include <utility>

#include "base/bytes.h"
#include "base/text.h"
#include "core/detect/engine_reading.h"
#include "core/detect/host_readings.h"
#include "core/detect/memory_kills.h"
#include "core/model/container_name.h"
#include "io/host/engine_flags.h"
#include "io/loop/blocking_call.h"
#include "io/loop/files.h"
#include "io/loop/one_answer.h"
#include "io/net/held_knock.h"
#include "io/net/knock.h"
#include "probes/host/gpus.h"
#include "probes/host/host_context.h"
#include "probes/host/kernel_log.h"
#include "probes/host/node_processes.h"
#include "probes/host/part_processes.h"
#include "probes/host/process_sum.h"
#include "probes/host/start_reporter.h"
#include "probes/host/unlisted_parts.h"
#include "probes/one_look.h"
#include "probes/probed_node.h"

namespace fettle::probes {
namespace {

using core::Outcome;

constexpr core::Duration kPortAcceptsWithin = std::chrono::seconds(1);
constexpr core::Duration kFirstSampleWithin = std::chrono::seconds(5);
constexpr core::Duration kProcHangsAfter = std::chrono::seconds(30);
/// The processes are sampled each second, however long the interval of this probe is.
constexpr std::size_t kSamplesMax = 600;

/// Empty if it cannot be read.
const std::string& host_boot_id() {
  static const std::string id = io::read_file("/proc/sys/kernel/random/boot_id", 64).value_or("");
  return id;
}

Look process_fault(Outcome outcome, const std::string& text) {
  return {
      .outcome = outcome, .detail = text, .host = {.text = text, .remedy = core::Remedy::Restart}};
}

bool has_ended_by_itself(const PartProcesses& part) {
  const PartProcesses::State& state = part.state();
  return state.is_absent && (!state.main || state.ended) &&
         part.stop_sign() == core::StopSign::ByItself;
}

bool is_of_this_host(const io::SockAddress& address) {
  return std::ranges::any_of(io::each_of(address), [](const io::SockAddress& one) {
    const auto parsed = core::parse_address(to_string(one));
    return parsed && io::is_own(parsed->host);
  });
}

class ProcessProbe final : public Probe {
 public:
  ProcessProbe(const Target& target, ProbeContext& context)
      : context_(context),
        node_(target, context),
        answer_(context.loop),
        knock_(context.loop),
        held_knock_(context.loop),
        port_(target.address, context,
              [this] {
                knock_.stop();
                held_knock_.stop();
              }),
        starts_(context.loop, context.host) {
    if (context.host == nullptr) return;
    processes_ = NodeProcesses::of(*context.host, target);
    if (processes_->parts().empty()) return;
    has_several_parts_ = target.parts.size() > 1;
    const core::PartSpec& first = target.parts.front();
    if (first.host == context.host->settings().member) first_unit_ = first.unit;
    unlisted_.emplace(*context.host, target.parts);
    gpus_ = context.host->shared<Gpus>();
    oom_kills_ = context.host->shared<OomKills>();
    on_parts_ = processes_->subscribe_to_parts([this] { update(); });
    on_oom_kills_ = oom_kills_->subscribe([this] { update(); });
  }

  void look(core::Duration timeout, Done done) override {
    if (on_parts_) {
      follow_processes();
      try_port();
    }
    Look look = current();
    look.detail = shortened(look.detail, kDetailBytesMax);
    reported_ = look.host;
    look.processes = std::exchange(samples_, {});
    answer_.begin(timeout, std::move(done), [look] { return look; });
    answer_.answer(std::move(look));
  }

  void want_details(bool wanted) override {
    wants_details_ = wanted;
    if (!on_parts_) return;
    for (const auto& part : processes_->parts()) part->want_details(wanted || last_.may_start);
  }

 private:
  void update() {
    follow_processes();
    try_port();
    alarm_on_news();
  }

  void alarm_on_news() {
    const core::HostReport report = current().host;
    if (std::exchange(reported_, report) != report && on_alarm_) on_alarm_();
  }

  void follow_processes() {
    if (start_ != processes_->start()) {
      start_ = processes_->start();
      served_ = false;
      stopped_ = false;
      port_was_closed_ = false;
      starts_.begin_anew();
      samples_.clear();
      flags_.reset();
      node_.record().runners.forget_missing();
    }
    const auto has_ended = [](const auto& part) { return part->state().ended.has_value(); };
    const bool no_successor = stopped_ && std::ranges::any_of(processes_->parts(), has_ended);
    stopped_ = start_ && (stop_sign() == core::StopSign::Stopped || no_successor);
    core::Time& stop_began = node_.record().stop_began;
    stop_began = stopped_ ? std::min(stop_began, io::Loop::now()) : core::kNever;
    if (std::ranges::any_of(processes_->parts(), &PartProcesses::awaits_runtime)) return;
    std::optional<core::EndedProcess> ended;  // the latest
    core::Time ended_at;
    for (const auto& part : processes_->parts()) {
      const PartProcesses::State& state = part->state();
      if (!state.ended || state.ended_at < ended_at) continue;
      ended = state.ended;
      ended->failed_worker =
          (state.failed || has_ended_by_itself(*part)) && part->unit() != first_unit_;
      ended_at = state.ended_at;
    }
    if (ended && oom_kills_->killed(ended->pid, start_->monotonic)) {
      ended->cause.kind = core::ExitCause::Kind::OutOfMemory;
    }
    const auto& kills = oom_kills_->kills();
    if ((start_ && !kills.empty() && kills.back().monotonic >= start_->monotonic) ||
        (ended && ended->cause.kind == core::ExitCause::Kind::OutOfMemory))
      starts_.note_memory_kill();
    if (ended) ended->is_server = is_server();
    exit_.update(ended, served_);
    ends_ = {.main_at = ended_at, .main = ended ? ended->cause : core::ExitCause{}};
    take_sample();
  }

  /// By the last sample of its life.
  [[nodiscard]] bool is_server() const {
    const bool has_the_port = port_was_closed_ || start_->boot < made_at_ ||
                              io::Loop::now() - start_->boot >= core::ProcessExit::kSurvivesFor;
    return has_the_port && !wraps_container_ &&
           last_.anonymous_bytes + last_.mapped_bytes >= core::ProcessExit::kServerBytesMin;
  }

  void take_sample() {
    core::ProcessSample sample = sum_of_parts(*processes_, *gpus_);
    if (sample.at == last_.at || sample.at == core::kNever) return;
    sample.port_open = served_;
    wraps_container_ = false;
    for (const auto& part : processes_->parts()) {
      const io::GroupUsage& usage = part->state().usage;
      if (part->unit() == first_unit_ && usage.pids.size() > 1) sample.front_cpu = usage.main_cpu;
      if (usage.activity && usage.activity->owns_port) port_owner_ = part->unit();
      wraps_container_ = wraps_container_ || usage.container_main != 0;
    }
    unlisted_->take(*processes_, sample);
    add_work(sample);
    sample.may_start = starts_.take(*processes_, sample, node_.hints().must_prove);
    if (served_ && !flags_) read_flags();
    if (samples_.size() == kSamplesMax) samples_.erase(samples_.begin());
    samples_.push_back(last_ = sample);
    want_details(wants_details_);
  }

  void read_flags() {
    struct Flags {
      std::optional<std::uint64_t> program;
      bool sleeps = false;
    };
    const auto found = std::make_shared<Flags>();
    const auto& first = processes_->parts().front()->state().main;
    if (!first) return;
    const pid_t main = first->pid;
    flags_.emplace(context_.loop, "flags of " + node_.name())
        .start(
            [found, main, all = processes_->pids(), sleeps = context_.host->is_set_to_sleep] {
              *found = {io::read_program_hash(main), sleeps && std::ranges::any_of(all, sleeps)};
            },
            [this, found] {
              if (!found->program) return;
              NodeRecord& record = node_.record();
              record.identify(record.program, *found->program);
              record.sleeps = record.sleeps || found->sleeps;
            });
  }

  /// Why idle processes would confirm no hang; empty: they would.
  [[nodiscard]] std::string why_idle_is_unknown() const {
    if (!unlisted_->sign().empty()) return "it has parts that the spec does not list";
    for (const auto& part : processes_->parts()) {
      const PartProcesses::State& state = part->state();
      if (state.usage.hidden_container) {
        return "the container behind its unit was not found. Give that a `--name`, and check "
               "`container_socket`";
      }
      if (state.devices.other_device) return "it has a device open whose load cannot be read";
    }
    return last_.gpu == GpuUse::Unknown ? "the load of its GPU cannot be read" : "";
  }

  [[nodiscard]] std::string gpu_in_words() const {
    if (core::is_own_load(last_.gpu)) return "busy";
    if (last_.gpu == GpuUse::Idle) return "idle";
    return last_.gpu == GpuUse::NoGpu ? "none" : "unknown";
  }

  void add_work(core::ProcessSample& sample) const {
    sample.served_at = node_.work().work().served_at;
    sample.canary_waits = node_.record().canary_waits;
    sample.canary_responded = node_.record().canary_responded;
    sample.requests_wait = node_.users().unanswered > 0;
    // A frozen server fails its health probe, so it gets no canary that could wait there.
    const core::CanaryHints hints = node_.hints();
    sample.work_reported = hints.has_work || (sample.stopped_cpu && hints.must_prove);
  }

  /// The node is down, and its processes have ended. So whatever has its port is another program.
  [[nodiscard]] bool has_left_port() const {
    if (!processes_->pids().empty() || first_unit_.empty()) return false;
    const PartProcesses& first = *processes_->parts().front();
    return node_.hints().must_prove &&
           (first.state().ended || first.stop_sign() == core::StopSign::ByItself);
  }

  /// Until the port first opens after a start, and after an exit.
  void try_port() {
    const bool after_exit = exit_.asks_for_port();
    const bool left = has_left_port();
    if (trying_port_ || (!after_exit && !left && (served_ || processes_->pids().empty()))) return;
    trying_port_ = true;
    const auto tried = [this, after_exit, left, start = start_](const Look& look) {
      trying_port_ = false;
      if (start != start_) return;
      const bool accepts = look.outcome == Outcome::Pass;
      if (left) starts_.port_tried(io::Loop::now(), accepts);
      if (left && !after_exit) return alarm_on_news();
      served_ = served_ || accepts;
      port_was_closed_ = port_was_closed_ || !accepts;
      node_.record().starting = !served_;
      if (after_exit) exit_.port_tried(io::Loop::now(), accepts);
      alarm_on_news();
    };
    port_.begin(kPortAcceptsWithin, tried, [this](const io::SockAddress& to) {
      if (has_several_parts_) has_address_ = is_of_this_host(to);
      const auto knocked = [this](std::optional<io::End> end, const std::string& text) {
        port_.answer(end ? outcome_of(*end) : Outcome::Pass, text);
      };
      if (!served_ && core::is_container(first_unit_)) return held_knock_.at(to, knocked);
      knock_.at(to, knocked);
    });
  }

  [[nodiscard]] core::StopSign stop_sign() const {
    core::StopSign sign = core::StopSign::None;
    for (const auto& part : processes_->parts()) sign = std::max(sign, part->stop_sign());
    return sign;
  }

  /// It stays the same when this member restarts.
  [[nodiscard]] std::uint64_t life() const {
    const std::string& boot_id = host_boot_id();
    if (processes_->parts().empty()) return boot_id.empty() ? 0 : stable_hash(boot_id);
    const auto is_known = [](const auto& part) { return !part->state().usage.pids.empty(); };
    if (!start_ || !std::ranges::all_of(processes_->parts(), is_known)) return 0;
    return stable_hash(boot_id + std::to_string(start_->boot.ns));
  }

  [[nodiscard]] core::PartReport part_report() const {
    core::PartReport report;
    const auto& parts = processes_->parts();
    if (has_address_ == false) report.head = "";
    if (has_address_ == true && parts.size() == 1) report.head = parts.front()->unit();
    if (has_address_ == true && !port_owner_.empty()) report.head = port_owner_;
    for (const auto& part : parts) {
      const PartProcesses::State& state = part->state();
      if (has_ended_by_itself(*part)) report.ended = part->unit();
      if (state.is_absent || state.ended) report.lives[part->unit()] = 0;
      if (state.main && !state.ended)
        report.lives[part->unit()] =
            stable_hash(host_boot_id() + std::to_string(state.main->began.ns));
    }
    return report;
  }

  [[nodiscard]] core::ProcessEnds process_ends() const {
    core::ProcessEnds ends = stopped_ || exit_.fault().empty() ? core::ProcessEnds{} : ends_;
    for (const auto& part : processes_->parts()) {
      const core::MemoryKills& kills = part->state().memory_kills;
      ends.worker_killed_at = std::max(ends.worker_killed_at, kills.worker_killed_at());
      ends.memory_limit = std::max(ends.memory_limit, kills.limit());
    }
    return ends;
  }

  [[nodiscard]] Look current() const {
    if (!processes_) return {Outcome::Nothing, "this member does not read its host"};
    Look look = of_processes();
    look.host.stop = stop_sign();
    look.host.life = life();
    // Without its process, the cluster could take this start for the one before fettled began.
    if (look.host.stop == core::StopSign::Starting && look.host.life == 0 &&
        io::Loop::now() - made_at_ < kFirstSampleWithin)
      look.host.stop = core::StopSign::Awaited;
    look.host.start = starts_.report(*processes_);
    look.ends = process_ends();
    if (has_several_parts_) look.host.part = part_report();
    if (!host_boot_id().empty()) look.host.start.boot = stable_hash(host_boot_id());
    return look;
  }

  [[nodiscard]] Look of_processes() const {
    if (const std::string text = exit_.fault(); !text.empty())
      return process_fault(Outcome::Exited, text);
    if (stopped_ && !exit_.is_dismissed()) return process_fault(Outcome::Exited, "it was stopped");
    if (stop_sign() == core::StopSign::Paused)
      return process_fault(Outcome::Exited, "its container is paused");
    if (processes_->pids().empty()) {
      const bool blocked = !processes_->parts().empty() && processes_->parts()[0]->state().blocked;
      return {blocked ? Outcome::CannotProbe : Outcome::Nothing, processes_->why_unknown()};
    }
    if (last_.at != core::Time{} && io::Loop::now() - last_.at > kProcHangsAfter) {
      return {Outcome::CannotProbe, "reading its processes in /proc hangs"};
    }
    const core::RunnerWatch& runners = node_.record().runners;
    if (const std::string model = runners.missing_model(io::Loop::now()); !model.empty())
      return process_fault(Outcome::NoProgress,
                           "the runner of " + model + " hung, and no new one serves yet");
    Look look{.outcome = Outcome::Pass};
    look.step.one_runner = runners.suspect().has_value();
    look.readings = {{"processes", static_cast<double>(processes_->pids().size())},
                     {"memory", static_cast<double>(last_.anonymous_bytes + last_.mapped_bytes)},
                     {"anonymous_memory", static_cast<double>(last_.anonymous_bytes)},
                     {"gpu", gpu_in_words()}};
    if (start_)
      look.readings["age"] =
          std::chrono::floor<std::chrono::seconds>(io::Loop::now() - start_->boot);
    if (const std::string why = why_idle_is_unknown(); !why.empty()) {
      look.readings[core::kIdleUnknown] = why;
    }
    if (!unlisted_->sign().empty()) look.readings[core::kUnlistedParts] = unlisted_->sign();
    add_rivals(look.readings);
    return look;
  }

  /// What else on this host may slow the node down.
  void add_rivals(core::Values& readings) const {
    std::optional<double> contention;
    for (const auto& part : processes_->parts()) {
      contention = std::max(contention, part->state().usage.contention);
    }
    constexpr double kSteps = 100;
    if (contention) readings[core::kContention] = std::round(*contention * kSteps) / kSteps;
    if (!gpus_->has_driver()) return;
    const core::GpuRivals rivals =
        gpus_->rivals_of(processes_->pids(), holds_nvidia_device(*processes_));
    readings[core::kGpuShared] = rivals.shared;
    readings[core::kGpuContended] = rivals.contended;
    readings[core::kGpuHot] = rivals.hot;
  }

  ProbeContext& context_;
  ProbedNode node_;
  io::OneAnswer<Look> answer_;
  io::Knock knock_;
  io::HeldKnock held_knock_;
  OneLook port_;
  StartReporter starts_;
  std::optional<UnlistedParts> unlisted_;  // if it has a part on this host
  core::Time made_at_ = io::Loop::now();
  bool trying_port_ = false;
  bool has_several_parts_ = false;
  std::optional<bool> has_address_;  // this host; nothing: the address is not resolved yet
  std::string port_owner_;           // the unit, if one was seen to own the port
  std::string first_unit_;           // of the part that serves the port, if that is local
  core::HostReport reported_;        // what the scheduler knows of

  // Of the present start.
  std::optional<NodeProcesses::Start> start_;
  bool served_ = false;  // the port has accepted a connection
  bool port_was_closed_ = false;
  bool stopped_ = false;  // on an order
  std::optional<io::BlockingCall> flags_;
  core::ProcessExit exit_;
  core::ProcessEnds ends_;  // of the main process
  core::ProcessSample last_;
  std::vector<core::ProcessSample> samples_;  // that no probe has reported yet
  bool wants_details_ = false;
  bool wraps_container_ = false;  // which may outlive the main process

  std::shared_ptr<NodeProcesses> processes_;
  std::shared_ptr<Gpus> gpus_;
  std::shared_ptr<OomKills> oom_kills_;
  std::shared_ptr<void> on_parts_;
  std::shared_ptr<void> on_oom_kills_;
};

}  // namespace

Result<std::unique_ptr<Probe>> make_process(const core::ProbeSpec& /*spec*/, const Target& target,
                                            ProbeContext& context) {
  return std::make_unique<ProcessProbe>(target, context);
}

}  // namespace fettle::probes
