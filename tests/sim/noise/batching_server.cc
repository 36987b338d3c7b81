#include "tests/sim/noise/batching_server.h"

#include <algorithm>

#include "core/detect/signals.h"
#include "tests/sim/noise/demand.h"
#include "tests/sim/noise/recorded.h"

namespace fettle::sim::noise {
namespace {

/// Its web server is a process of its own, so the load does not slow it: some milliseconds.
constexpr double kWebStretch = 0.1;
constexpr double kSecondsPerToken = 0.0002;  // what each token that it writes adds to a step
constexpr double kSlowFactor = 15;

std::uint64_t tokens_of(const Work& work) {
  return std::uint64_t{work.prompt_tokens} + work.output_tokens;
}

}  // namespace

bool BatchingServer::ask(Asker& asker, std::uint64_t ticket, const Work& work) {
  if (chance_of(rng_) < flaws_.errors || fault() == Fault::Errors) {
    clock_.after(milliseconds(1), [&asker, ticket] { asker.answer_ends(ticket, false); });
    return true;
  }
  waiting_.push_back({.asker = &asker, .ticket = ticket, .work = work});
  asker.answer_begins(ticket);
  if (!stepping_) begin_step();
  return true;
}

void BatchingServer::give_up(const Asker& asker, std::uint64_t ticket) {
  const auto is_it = [&](const Job& job) { return job.asker == &asker && job.ticket == ticket; };
  std::erase_if(waiting_, is_it);
  std::erase_if(running_, is_it);
}

/// Lets the first waiting request run, if it has a slot and all its tokens fit into the cache.
bool BatchingServer::admit(std::uint64_t reserved) {
  if (waiting_.empty() || running_.size() >= machine_.slots) return false;
  const bool fits = reserved + tokens_of(waiting_.front().work) <= machine_.kv_tokens;
  if (!fits && !running_.empty()) return false;
  running_.push_back(waiting_.front());
  waiting_.pop_front();
  return true;
}

void BatchingServer::begin_step() {
  std::uint32_t budget = machine_.chunk;
  std::uint64_t reserved = 0;
  std::size_t writing = 0;
  for (std::size_t i = 0; i < running_.size() || (budget > 0 && admit(reserved)); ++i) {
    Job& job = running_[i];
    const std::uint32_t reads = std::min(budget, job.work.prompt_tokens - job.read);
    budget -= reads;
    job.read += reads;
    reserved += tokens_of(job.work);
    if (job.read == job.work.prompt_tokens) ++writing;
  }
  stepping_ = !running_.empty();
  if (!stepping_) return;
  const double lasts = machine_.step_s + kSecondsPerToken * double(writing) +
                       (machine_.chunk - budget) / machine_.prefill;
  clock_.after(seconds(lasts * flaws_.slower * (fault() == Fault::Slow ? kSlowFactor : 1)),
               [this] { end_step(); });
}

/// The step that reads the end of a prompt also writes its first token.
void BatchingServer::end_step() {
  if (fault() == Fault::Hang || fault() == Fault::KeepAlive) return;
  Metrics after{.heartbeat = metrics_.heartbeat, .waiting = waiting_.size()};
  std::vector<Job> ended;
  const auto is_over = [](const Job& job) { return job.written >= job.work.output_tokens; };
  for (Job& job : running_) {
    if (job.read == job.work.prompt_tokens) {
      after.heartbeat = metrics_.heartbeat + 1;
      ++job.written;
      job.asker->answer_grows(job.ticket);
    }
    if (is_over(job)) {
      ended.push_back(job);
    } else {
      after.kv_tokens += job.read + job.written;
    }
  }
  if (!ended.empty()) std::erase_if(running_, is_over);
  after.running = running_.size();
  metrics_ = after;
  for (const Job& job : ended) job.asker->answer_ends(job.ticket, true);
  begin_step();
}

Instant BatchingServer::health_takes() { return draw(recorded_alone().health, kWebStretch, rng_); }

Instant BatchingServer::metrics_take() { return draw(recorded_alone().metrics, kWebStretch, rng_); }

core::Values BatchingServer::counters() const {
  const double filled = double(metrics_.kv_tokens) / double(machine_.kv_tokens);
  return {{core::kHeartbeat, double(metrics_.heartbeat)},
          {core::kRunning, double(metrics_.running)},
          {core::kWaiting, double(metrics_.waiting)},
          {core::kMemory, std::min(filled, 1.0)}};
}

}  // namespace fettle::sim::noise
