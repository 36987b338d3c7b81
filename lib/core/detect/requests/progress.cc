#include "core/detect/requests/progress.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "core/detect/engine_reading.h"

namespace fettle::core {

void Progress::counted(const ServerLook& look, bool counts_running, Time at) {
  const auto broken = [](const ServerCounts& c) {
    return c.not_connected + c.not_answered + c.repeated + c.moved + c.broken_off;
  };
  const ServerCounts before = std::exchange(counts_, look.counts).value_or(look.counts);
  if (look.check_fails || broken(look.counts) > broken(before)) broke_at_ = at;
  unlisted_responses_ +=
      std::int64_t(std::max(look.counts.answers, before.answers) - before.answers);
  counts_running_ = counts_running;
  if (counts_running) running_ = look.running;
  const Time last = std::exchange(counted_, at);
  if (last == Time{} || at - last <= kPollGapMax) return;
  paused_from_ = last + kPollGapMax;
  paused_until_ = at;
}

Duration Progress::watched(Duration length, Time now) const {
  return length - std::max(paused_until_ - std::max(paused_from_, now - length), Duration{0});
}

std::vector<Timing> Progress::listed(std::span<const RequestLook* const> list, bool logged,
                                     Time at) {
  std::unordered_map<std::uint64_t, Running> next(list.size());
  waiting_ = {};
  waited_ = {};
  double streams = 0, written = 0;
  bool tokens = false;
  oldest_began_ = at;
  for (const RequestLook* one : list) {
    auto known = list_.extract(one->id);
    const bool is_new = known.empty();
    const Time began = at - one->age;
    const Running first{.began = began, .request_bytes = one->request_bytes, .waits_since = began};
    Running& request = is_new ? next.try_emplace(one->id, first).first->second
                              : next.insert(std::move(known)).position->second;
    oldest_began_ = std::min(oldest_began_, request.began);
    const bool writes = request.phase == NextToken && !one->client_paced;
    if (writes) written += double(std::max(one->answered, request.bytes) - request.bytes);
    if (writes) ++streams;
    const bool exact = one->request_bytes.has_value();
    const bool grew = exact ? follow_tokens(request, *one, at) : follow(request, one->answered, at);
    tokens = (grew && writes) || tokens;
    if ((is_new && !exact) || one->client_paced || request.excused) continue;
    ++waiting_.at(request.phase);
    Duration& longest = waited_.at(request.phase);
    if (exact) longest = std::max(longest, at - request.waits_since);
  }
  std::vector<Timing> timings;
  streams_waited_ = streams > 0 ? streams_waited_ + (at - listed_) : Duration{0};
  if (tokens) {
    timings.push_back({{Work::Streams}, at - streams_waited_, streams_waited_, written / streams});
    streams_waited_ = {};
  }
  // Without a log, a response that no list showed has completed. It may be one to a GET, so it is
  // service only if a listed request is gone with it.
  const bool completed = !logged && unlisted_responses_ > 0;
  for (const auto& [id, gone] : std::exchange(list_, std::move(next))) {
    if (!completed || gone.phase != Response) continue;
    served(Response, gone.began, at);
    timings.push_back({.began = gone.began, .took = at - gone.began});
  }
  if (completed) progressed(Response, counted_response_at_ = at);
  unlisted_responses_ = std::clamp<std::int64_t>(unlisted_responses_, -std::ssize(list_), 0);
  listed_ = at;
  find_longest_prompt();
  return timings;
}

void Progress::find_longest_prompt() {
  // An engine may read prompts together that come so soon after each other.
  constexpr Duration kTogether = std::chrono::milliseconds(500);
  const Time silent_since = std::max(at(Response), listed_ - std::ranges::max(waited_));
  // Streams that went on for so long after a prompt came show that the engine reads it in chunks,
  // with their tokens in between. Then it explains only one chunk of their silence.
  constexpr Duration kInterleavedFor = std::chrono::milliseconds(1500);
  prompt_explains_ = 0;
  for (const auto& [id, request] : list_) {
    const bool was_there =
        request.waits_since <= silent_since + kTogether || FETTLE_MUTANT(judge_late_prompt_excuses);
    if (request.phase != Response || !was_there) continue;
    const double seconds = prompts_.explains(request.request_bytes.value_or(0));
    const bool chunked = streams_stand() && at(NextToken) > request.waits_since + kInterleavedFor;
    prompt_explains_ =
        std::max(prompt_explains_, chunked ? std::min(seconds, seconds_for_chunk()) : seconds);
  }
}

bool Progress::streams_stand() const { return waiting(NextToken) > 0 || unanswered_.overtaken_at; }

/// Engines read up to about 8,000 tokens in one step.
double Progress::seconds_for_chunk() const {
  constexpr double kLeast = 3;
  constexpr std::uint64_t kChunkBytes = 32'000;
  return std::max(kLeast, prompts_.explains(PromptTime::kOrdinaryBytes + kChunkBytes));
}

/// An engine that reports its memory takes more of it with each chunk.
bool Progress::reads_no_prompt() const {
  return streams_stand() && engine_ && engine_->memory &&
         seconds_in(engine_->read - std::max(engine_->since, at(Response))) >= seconds_for_chunk();
}

/// As follow(), where only the bytes of tokens are counted.
bool Progress::follow_tokens(Running& request, const RequestLook& seen, Time at) {
  request.request_bytes = seen.request_bytes;  // it grows while the client sends
  const bool grew = seen.answered > std::exchange(request.bytes, seen.answered);
  if (grew || seen.client_paced) request.waits_since = at;
  if (!grew) return false;
  const bool first = std::exchange(request.phase, NextToken) != NextToken;
  if (first && seen.first_token > Duration{0}) {
    prompts_.first_token(seen.request_bytes.value_or(0), request.began,
                         request.began + seen.first_token);
  }
  served(first ? FirstToken : NextToken, request.began, at);
  request.excused = false;
  return true;
}

/// True: the response has grown by more than a header or keep-alive comments.
bool Progress::follow(Running& request, std::uint64_t bytes, Time at) {
  if (bytes == 0) return false;
  const double seconds = seconds_in(at - request.marked);
  const double least = FETTLE_MUTANT(judge_comments_are_progress)
                           ? 1
                           : kTokenBytesPerSecond * std::max(1.0, seconds);
  const bool header = request.phase == Response;
  const bool grew = !header && double(bytes) >= double(request.marked_bytes) + least;
  request.bytes = bytes;
  if (header || grew || seconds >= 1) {
    request.marked_bytes = bytes;
    request.marked = at;
  }
  if (header) {
    request.phase = FirstToken;
    --unlisted_responses_;
  } else if (grew) {
    served(std::exchange(request.phase, NextToken), request.began, at);
    request.excused = false;
  }
  return grew;
}

void Progress::ended(const EndedRequest& request, Time at) {
  if (!request.speaks) return;
  if (request.ending == Ending::Whole) {
    const Time began = at - request.took;
    served(request.streamed ? NextToken : Response, began, at);
    if (request.streamed && request.request_bytes && request.first_token > Duration{0})
      prompts_.first_token(*request.request_bytes, began, began + request.first_token);
  } else if (request.ending == Ending::Left && !FETTLE_MUTANT(judge_abandoned_is_no_work)) {
    ++unanswered_.abandoned;
    unanswered_.longest = std::max(unanswered_.longest, request.took);
    if (request.overtaken) unanswered_.overtaken_at = at;
  }
}

/// Neither a canary nor the engine's counters show that tokens reach their clients.
void Progress::probed(const Sample& sample) {
  const Time ended = sample.at + sample.latency;
  if (sample.canary && sample.outcome == Outcome::Pass) progressed(FirstToken, ended);
  if (sample.canary && sample.outcome == Outcome::Timeout && sample.at > at(Response)) {
    unanswered_.canaries += sample.latency;
  }
  const std::optional<double> running = engine_reading(sample, kRunning);
  if (running && !counts_running_) {
    running_ = std::uint64_t(
        std::clamp(*running + engine_reading(sample, kWaiting).value_or(0), 0.0, 1e9));
    waiting_ = {running_, 0, 0};
  }
  const std::optional<double> heartbeat = engine_reading(sample, kHeartbeat);
  if (!heartbeat) return;
  // Memory grows while the engine reads a prompt. A move shows progress after the earlier reading.
  Engine now{ended, *heartbeat, engine_reading(sample, kMemory), ended};
  const bool stood =
      engine_ && now.heartbeat == engine_->heartbeat && now.memory == engine_->memory;
  if (stood) now.since = engine_->since;
  if (engine_ && !stood && engine_->read > at(FirstToken)) progressed(FirstToken, engine_->read);
  engine_ = now;
}

bool Progress::heartbeat_stands() const {
  return engine_ && engine_->since < engine_->read && engine_->read > at(Response);
}

bool Progress::clients_gave_up(Time now) const {
  constexpr Duration kCountersLastFor = std::chrono::seconds(30);
  constexpr Duration kLoggedWithin = std::chrono::seconds(2);
  const bool has_counters = engine_ && now - engine_->read < kCountersLastFor;
  if (has_counters || unanswered_.abandoned < 2) return false;
  const bool patient = running_ > 0 && now - oldest_began_ > unanswered_.longest + kLoggedWithin;
  return !patient || FETTLE_MUTANT(judge_patient_client_overlooked);
}

void Progress::progressed(Phase phase, Time at) {
  if (at > progress_.front()) unanswered_ = {};
  for (std::size_t i = 0; i <= phase; ++i) progress_.at(i) = std::max(progress_.at(i), at);
}

void Progress::served(Phase phase, Time began, Time at) {
  progressed(phase, at);
  served_at_ = at;
  served_began_ = std::max(served_began_, began);
}

void Progress::forget_running() {
  list_.clear();
  counts_.reset();
  waiting_ = {};
  waited_ = {};
  unlisted_responses_ = 0;
}

void Progress::excuse() {
  for (auto& [id, request] : list_) request.excused = true;
  waiting_ = {};
  waited_ = {};
  unanswered_ = {};
}

}  // namespace fettle::core
