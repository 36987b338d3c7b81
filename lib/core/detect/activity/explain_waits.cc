#include "core/detect/activity/explain_waits.h"

#include <algorithm>
#include <optional>
#include <ranges>

#include "core/detect/activity/process_signs.h"
#include "core/detect/activity/waiting_parts.h"

namespace fettle::core {
namespace explaining {
namespace {

using Request = OpenRequests::Request;
using DeadPart = WaitFindings::DeadPart;

/// By this time a list or a report has shown whom the node served in a second.
constexpr Duration kSettlesWithin = std::chrono::seconds(10);
/// The gateway sends a dropped request again first, which may spare the restart.
constexpr Duration kDeadAfter = kDroppedAfter + std::chrono::seconds(5);
constexpr std::size_t kDroppedMax = 64;

/// The sum of the seconds in which the node served nobody.
struct FreeTime {
  Duration length{0}, seen{0}, runnable{0};
  Duration cpu{0}, front_cpu{0}, idle_cpu{0};
  int signs = 0;

  void add(const UsageSecond& second) {
    const Duration more = second.until - second.from;
    length += more;
    // An overloaded node rests too, once its clients have left.
    if (second.seen == UsageSecond::Seen::Wholly && second.is_awaited) seen += more;
    if (second.runnable) runnable += more;
    cpu += second.cpu;
    front_cpu += second.front_cpu;
    idle_cpu += second.idle_cpu;
    if (second.loads || second.gpu_works) ++signs;
  }
  /// A log that is flushed, or a page that was evicted, is a single sign.
  [[nodiscard]] bool shows_work(int tolerance) const {
    constexpr int kSignsOfWork = 3;
    const Duration for_front = length / (UsageMeter::kIdleFor / UsageMeter::kFrontCpu);
    const Duration allowed = tolerance * idle_cpu;
    return cpu > allowed || front_cpu > std::max(for_front, allowed) || signs >= kSignsOfWork ||
           2 * runnable > length;
  }
};

bool is_busy(const UsageSecond& second) {
  return second.gpu_works || second.cpu > 5 * second.idle_cpu;
}

/// A response or a canary of this host explains what the processes did in that second.
bool has_served_in(const WorkRecord& record, const UsageSecond& second) {
  // Threads spin for a moment after a response, and NVML shows a load for some seconds longer.
  constexpr Duration kCpuLag = std::chrono::milliseconds(500), kGpuLag = std::chrono::seconds(5);
  const Duration lag = second.gpu_works ? kGpuLag : kCpuLag;
  return record.balancer.open.served_in({second.from - lag, second.until});
}

/// Since when the processes have done nothing but serve others. Returns kNever if they work, and
/// nullopt if they are not wholly visible or have seldom been free. They may use `tolerance`
/// times the CPU of idle processes.
std::optional<Time> find_rest(const WorkRecord& record, int tolerance, Time now) {
  if (!record.processes.are_running || now - record.activity.read_at > kSettlesWithin)
    return std::nullopt;
  // The times of other hosts' canaries and users are not known, so short bursts may be theirs.
  const bool has_other_users = record.settings.has_other_observers || record.elsewhere.exist();
  FreeTime free;
  Duration bursts{0};
  std::optional<Time> since;
  for (const UsageSecond& second : record.processes.life.log.seconds() | std::views::reverse) {
    if (second.seen == UsageSecond::Seen::Partly) return since;
    if (now - second.until < kSettlesWithin) continue;
    if (!has_served_in(record, second)) {
      if (has_other_users && is_busy(second)) {
        bursts += second.until - second.from;
      } else {
        free.add(second);
      }
    }
    if (free.length + bursts < UsageMeter::kIdleFor) continue;
    if (free.shows_work(tolerance) || bursts > free.length) return since.value_or(kNever);
    if (free.seen >= UsageMeter::kIdleFor) since = second.from;
  }
  return since;
}

/// What the node shows, for all of its waits.
struct Signs {
  std::optional<Time> rests_since;  // of find_rest()
  bool works_clearly = false;       // by more than frequent probes can cost
  bool has_gauges = false;
  bool is_empty = false;  // they have lately shown no request
  std::optional<Time> called_at;
};

Signs signs_of(const WorkRecord& record, Time now) {
  constexpr Duration kEmptyLastsFor = std::chrono::seconds(30);
  constexpr int kClearWork = 5;
  const CounterRecord& counters = record.counters;
  const bool has_gauges =
      counters.newest().running.has_value() && now - counters.read_at() < RequestLedger::kSpread;
  const ProcessSample& processes = ProcessSigns(record).last();
  return {.rests_since = find_rest(record, 1, now),
          .works_clearly = find_rest(record, kClearWork, now) == kNever,
          .has_gauges = has_gauges,
          .is_empty = has_gauges && now - counters.empty_at() < kEmptyLastsFor,
          .called_at = std::max(processes.called_at, processes.asked_at)};
}

struct Wait {
  Time since;
  bool is_overtaken = false;
  /// Empty counters show that nothing works on it. They do not if a load or a picture comes first.
  bool shows_in_counters = false;
};

struct Explanation {
  enum class Reason : std::uint8_t { Node, Queue, Work, Unknown, None };
  Reason reason = Reason::None;
  Time none_since = kNever;  // nothing has explained the wait since then
};

Explanation explain(const WorkRecord& record, const Signs& signs, const Wait& wait) {
  using enum Explanation::Reason;
  const Assessment::State state = record.assessment.state;
  if (state == Assessment::State::Preparing || state == Assessment::State::Asleep ||
      state == Assessment::State::Hung)
    return {Node};
  if (!wait.is_overtaken) return {Queue};
  if ((signs.has_gauges && !signs.is_empty) || signs.works_clearly ||
      signs.called_at >= wait.since - ProcessSigns::kWaitShowsWithin)
    return {Work};
  if (signs.is_empty && wait.shows_in_counters) return {None, wait.since};
  if (!signs.rests_since) return {Unknown};
  if (signs.rests_since == kNever) return {Work};
  return {None, std::max(wait.since, *signs.rests_since)};
}

/// Beyond the usual wait. A loaded model may be writing a long response that is no stream.
Duration patience_with(const Request& request, Duration hang_after) {
  constexpr Duration kPerByte = std::chrono::milliseconds(2);  // about 125 tokens a second
  if (request.residence == Residence::Unloaded) return RequestLedger::kSpread;
  if (request.due != TokensDue::FromStart) return hang_after;
  return RequestLedger::kSpread + (kPerByte * static_cast<std::int64_t>(request.request_bytes));
}

void add_request(const WorkRecord& record, const Signs& signs, const Request& request, Time now,
                 WaitFindings& found) {
  const BalancerRecord& here = record.balancer;
  const Explanation why =
      explain(record, signs,
              {.since = request.silent_since,
               .is_overtaken = is_overtaken(here.open, request.began, now),
               .shows_in_counters = !request.prepares && request.residence == Residence::Alone});
  if (why.reason <= Explanation::Reason::Queue) return;
  const bool is_dropped = why.none_since <= now - kDroppedAfter - time_for_long_jobs(record);
  if (is_dropped && found.dropped.size() < kDroppedMax) found.dropped.push_back(request.id);
  const Duration overdue = now - request.silent_since - here.served.usual_wait(now);
  if (!is_dropped && overdue < patience_with(request, here.hang_after)) return;
  ++found.overdue;
  const auto streak = here.open.streaks().find(request.part);
  if (streak != here.open.streaks().end() && streak->second.waiting > 0 &&
      now - streak->second.since >= RequestLedger::kSpread)
    found.starving.insert(*streak);
}

/// A request of a working part runs, or the processes have just begun to work.
bool has_other_work(const WorkRecord& record, const WaitingParts& parts, Time now) {
  constexpr int kSeconds = 3;
  const auto is_other = [&](const Request& request) {
    return now - request.began >= std::chrono::seconds(kSeconds) &&
           !parts.suspected.contains(request.part);
  };
  const auto newest =
      record.processes.life.log.seconds() | std::views::reverse | std::views::take(kSeconds);
  const auto is_unknown_work = [&](const UsageSecond& second) {
    return is_busy(second) && !has_served_in(record, second);
  };
  return std::ranges::any_of(record.balancer.open.requests(), is_other) ||
         std::ranges::all_of(newest, is_unknown_work);
}

DeadPart find_dead_part(const WorkRecord& record, const Signs& signs, const WaitingParts& parts,
                        Time now) {
  const Time since = parts.since;
  if (since == kNever || !signs.rests_since) return DeadPart::None;
  const Time none_since = explain(record, signs, {.since = since, .is_overtaken = true}).none_since;
  if (none_since == kNever) return DeadPart::None;
  const bool is_due = now - none_since >= kDeadAfter && !has_other_work(record, parts, now);
  return is_due ? DeadPart::Confirmed : DeadPart::Suspected;
}

}  // namespace
}  // namespace explaining

WaitFindings explain_waits(const WorkRecord& record, Time now) {
  using namespace explaining;
  const OpenRequests& open = record.balancer.open;
  const WaitingParts parts = find_waiting_parts(record, now);
  WaitFindings found;
  auto silent = open.requests() | std::views::filter([&](const Request& request) {
                  return open.is_listed(now) && !request.has_begun &&
                         now - request.silent_since >= RequestLedger::kSpread;
                });
  if (parts.suspected.empty() && silent.empty()) return found;
  const Signs signs = signs_of(record, now);
  for (const Request& request : silent) add_request(record, signs, request, now, found);
  found.dead_part = find_dead_part(record, signs, parts, now);
  return found;
}

}  // namespace fettle::core
