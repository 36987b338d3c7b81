#include "core/detect/requests/progress.h"

#include <algorithm>
#include <unordered_set>
#include <utility>

#include "base/check.h"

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
  waits_ = {.oldest_began = at};
  double streams = 0, written = 0;
  bool tokens = false;
  std::unordered_set<std::uint64_t> ids(list.size());
  for (const RequestLook* one : list) {
    ids.insert(one->id);
    const Time began = at - one->age;
    const auto [entry, is_new] =
        list_.try_emplace(one->id, Running{.began = began, .marked = began});
    Running& request = entry->second;
    waits_.oldest_began = std::min(waits_.oldest_began, request.began);
    const bool writes = request.phase == NextToken && !one->client_paced;
    if (writes) written += double(std::max(one->answered, request.bytes) - request.bytes);
    if (writes) ++streams;
    const bool exact = one->request_bytes.has_value();
    const bool grew = exact ? follow_tokens(request, *one, at) : follow(request, one->answered, at);
    tokens = (grew && writes) || tokens;
    if (grew) served(std::exchange(request.phase, NextToken), request.began, at);
    request.excused = request.excused && !grew;
    const bool just_began = exact ? grew && !writes : is_new;
    if (just_began || one->client_paced || request.excused) continue;
    ++waits_.requests.at(request.phase);
    Duration& longest = waits_.longest.at(request.phase);
    if (exact) longest = std::max(longest, at - request.marked);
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
  std::erase_if(list_, [&](const auto& entry) {
    if (ids.contains(entry.first)) return false;
    const Running& gone = entry.second;
    if (!completed || gone.phase != Response) return true;
    served(Response, gone.began, at);
    timings.push_back({.began = gone.began, .took = at - gone.began});
    return true;
  });
  if (completed) progressed(Response, counted_response_at_ = at);
  unlisted_responses_ = std::clamp<std::int64_t>(unlisted_responses_, -std::ssize(list_), 0);
  listed_ = at;
  find_due(at);
  return timings;
}

/// A first token is due only for the request that is first in line, and from then on.
void Progress::find_due(Time at) {
  std::erase_if(worked_, [this](const auto& model) { return model.second < waits_.oldest_began; });
  const Running* first = nullptr;
  Time in_the_way = unanswered_.may_run ? Time{} : kNever;  // the oldest that may take any time
  for (const auto& [id, request] : list_) {
    if (request.due != TokensDue::FromStart) in_the_way = std::min(in_the_way, request.began);
    if (request.excused) continue;
    if (first == nullptr || request.began < first->began) first = &request;
    const bool owes = request.due != TokensDue::Never || FETTLE_MUTANT(judge_tool_call_is_a_stall);
    Time& since = waits_.due_since.at(NextToken);
    if (owes && request.phase == NextToken)
      since = std::min(since, std::max(request.marked, worked_[request.model]));
  }
  if (first == nullptr) return;
  for (auto& [id, request] : list_) request.may_load |= request.model != first->model;
  if (std::exchange(first_began_, first->began) != first->began) first_since_ = at;
  const bool is_free = first->began + kTogether < in_the_way && !first->may_load;
  if (first->phase == Response && (is_free || FETTLE_MUTANT(judge_any_first_token_is_due)))
    waits_.due_since.at(FirstToken) = std::max(first_since_, worked_[first->model]);
}

/// Prompts that are read together take one step, and only a longer one takes more.
std::uint64_t Progress::unread_bytes(Time since) const {
  std::uint64_t all = unanswered_.prompt_bytes, largest = all;
  for (const auto& [id, request] : list_) {
    // It has been read if a later one has, at an engine that takes them in their order.
    const bool read =
        batches() && request.due == TokensDue::Never && served_began_ > request.began + kTogether;
    const bool late = request.marked > since && !FETTLE_MUTANT(judge_late_prompt_excuses);
    if (request.phase != Response || read || late) continue;
    all += request.request_bytes;
    largest = std::max(largest, request.request_bytes);
  }
  return std::max(largest, std::min(all, PromptTime::kChunkBytes));
}

double Progress::prompt_time(Time since, std::uint64_t bytes_max) const {
  if (FETTLE_MUTANT(judge_long_prompt_is_silence)) return 0;
  return prompts_.explains(std::min(unread_bytes(since), bytes_max), batches());
}

/// As follow(), where only the bytes of tokens are counted.
bool Progress::follow_tokens(Running& request, const RequestLook& seen, Time at) {
  request.request_bytes = seen.request_bytes.value_or(0);  // it grows while the client sends
  request.due = seen.client_paced ? TokensDue::Never : seen.due;
  request.model = FETTLE_MUTANT(judge_any_model_refutes) ? 0 : seen.model;
  const bool grew = seen.answered > std::exchange(request.bytes, seen.answered);
  if (grew && request.phase == Response) {
    if (seen.due == TokensDue::FromStart)
      read_prompt(request.request_bytes, request.began, request.began + seen.first_token);
    request.phase = FirstToken;
  }
  if (grew || seen.client_paced) request.marked = at;
  if (grew) worked_[request.model] = at;
  return grew;
}

/// Until the first token before this one, the request waited in a queue.
void Progress::read_prompt(std::uint64_t bytes, Time began, Time came) {
  if (came <= std::max(began, prompt_read_)) return;
  const Duration took = came - std::max(began, std::exchange(prompt_read_, came));
  prompts_.first_token(bytes, std::max(bytes, unread_bytes(began + kTogether)),
                       seconds_in(watched(took, came)));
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
  }
  return grew;
}

void Progress::ended(const EndedRequest& request, Time at) {
  if (!request.speaks) return;
  const Time began = at - request.took;
  const std::uint64_t bytes = request.request_bytes.value_or(0);
  // No list may have shown its first token.
  if (request.due == TokensDue::FromStart) read_prompt(bytes, began, began + request.first_token);
  if (!request.streamed || !batches()) prompt_read_ = at;
  if (request.ending == Ending::Whole) {
    served(request.streamed ? NextToken : Response, began, at);
    worked_[request.model] = at;
  }
  if (request.ending != Ending::Left || FETTLE_MUTANT(judge_abandoned_is_no_work)) return;
  ++unanswered_.abandoned;
  if (request.took > patience_ + kPollGapMax) longest_left_ = at;
  patience_ = std::max(patience_, request.took);
  unanswered_.longest = std::max(unanswered_.longest, request.took);
  unanswered_.newest_began = std::max(unanswered_.newest_began, began);
  if (request.overtaken || FETTLE_MUTANT(judge_engine_drops_work_at_once)) return;
  if (request.bytes == 0) unanswered_.prompt_bytes = std::max(unanswered_.prompt_bytes, bytes);
  unanswered_.may_run = unanswered_.may_run || request.due == TokensDue::Never;
}

/// Neither a canary nor the engine's counters show that tokens reach their clients.
void Progress::probed(const Sample& sample) {
  const Time ended = sample.at + sample.latency;
  if (sample.canary && sample.outcome == Outcome::Pass) {
    progressed(FirstToken, engine_worked_ = ended);
    prompts_.canary(sample);
  }
  if (sample.canary && sample.outcome == Outcome::Timeout && sample.at > at(Response)) {
    unanswered_.canaries += sample.latency;
    unanswered_.newest_began = std::max(unanswered_.newest_began, sample.at);
  }
  const EngineCounters counters = EngineCounters::of(sample);
  if (counters.running && !counts_running_) {
    running_ = std::uint64_t(std::clamp(counters.requests(), 0.0, 1e9));
    not_listed();
  }
  if (!counters.heartbeat) return;
  // A move shows progress after the earlier reading.
  const bool moved = counters.moved_since(engine_.counters);
  if (moved) engine_worked_ = std::max(engine_worked_, engine_.read);
  if (moved && engine_.read > at(FirstToken)) progressed(FirstToken, engine_.read);
  engine_ = {counters, ended, moved ? ended : engine_.moved};
}

bool Progress::clients_gave_up(Time now) const {
  constexpr Duration kCountersLastFor = std::chrono::seconds(30);
  const bool has_counters = engine_.counters.heartbeat && now - engine_.read < kCountersLastFor;
  const bool queued =
      unanswered_.newest_began <= longest_left_ && !FETTLE_MUTANT(judge_queue_proves_a_hang);
  if (has_counters || unanswered_.abandoned < 2 || queued) return false;
  const bool patient =
      running_ > 0 && now - waits_.oldest_began > unanswered_.longest + kPollGapMax;
  return !patient || FETTLE_MUTANT(judge_patient_client_overlooked);
}

void Progress::progressed(Phase phase, Time at) {
  if (at > progress_.front()) unanswered_ = {};
  if (at > progress_.front()) patience_ = {};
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
  waits_ = {};
  unlisted_responses_ = 0;
}

void Progress::excuse() {
  for (auto& [id, request] : list_) request.excused = true;
  waits_ = {.oldest_began = waits_.oldest_began};
  unanswered_ = {};
}

}  // namespace fettle::core
