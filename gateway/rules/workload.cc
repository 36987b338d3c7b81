#include "gateway/rules/workload.h"

#include <algorithm>
#include <vector>

#include "gateway/rules/bounds.h"

namespace fettle::gateway {
namespace {

/// A response that is no stream does not show when its prompt is read, so nothing would correct a
/// wrong estimate. It counts for at most this long, and less if only far smaller prompts were
/// timed.
constexpr double kGuessedReadingMax = 5;
constexpr double kUnseenReadingMax = 15;
/// The first token of a shorter prompt shows little but the engine's fixed delay.
constexpr double kSampleBytesMin = 256;
/// A stream's pace is that of its first second and 16 events. Its last events may repeat its text.
constexpr std::uint32_t kPaceEvents = 16;
constexpr std::size_t kPacesMin = 2;
constexpr std::size_t kPacesMax = 24;

Duration duration_of(double seconds) {
  return std::chrono::duration_cast<Duration>(std::chrono::duration<double>(seconds));
}

}  // namespace

void Average::add(double amount, double its_weight) {
  constexpr double kKept = 0.95;
  sum = (sum * kKept) + amount;
  weight = (weight * kKept) + its_weight;
}

double Workload::backlog(Time now) const { return std::max(seconds_of(reads_until_ - now), 0.0); }

void Workload::set_backlog(double backlog, Time now) {
  reads_until_ = now + duration_of(std::clamp(backlog, 0.0, seconds_of(kRequestWithin)));
}

double Workload::overdue(Time now) const {
  return due_.empty() ? 0 : std::max(seconds_of(now - due_.begin()->second), 0.0);
}

Workload::Job Workload::begin(const Plan& plan, Time now) {
  Job job{.plan = plan, .id = ++jobs_begun_, .began = now, .ahead = backlog(now)};
  job.prefill = plan.reads_for;
  const bool is_guess = reading.weight < plan.bytes / 4;
  if (!plan.streams) {
    job.plan.reads_for =
        std::min(plan.reads_for, is_guess ? kGuessedReadingMax : kUnseenReadingMax);
  }
  job.sent_upto = sent_ += job.plan.reads_for;
  set_backlog(job.ahead + job.plan.reads_for, now);
  if (plan.is_prompt && !plan.loads) due_.emplace(job.id, reads_until_);
  return job;
}

/// Engines read prompts in order, so only those of later jobs are left.
void Workload::note_first_token(Job& job, Time now) {
  const Plan& plan = job.plan;
  job.first_token = now;
  const double later = sent_ - job.sent_upto;
  set_backlog(due_.contains(job.id) ? later : std::min(later, backlog(now)), now);
  due_.erase(due_.begin(), due_.upper_bound(job.id));
  const double took = seconds_of(now - job.began);
  if (plan.bytes >= kSampleBytesMin && took > 0)
    reading_max = std::min(reading_max, took / plan.bytes);
  if (!plan.streams || plan.rounds > 0) return;
  if (plan.loads) return loading.add(std::max(took - plan.reads_for, took / 2));
  if (plan.cache_saves > std::max({job.ahead, plan.reads_for, 1.0})) {
    const bool was_evicted = took > job.ahead + plan.reads_for + (plan.cache_saves / 2);
    evictions_.add(was_evicted ? 1 : 0);
    if (was_evicted) {
      evicted_at_ = now;
      return;
    }
  }
  if (plan.bytes < kSampleBytesMin || job.ahead > plan.reads_for) return;
  reading.add(took * plan.reads_for / (plan.reads_for + job.ahead), plan.bytes);
  read_at_ = now;
}

void Workload::progressed(Job& job, std::size_t bytes, Time now) {
  if (!job.first_token) return note_first_token(job, now);
  if (job.pace_is_noted || !job.plan.streams) return;
  job.event_bytes += static_cast<double>(bytes);
  if (++job.events < kPaceEvents || now - *job.first_token < std::chrono::seconds(1)) return;
  job.pace_is_noted = true;
  if (!paces_.empty() && now - paces_.back().at >= kSpeedKnownFor) paces_.clear();
  if (paces_.size() == kPacesMax) paces_.pop_front();
  paces_.push_back({job.plan.kind, seconds_of(now - *job.first_token) / job.event_bytes, now});
}

void Workload::end(const Job& job, bool is_whole, Time now) {
  due_.erase(job.id);
  if (!job.first_token) return set_backlog(backlog(now) - job.plan.reads_for, now);
  if (!is_whole || job.plan.loads) return;
  queueing.add(job.plan.rounds);
  const double took = seconds_of(now - job.began);
  const double wrote = seconds_of(now - *job.first_token);
  serving.add(job.plan.is_prompt ? std::min(took, wrote + job.plan.reads_for)
                                 : std::max(wrote, took / (1 + job.plan.rounds)));
}

/// One of the better samples, since each prompt that an engine reads pauses its streams.
std::optional<double> Workload::pace(std::uint64_t kind, Time now) const {
  if (paces_.empty() || now - paces_.back().at >= kSpeedKnownFor) return std::nullopt;
  std::vector<double> samples;
  for (const Pace& one : paces_) {
    if (one.kind == kind) samples.push_back(one.per_byte);
  }
  if (samples.size() < kPacesMin) return std::nullopt;
  const auto quartile = samples.begin() + (std::ssize(samples) / 4);
  std::ranges::nth_element(samples, quartile);
  return *quartile;
}

double Workload::evictions(Time now) const {
  return now - evicted_at_ < kSpeedKnownFor ? evictions_.with(0, 1) : 0;
}

bool Workload::has_read_lately(Time now) const { return now - read_at_ < kSpeedKnownFor; }

}  // namespace fettle::gateway
