// The host's warning signs for a node: the file systems of its model cache, and kills for memory
// among its processes. A reading names what would keep it from starting again.
// Happy path: wait until the node's processes are known → measure on a thread → Pass.
// Otherwise: a file system is nearly full or turned read-only, or a process was killed → Warned.
// A measurement hangs or fails → CannotProbe. No model cache is known → Nothing.
#include <algorithm>
#include <optional>
#include <utility>

#include "base/text.h"
#include "core/detect/disk_faults.h"
#include "core/detect/host_readings.h"
#include "io/loop/blocking_call.h"
#include "io/loop/one_answer.h"
#include "probes/host/disk_scan.h"
#include "probes/host/host_context.h"
#include "probes/host/kernel_log.h"
#include "probes/host/node_processes.h"
#include "probes/host/part_processes.h"
#include "probes/probe.h"

namespace fettle::probes {
namespace {

using core::Outcome;
using namespace std::chrono_literals;

/// Reading a large process's mappings takes milliseconds, and delays that process.
constexpr core::Duration kSearchEvery = 1min;
/// A full disk may be why the engine died, so its warning outlasts the processes.
constexpr core::Duration kOutlastsProcessesFor = 5min;
constexpr core::Duration kRetryAfter = 100ms;
constexpr std::size_t kShownPathBytesMax = 100;

std::string shown_path(const std::string& path) {
  return beginning(printable(path), kShownPathBytesMax);
}

core::DiskLimits limits_of(const core::Options& options) {
  constexpr unsigned kGibBits = 30;
  const core::DiskLimits usual;
  const auto number = [&](const char* name, std::uint64_t otherwise) {
    return static_cast<std::uint64_t>(
        core::integer_option(options, name, static_cast<std::int64_t>(otherwise)));
  };
  return {.free_percent = number("free.share", usual.free_percent),
          .free_bytes = number("free.gib", usual.free_bytes >> kGibBits) << kGibBits,
          .may_be_read_only = core::flag_option(options, "may_be_read_only")};
}

core::Duration oom_window_of(const core::Options& options) {
  const auto option = options.find("oom_window");
  const auto* span =
      option == options.end() ? nullptr : std::get_if<core::Duration>(&option->second);
  return span == nullptr ? 10min : *span;
}

core::Values readings_of(const core::FileSystem& disk) {
  core::Values readings;
  if (disk.bytes > 0) {
    readings["free_bytes"] = static_cast<double>(disk.free_bytes);
    readings["free_share"] = static_cast<double>(disk.free_bytes) / static_cast<double>(disk.bytes);
  }
  if (disk.inodes > 0) readings["free_inodes"] = static_cast<double>(disk.free_inodes);
  return readings;
}

void set_warning(Look& look, const std::string& text) {
  look.outcome = Outcome::Warned;
  look.detail = look.host.text = text;
}

class SystemProbe final : public Probe {
 public:
  SystemProbe(const core::ProbeSpec& spec, const Target& target, ProbeContext& context)
      : fresh_for_(std::min<core::Duration>(spec.interval / 2, 1s)),
        oom_window_(oom_window_of(spec.options)),
        faults_(limits_of(spec.options)),
        call_(context.loop, target.node + "/" + spec.name),
        retry_(context.loop),
        answer_(context.loop) {
    if (context.host == nullptr) return;
    for (const std::string& path : core::list_option(spec.options, "paths")) paths_[path] = 0;
    paths_given_ = !paths_.empty();
    processes_ = NodeProcesses::of(*context.host, target);
    kills_ = context.host->shared<OomKills>();
    on_processes_ = processes_->subscribe([this] { proceed(); });
    on_kills_ = kills_->subscribe([this] {
      if (note_kills() && on_alarm_) on_alarm_();
    });
  }

  void look(core::Duration timeout, Done done) override {
    began_ = io::Loop::now();
    answer_.begin(timeout, std::move(done), [this] { return finish(overdue()); });
    if (processes_ == nullptr)
      return answer_.answer({Outcome::Nothing, "it is on no member's host"});
    waiting_ = true;
    proceed();
  }

 private:
  void proceed() {
    if (!waiting_ || !processes_->is_settled()) return;
    const core::Time now = io::Loop::now();
    if (scan_ != nullptr) {
      if (scan_began_ < began_) answer_.answer(finish(overdue()));
      return;
    }
    if (now - scan_began_ < fresh_for_) return answer_.answer(finish(disks_));
    const auto scan = std::make_shared<DiskScan>();
    scan->pids = processes_->pids();
    scan->paths = paths_;
    for (const auto& part : processes_->parts()) {
      const io::GroupUsage& usage = part->state().usage;
      if (usage.pids.empty()) continue;
      const pid_t main = usage.container_main != 0 ? usage.container_main : part->state().main->pid;
      scan->parts.push_back({part->command(), main, usage.pids});
    }
    scan->search = !paths_given_ && (scan->pids != searched_ || now - searched_at_ >= kSearchEvery);
    if (!call_.start([scan] { scan->run(); }, [this] { scanned(); })) {
      // The probe was made anew, and the old one's read has not returned yet.
      return retry_.start(kRetryAfter, [this] { proceed(); });
    }
    scan_ = scan;
    scan_began_ = now;
    if (!scan->search) return;
    searched_ = processes_->pids();
    searched_at_ = now;
  }

  void scanned() {
    const std::shared_ptr<DiskScan> scan = std::exchange(scan_, nullptr);
    paths_ = scan->paths;
    missing_file_ = scan->missing_file.value_or(missing_file_);
    if (!scan->pids.empty()) {
      cgroups_ = scan->cgroups;
      processes_seen_ = scan_began_;
    }
    const bool stands = !paths_given_ && scan->pids.empty() && disks_.outcome == Outcome::Warned &&
                        scan_began_ - processes_seen_ < kOutlastsProcessesFor;
    if (stands) {
      disks_ = {.outcome = Outcome::Warned, .detail = disks_.detail, .host = disks_.host};
    } else {
      disks_ = evaluate(*scan);
    }
    if (waiting_) answer_.answer(finish(disks_));
  }

  Look evaluate(const DiskScan& scan) {
    Look look{Outcome::Pass, ""};
    full_disk_.clear();
    core::DiskFault worst = core::DiskFault::None;
    for (const core::FileSystem& disk : scan.disks) {
      const std::string name = shown_path(disk.mount_point);
      for (const auto& [reading, value] : look.ranks[name] = readings_of(disk)) {
        core::Value& least = look.readings.try_emplace(reading, value).first->second;
        least = std::min(least, value);
      }
      if (faults_.is_full(disk)) full_disk_ = "the disk of its model cache (" + name + ") is full";
      const core::DiskFault fault = faults_.evaluate(disk);
      if (fault <= worst) continue;
      worst = fault;
      set_warning(look,
                  "the disk of its model cache (" + name + ") " + std::string(to_string(fault)));
    }
    if (look.outcome == Outcome::Warned) return look;
    if (!scan.error.empty()) return {Outcome::CannotProbe, printable(scan.error)};
    if (!scan.disks.empty()) return look;
    std::string why = processes_->why_unknown();
    if (why.empty()) why = "its processes show no model cache";
    if (scan.refused) why = "finding its model cache needs CAP_SYS_PTRACE";
    return {Outcome::Nothing, why + ", and `paths` is not set"};
  }

  Look overdue() const {
    if (!processes_->is_settled()) return {Outcome::Nothing, "its processes are not known yet"};
    if (scan_ == nullptr) return {Outcome::CannotProbe, "an earlier read of its disks hangs"};
    return {Outcome::CannotProbe, "reading " + shown_path(scan_->reading()) + " hangs"};
  }

  /// Adds the kills for memory to what the disks show.
  Look finish(Look look) {
    waiting_ = false;
    note_kills();
    if (look.outcome != Outcome::Warned && killed_at_ && counts(*killed_at_)) {
      set_warning(look, "the kernel killed one of its processes for lack of memory");
    }
    const std::string& obstacle = missing_file_.empty() ? full_disk_ : missing_file_;
    if (!obstacle.empty()) look.readings[core::kStartObstacle] = obstacle;
    look.detail = shortened(look.detail, kDetailBytesMax);
    look.latency = io::Loop::now() - began_;
    return look;
  }

  /// A kill from before the node's start is no news.
  bool counts(core::Duration killed_at) const {
    const auto start = processes_->start();
    return start && killed_at >= start->monotonic && KernelLog::now() - killed_at < oom_window_;
  }

  /// True: a kill counts now, and none did before.
  bool note_kills() {
    const auto before = killed_at_;
    for (const OomKill& kill : kills_->kills()) {
      if (!counts(kill.monotonic) || (killed_at_ && kill.monotonic <= *killed_at_)) continue;
      // A process that lived for less than a second is known only by its cgroup.
      const bool in_cgroup = kill.cgroup.size() > 1 && cgroups_.contains(kill.cgroup);
      if (in_cgroup || processes_->had(kill.pid)) killed_at_ = kill.monotonic;
    }
    return killed_at_ != before && !(before && counts(*before));
  }

  core::Duration fresh_for_;  // alarms make a probe run more often than disks are worth reading
  core::Duration oom_window_;
  core::DiskFaults faults_;
  std::shared_ptr<NodeProcesses> processes_;  // null: the node is on no member's host
  std::shared_ptr<OomKills> kills_;

  DiskScan::Paths paths_;
  bool paths_given_ = false;
  std::vector<pid_t> searched_;
  core::Time searched_at_;
  std::set<std::string> cgroups_;
  core::Time processes_seen_;
  std::shared_ptr<DiskScan> scan_;  // that is under way
  core::Time scan_began_;
  Look disks_;                               // by the newest scan
  std::optional<core::Duration> killed_at_;  // the newest kill among its processes
  std::string missing_file_;                 // it stands until the node runs again
  std::string full_disk_;

  core::Time began_;
  bool waiting_ = false;  // the probe has no result yet
  io::BlockingCall call_;
  io::Timer retry_;
  io::OneAnswer<Look> answer_;
  std::shared_ptr<void> on_processes_;
  KernelLog::Subscription on_kills_;
};

}  // namespace

Result<std::unique_ptr<Probe>> make_system(const core::ProbeSpec& spec, const Target& target,
                                           ProbeContext& context) {
  return std::make_unique<SystemProbe>(spec, target, context);
}

}  // namespace fettle::probes
