#include "gateway/rules/estimate.h"

#include <algorithm>

namespace fettle::gateway {
namespace {

// Until the first measurements, in seconds: for a byte of a prompt, a request and a model's load.
constexpr double kReadingGuess = 1.0 / 20'000;
constexpr double kServingGuess = 10;
constexpr double kLoadingGuess = 15;
constexpr double kGuessWeight = 0.2;  // in samples
constexpr double kGuessBytes = 2'000;
constexpr std::size_t kBatchGuess = 8;  // requests, at an engine that memory limits

/// Speeds that differ by less are taken for equal, since load and chance do as much.
constexpr double kAlikeWithin = 1.4;
/// A server's own speed outweighs that of its pool after so many seconds of reading.
constexpr double kOwnReadingAfter = 3;
/// A request in a slot delays a new one by this share of what one in the queue does.
constexpr double kNeighbourShare = 0.2;
/// A smaller gain is within the error of the estimate, and moves no conversation.
constexpr double kMoveMargin = 1;

double unless_alike(double ratio) {
  return ratio < kAlikeWithin && ratio > 1 / kAlikeWithin ? 1 : ratio;
}

}  // namespace

Estimate::Estimate(const Servers& pool, const Demand& demand, Time now)
    : demand_(demand), now_(now) {
  Average reading, recent, serving, loading;
  double guess = kReadingGuess;
  for (const auto& server : pool) {
    guess = std::min(guess, server->work.reading_max);
    reading += server->work.reading;
    if (server->work.has_read_lately(now)) recent += server->work.reading;
    serving += server->work.serving;
    loading += server->work.loading;
    slots_ = std::max({slots_, server->slots(), server->judged().batches ? kBatchGuess : 1});
    if (!server->is_usable()) continue;
    if (demand.reading.is_home(*server) && !server->is_stalled()) home_ = server.get();
    if (const auto pace = server->work.pace(demand.kind, now)) {
      best_pace_ = std::min(*pace, best_pace_.value_or(*pace));
    }
    if (!server->must_load(demand.model)) queued_ += server->work.queueing.sum;
    has_queue_ = has_queue_ || server->judged().has_queue;
    evicts_ = evicts_ || server->work.evictions(now) > 0;
    weight_ = std::max(weight_, server->share());
  }
  reading_ = recent.with(reading.with(guess, kGuessBytes), kGuessBytes);
  serving_ = serving.with(kServingGuess, kGuessWeight);
  loading_ = loading.with(kLoadingGuess, kGuessWeight);
}

/// It may have more slots than it has shown, unless requests have had to wait there.
double Estimate::slots_of(const Server& server) const {
  const bool is_silent = server.is_silent(now_);
  return static_cast<double>(is_silent || server.has_shown_all_slots() ? server.slots() : slots_);
}

double Estimate::reading_of(const Server& server) const {
  if (!server.work.has_read_lately(now_)) return reading_;
  const double own = server.work.reading.with(reading_, kOwnReadingAfter / reading_);
  return reading_ * unless_alike(own / reading_);
}

/// At least 1.
double Estimate::slowness_of(const Server& server) const {
  const auto pace = server.work.pace(demand_.kind, now_);
  return pace && best_pace_ ? unless_alike(*pace / *best_pace_) : 1;
}

Workload::Plan Estimate::plan_at(const Server& server) const {
  const auto bytes = static_cast<double>(demand_.reading.at(server));
  const double slots = slots_of(server);
  const double ahead = std::max(static_cast<double>(server.running.size()) + 1 - slots, 0.0);
  const bool may_queue = !server.judged().batches || has_queue_;
  return {.kind = demand_.kind,
          .bytes = bytes,
          .reads_for = bytes * reading_of(server),
          .cache_saves = saved_at(server),
          .rounds = may_queue ? ahead / slots : 0,
          .loads = server.must_load(demand_.model),
          .streams = demand_.streams,
          .is_prompt = demand_.is_prompt};
}

double Estimate::load_at(const Server& server) const {
  // The other model leaves when its requests have ended, and has to be loaded again.
  if (server.holds_a_model()) return (2 * loading_) + (server.running.empty() ? 0 : serving_);
  // One load ends the queues of many requests, none of which would wait that long alone.
  return loading_ / (1 + queued_);
}

double Estimate::wait_at(const Server& server, const Workload::Plan& plan) const {
  const double slowness = slowness_of(server);
  const double serving = serving_ * slowness;
  // A queue that its counters show may be seconds old, so it only breaks a tie.
  const double running =
      static_cast<double>(server.running.size()) + (server.is_full(now_) ? 0.5 : 0);
  const double neighbours =
      kNeighbourShare * (((running + 1) * slowness) - 1) * serving_ / static_cast<double>(slots_);
  const double late = std::min(server.work.overdue(now_), serving);
  return neighbours + std::max(plan.rounds * serving, late) + server.work.backlog(now_) +
         (plan.loads ? load_at(server) : 0);
}

/// What the choice costs beyond this request's own wait. While a prompt is read anew, the requests
/// there pause, and so does the next to come. The turn is written at the speed of the new server.
double Estimate::move_to(const Server& server, const Workload::Plan& plan) const {
  if (home_ == &server) return 0;
  const double slowness = slowness_of(server);
  // Where slots or caches limit the others, a slow server's are needed too.
  const double turn = server.judged().batches && !evicts_ ? serving_ : 0;
  if (home_ == nullptr) return demand_.reading.has_reply ? turn * (1 - (1 / slowness)) : 0;
  const double again =
      static_cast<double>(demand_.reading.elsewhere - demand_.reading.at_home) * reading_of(server);
  const double pauses = kMoveMargin + (again * (static_cast<double>(server.running.size()) + 1));
  const double at_home = slowness_of(*home_);
  const double gain = turn * (at_home - slowness) / std::max(at_home, slowness);
  return pauses - std::min(gain, plan.rounds > 0 ? 0 : again + pauses);
}

/// Where the cache is too small, each conversation makes one more prompt to be read anew.
double Estimate::eviction_at(const Server& server) const {
  if (!demand_.reading.has_reply) return 0;
  const double again = static_cast<double>(demand_.reading.elsewhere) * reading_;
  return server.work.evictions(now_) * again * (static_cast<double>(server.running.size()) + 1);
}

double Estimate::saved_at(const Server& server) const {
  return static_cast<double>(demand_.reading.elsewhere - demand_.reading.at(server)) * reading_;
}

double Estimate::at(const Server& server) const {
  const Workload::Plan plan = plan_at(server);
  const double share = static_cast<double>(std::max(server.share(), 1U)) / weight_;
  return (wait_at(server, plan) / share) + plan.reads_for + move_to(server, plan) +
         eviction_at(server);
}

}  // namespace fettle::gateway
