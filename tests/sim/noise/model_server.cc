// Happy path: asked → waits → a slot is free → the answer begins → it ends. Failures: full; its
// client hangs up; it answers with an error.
#include "tests/sim/noise/model_server.h"

#include <algorithm>

#include "core/detect/signals.h"

namespace fettle::sim::noise {
namespace {

constexpr Instant kStep = milliseconds(50);

}  // namespace

bool ModelServer::ask(Asker& asker, std::uint64_t ticket, const Work& work) {
  if (waiting_.size() >= kind_.waiting_max) return false;
  waiting_.push_back({++number_, &asker, ticket, work.size});
  begin_next();
  return true;
}

/// An engine that works step by step stops then; another one ends what it has begun for nobody.
void ModelServer::give_up(const Asker& asker, std::uint64_t ticket) {
  const auto is_it = [&](const Job& job) { return job.asker == &asker && job.ticket == ticket; };
  if (std::erase_if(waiting_, is_it) > 0) return;
  const auto job = std::ranges::find_if(running_, is_it);
  if (job == running_.end()) return;
  job->asker = nullptr;
  if (kind_.steps) end(job->number, false);
}

/// A batch that is full writes each of its answers half as fast as one alone.
Instant ModelServer::takes(const Job& job) {
  const double crowd =
      kind_.slots == 1 ? 1 : 0.5 + 0.5 * double(running_.size()) / double(kind_.slots);
  return draw(recorded_alone().whole, kind_.stretch * flaws_.slower * job.size * crowd, rng_);
}

void ModelServer::begin_next() {
  while (!waiting_.empty() && running_.size() < kind_.slots) {
    count_steps();
    const Job job = waiting_.front();
    waiting_.pop_front();
    running_.push_back(job);
    const bool ok = chance_of(rng_) >= flaws_.errors;
    const Instant lasts = ok ? takes(job) : milliseconds(1);
    clock_.after(lasts, [this, number = job.number << 1U | (ok ? 1U : 0U)] {
      end(number >> 1U, (number & 1U) != 0);
    });
    if (ok && kind_.steps) job.asker->answer_begins(job.ticket);
  }
}

void ModelServer::end(std::uint64_t number, bool ok) {
  const auto found = std::ranges::find(running_, number, &Job::number);
  if (found == running_.end()) return;
  count_steps();
  const Job job = *found;
  running_.erase(found);
  ++ended_;
  if (job.asker != nullptr) job.asker->answer_ends(job.ticket, ok);
  begin_next();
}

void ModelServer::count_steps() {
  if (!running_.empty()) stepped_ += clock_.now() - counted_at_;
  counted_at_ = clock_.now();
}

Instant ModelServer::beside_takes(const Spread Recorded::* what) {
  const double at_once = double(requests()) / double(kind_.slots);
  return draw(recorded_at(at_once, rng_).*what, kind_.beside * flaws_.slower, rng_);
}

core::Values ModelServer::counters() const {
  const Instant worked = stepped_ + (running_.empty() ? Instant{0} : clock_.now() - counted_at_);
  const double filled = double(running_.size()) / double(kind_.slots);
  return {{core::kHeartbeat, double(kind_.steps ? worked / kStep : std::int64_t(ended_))},
          {core::kRunning, double(running_.size())},
          {core::kWaiting, double(waiting_.size())},
          {core::kMemory, kind_.steps ? 0.9 * filled : 0.5 * filled}};
}

}  // namespace fettle::sim::noise
