// The part of NodeActivity that decides: its state, its limits, and whether it hangs.
#include <algorithm>
#include <utility>

#include "core/detect/activity/node_activity.h"

namespace fettle::core {

void NodeActivity::decide() {
  life_.state = find_state();
  if (life_.hang != Hang::CountersStand && counters_are_overdue()) note_standstill();
  life_.hang = find_hang();
}

Activity NodeActivity::find_state() const {
  // Counters are read every 5 s, and show only that they have moved since the reading before.
  constexpr Duration kProgressLasts = std::chrono::seconds(15);
  if (is_stopped()) return Activity::Stopped;
  const bool is_new = life_.progress_at >= health().fails_since;
  if (is_new && last().at - life_.progress_at < kProgressLasts) return Activity::Progress;
  if (!life_.usage.preparation().empty()) return Activity::Preparing;
  if (gpu_rests() && life_.usage.idle_for() >= UsageMeter::kIdleFor) return Activity::Idle;
  // Without counters, a spin cannot be told from a long job.
  if (busy_row() == HangLimit::Computing || !stands()) return Activity::Computing;
  return Activity::Spinning;
}

NodeActivity::Hang NodeActivity::find_hang() const {
  if (rests_beyond(rest_limit())) return Hang::AtRest;
  // Signals confirms the longer limits of counters, as it does for a node on another host.
  const bool is_confirmed =
      life_.hang == Hang::CountersStand || counters_limit().row == HangLimit::Steps;
  if (counters_are_overdue() && is_confirmed) return Hang::CountersStand;
  if (queue_is_overdue() && settings_.hang_after_is_set) return Hang::QueueStands;
  return Hang::None;
}

/// Work has waited at resting processes for the whole limit.
bool NodeActivity::rests_beyond(const std::optional<AppliedLimit>& limit) const {
  const Time now = last().at;
  if (!limit || std::min(rests_for(), now - life_.progress_at) < limit->length) return false;
  if (life_.hang == Hang::AtRest) return now - life_.waited_at < WaitingWork::kEndsAfter;
  const Duration least =
      limit->length > UsageMeter::kIdleFor ? limit->length : WaitingWork::kCountsAfter;
  if (is_stopped()) return life_.wait.since <= now - least;
  const bool is_silent = health().is_silent && !gpu_rests();
  const Time since = std::min(life_.work.since(), is_silent ? health().fails_since : kNever);
  return since <= now - least && last().has_details && !life_.usage.works_slowly_since(since);
}

/// Nothing will end a wait for another server that would else be a hang by now.
bool NodeActivity::reply_is_overdue() const {
  return awaits_reply() && !settings_.hang_after_is_set && rests_beyond(usual_rest_limit());
}

bool NodeActivity::counters_are_overdue() const {
  const bool has_work = counters().has_certain_work() || health().fails_since != kNever;
  if (!is_timed() || !has_work || life_.wait.since != counters().still_since()) return false;
  if (life_.hang == Hang::CountersStand) return true;
  // They must have been read after the limit was over.
  return time_left() + std::max(last().at - counters().read_at(), Duration{0}) <= Duration{0};
}

bool NodeActivity::queue_is_overdue() const {
  return last().port_open && life_.queue.stands_for(last().at) >= settings_.hang_after;
}

/// A node that stands again at the same kind of work after its restart may only be slow there.
void NodeActivity::note_standstill() {
  life_.hung_while_busy = life_.state != Activity::Idle && life_.state != Activity::Stopped;
  const bool reads_prompt = counters().steps.reads_prompt();
  if (std::exchange(hung_in_prompt_, reads_prompt) != reads_prompt) doublings_ = 0;
}

bool NodeActivity::works() const {
  if (life_.hang != Hang::None) return false;
  if (awaits_reply()) return !settings_.hang_after_is_set || time_left() > Duration{0};
  // The reading of the counters that confirms a hang comes just after the limit.
  const bool has_time = time_left() > (is_timed() ? -UsageMeter::kSampleLag : Duration{0});
  switch (life_.state) {
    case Activity::Progress:
      return true;
    case Activity::Preparing:
      return has_time;
    case Activity::Computing:
    case Activity::Spinning:
      return has_time && (is_timed() || works_without_counters());
    case Activity::None:
    case Activity::Idle:
    case Activity::Stopped:
      break;
  }
  return false;
}

bool NodeActivity::works_without_counters() const {
  if (life_.wait.prepared >= WaitingWork::kCountsAfter) return true;
  const Duration idle = life_.usage.idle_for();
  const Time busy_at = last().at - idle - (UsageMeter::kSampleLag / 2);
  const Time fails_since = health().fails_since;
  if (fails_since == kNever)
    return busy_at > life_.wait.since && is_observer_ && !counters().exist() && sees_server();
  // A health path may fail before the first sign of a compilation can be read.
  if (last().at - fails_since < WaitingWork::kCountsAfter && idle < UsageMeter::kSampleLag / 2)
    return true;
  return health().is_silent && (busy_at > fails_since || !gpu_rests());
}

/// A stopped process is not the engine if the node has made progress without it.
bool NodeActivity::is_stopped() const {
  // Until two readings show that the counters stand, another model's responses pass for progress.
  constexpr Duration kTwoReadings = std::chrono::seconds(12);
  const Time since = life_.usage.stopped_since();
  if (since == kNever) return false;
  if (stands() && counters().has_certain_work() && counters().still_since() - kTwoReadings <= since)
    return true;
  return life_.progress_at - (2 * UsageMeter::kSampleLag) <= since;
}

/// Two readings have shown the same counters, with work.
bool NodeActivity::stands() const {
  return counters().steps.is_fresh(last().at) && counters().still_since() < counters().read_at();
}

/// The counters stand, and have a limit that this host applies.
bool NodeActivity::is_timed() const {
  return stands() && sees_engine() && counters_limit().row != HangLimit::Silence;
}

Duration NodeActivity::rests_for() const {
  const Duration idle = life_.usage.idle_for();
  if (!is_stopped()) return std::min(idle, last().at - life_.remote_data_at);
  return std::max(last().at - life_.usage.stopped_since(), gpu_rests() ? idle : Duration{0});
}

/// Nothing: resting processes would prove nothing.
std::optional<AppliedLimit> NodeActivity::rest_limit() const {
  const std::optional<AppliedLimit> usual = usual_rest_limit();
  if (!usual || !awaits_reply()) return usual;
  if (!settings_.hang_after_is_set) return std::nullopt;
  return AppliedLimit{HangLimit::Silence, settings_.hang_after};
}

/// The same for a node that awaits no reply.
std::optional<AppliedLimit> NodeActivity::usual_rest_limit() const {
  const AppliedLimit idle{HangLimit::Idle, UsageMeter::kIdleFor};
  if (is_stopped()) return idle;
  if (!sees_server() || !last().port_open || !life_.usage.preparation().empty())
    return std::nullopt;
  const Duration computing = row_of(HangLimit::Computing).length;
  // Without a canary or counters, nothing shows that it does not wait for a remote service.
  const bool may_wait =
      (!has_canary() && !counters().exist()) || !sees_engine() || life_.queue.has_jobs(last().at);
  const Duration usual = kStepsOfAHang * last().work.longest_response;
  const Duration steps = may_wait ? usual : counters_limit().length;
  const Duration longer = std::min(std::max(computing, steps), settings_.hang_after);
  if (gpu_rests()) {
    // An operator's canary may wait behind such a job.
    const Duration least = judges_work() ? std::max(idle.length, usual) : idle.length;
    return AppliedLimit{HangLimit::Idle,
                        may_wait ? longer : std::min(least, std::max(longer, idle.length))};
  }
  const bool is_silent = health().fails_since != kNever && health().is_silent;
  if (gpu() != GpuUse::Unknown || !is_silent) return std::nullopt;
  return AppliedLimit{HangLimit::Computing, longer};
}

HangLimit NodeActivity::busy_row() const {
  const GpuUse gpu = life_.usage.gpu();
  if (gpu == GpuUse::Unknown || (gpu == GpuUse::Idle && !life_.usage.cpu_rests()))
    return HangLimit::Computing;
  if (gpu == GpuUse::PartlyBusy && !last().gpu_neighbour) return HangLimit::Computing;
  const bool shared = gpu == GpuUse::Unattributed || (gpu != GpuUse::NoGpu && last().gpu_neighbour);
  return shared ? HangLimit::SharedGpu : HangLimit::Steps;
}

HangClock::Patience NodeActivity::patience() const {
  const int factor = counters().steps.reads_prompt() == hung_in_prompt_ ? 1 << doublings_ : 1;
  const auto [row, length] = counters_limit();
  if (is_timed() && row == HangLimit::Steps) return {.steps = length, .factor = factor};
  if (is_timed()) return {.least = length, .factor = factor};
  if (!counters().exist() || row == HangLimit::Silence) return {.least = settings_.hang_after};
  return {.least = std::max(length, row_of(HangLimit::Computing).length), .factor = factor};
}

/// Of a wait at a busy node.
Duration NodeActivity::time_left() const {
  const Duration capped = settings_.hang_after - (last().at - life_.wait.since);
  if (!life_.usage.preparation().empty()) return capped;
  return std::min(capped, life_.wait.clock.left(busy_row(), patience()));
}

}  // namespace fettle::core
