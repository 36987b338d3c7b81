#include "core/detect/activity/start_activity.h"

#include <algorithm>

#include "core/detect/engine_reading.h"

namespace fettle::core {
namespace {

constexpr Duration kReportedStartMax = std::chrono::hours(48);
constexpr Duration kStartGrain = std::chrono::seconds(10);

/// Each change of a report costs a log entry, so its times are multiples of this.
Duration start_grain_for(Duration length) {
  return length < kHangAfter ? kStartGrain : kHangAfter / 2;
}

/// Returns nullopt unless the start is hung, or will be within an hour. A longer limit comes from
/// the age of an old process, which says nothing of its start.
std::optional<StartStall> start_stall_of(const Assessment& assessment, Time now) {
  if (assessment.deadline > now + std::chrono::hours(1)) return std::nullopt;
  const Duration left = std::max(assessment.deadline - now, Duration{0});
  const Duration grain = start_grain_for(left);
  return StartStall{.limit = assessment.report.limit.value_or(AppliedLimit{}).length,
                    .left = (left + grain - Duration{1}) / grain * grain,
                    .rests = assessment.report.is == Activity::Idle};
}

}  // namespace

Assessment assess_start(const StartFacts& facts, const StartLimits& limits) {
  Assessment found{.state = ProgressState::Preparing, .report = {.is = Activity::Preparing}};
  const auto apply = [&](Duration lasted, Duration limit, Time earliest) {
    const Time deadline = std::max(facts.now - lasted + limit, earliest);
    if (lasted < kIdleStartFor || limit == Duration{0} || deadline >= found.deadline) return;
    found.deadline = deadline;
    found.report.limit = AppliedLimit{HangLimit::IdleStart, limit};
  };
  apply(facts.idle_for, limits.idle, facts.now - facts.age + limits.idle_age);
  const Time idle_ends = found.deadline;
  apply(facts.stalled_for, facts.shares_gpu ? limits.shared_gpu : limits.stall, Time{});

  const Duration quiet_for = std::max(facts.idle_for, facts.stalled_for);
  if (quiet_for >= kIdleStartFor) {
    found.state = found.deadline <= facts.now ? ProgressState::Hung : ProgressState::Stalled;
    found.evidence = Assessment::Evidence::Start;
    found.since = facts.now - quiet_for;
    // Processes come to rest a little later than they stop loading.
    const bool rests = facts.idle_for + kStartGrain >= quiet_for ||
                       (idle_ends != kNever && idle_ends == found.deadline);
    found.report.is = rests ? Activity::Idle : Activity::Spinning;
  }
  found.report.state = found.state;
  return found;
}

StartActivity StartActivity::successor() const {
  StartActivity next;
  next.good_bytes_ = good_bytes_;
  return next;
}

/// Whatever cannot be read counts as work.
void StartActivity::take(const UsageMeter& usage, const ProcessSample& before,
                         const HangSettings& settings) {
  const ProcessSample& sample = usage.last();
  seen_at_ = std::min(seen_at_, sample.at);
  const bool is_unknown = !sample.io || (settings.start && settings.start->waits);
  if (is_unknown || sample.io != before.io || !usage.gpu_rests()) worked_at_ = sample.at;
  const bool may_advance = is_unknown || usage.prepared_at() == sample.at ||
                           (sample.waits_for_disk && before.waits_for_disk);
  stalled_for_ = may_advance ? Duration{0} : stalled_for_ + usage.had_cpu_for();
  const bool has_neighbour = usage.gpu() != GpuUse::NoGpu && sample.gpu_neighbour;
  shares_gpu_ = has_neighbour || (shares_gpu_ && !may_advance);
  if (!has_served_ && sample.at - usage.prepared_at() <= UsageMeter::kSampleLag)
    loaded_ += usage.had_cpu_for();
}

/// A compiler may show nothing for as long as its last sign has earned. But every program takes
/// memory in its first seconds, and about as much as in a good start is no sign of a compiler.
bool StartActivity::has_earned_time(const UsageMeter& usage) const {
  constexpr Duration kStartsUpFor = std::chrono::seconds(10);
  const bool is_usual = usage.prepared_at() - seen_at_ <= kStartsUpFor &&
                        usage.last().anonymous_bytes < good_bytes_ + (good_bytes_ / 4);
  return !usage.preparation().empty() && !is_usual;
}

/// A worker that has served may be left from the start before. Only its rest speaks for a hang.
StartFacts StartActivity::facts(const UsageMeter& usage, bool has_served) const {
  const Time now = usage.last().at;
  const bool may_stall = !has_served && usage.last().may_start && !has_earned_time(usage);
  return {.now = now,
          .age = now - std::min(seen_at_, now),
          .idle_for = std::min(now - worked_at_, usage.idle_for()),
          .stalled_for = may_stall ? stalled_for_ : Duration{0},
          .shares_gpu = shares_gpu_};
}

Assessment StartActivity::assess(const UsageMeter& usage, bool has_served,
                                 const HangSettings& settings) const {
  return assess_start(facts(usage, has_served), settings.start.value_or(StartLimits{}));
}

void StartActivity::describe(const UsageMeter& usage, bool has_served, const HangSettings& settings,
                             Sample& sample) {
  const Time now = usage.last().at;
  StartReport& start = sample.host.start;
  if (has_served && !has_served_) good_bytes_ = usage.last().anonymous_bytes;
  start.served = has_served_ = has_served;
  if (has_served && !took_) took_ = reading_in<Duration>(sample.readings, "age");
  const Duration shown = start.took > Duration{0} ? start.took : Duration::max();  // by its log
  start.took = has_served ? std::min(took_.value_or(kReportedStartMax), shown) : Duration{0};
  start.loaded = has_served ? loaded_ : Duration{0};
  const Time prepared_at = usage.prepared_at();
  start.advances = !has_served && usage.last().may_start && prepared_at != Time{} &&
                   now - prepared_at < kIdleStartFor;
  start.stall = start_stall_of(assess(usage, has_served, settings), now);
  if (settings.start) return;

  // A cluster below kGateAssessment judges the facts itself (replay/start_hangs.h).
  const StartFacts known = facts(usage, has_served);
  const Duration spun = std::min(known.stalled_for, kReportedStartMax);
  start.idle = known.idle_for >= kIdleStartFor;
  if (spun >= kIdleStartFor) start.spun = spun / start_grain_for(spun) * start_grain_for(spun);
}

}  // namespace fettle::core
