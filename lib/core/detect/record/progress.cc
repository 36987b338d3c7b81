#include "core/detect/record/progress.h"

#include <algorithm>
#include <utility>

namespace fettle::core {

void Progress::counted(const DirectorLook& look, const ServerLook& server, Time at) {
  const auto broken = [](const ServerCounts& c) {
    return c.not_connected + c.not_answered + c.repeated + c.moved + c.broken_off;
  };
  // A new process has new ids and counters.
  if (std::exchange(process_, look.process) != look.process) {
    list_.clear();
    counts_.reset();
    waits_ = {};
  }
  const ServerCounts& counts = server.counts;
  const ServerCounts before = std::exchange(counts_, counts).value_or(counts);
  if (server.check_fails || broken(counts) > broken(before)) newest_.broke = at;
  const auto more = [&](std::uint64_t ServerCounts::* count) {
    return std::int64_t(std::max(counts.*count, before.*count) - before.*count);
  };
  growth_ = {more(&ServerCounts::answers), more(&ServerCounts::broken_off),
             more(&ServerCounts::given_up)};
  unlisted_responses_ += growth_.begun;
  counts_running_ = look.counts_running;
  if (counts_running_) running_ = server.running;
  if (running_ > 0) newest_.ran = at;
  const Time last = std::exchange(counted_, at);
  if (last == Time{} || at - last <= kPollGapMax) return;
  paused_from_ = last + kPollGapMax;
  paused_until_ = at;
}

double Progress::watched(Time since, Time until) const {
  if (since > until) return -1;
  const Duration paused = std::min(paused_until_, until) - std::max(paused_from_, since);
  return seconds_in(until - since - std::max(paused, Duration{0}));
}

std::vector<Timing> Progress::listed(std::span<const RequestLook* const> list, bool logged,
                                     Time at) {
  std::unordered_map<std::uint64_t, Running> gone = std::exchange(list_, {});
  list_.reserve(list.size());
  waits_ = {.oldest_began = at};
  double streams = 0, written = 0;
  bool tokens = false;
  for (const RequestLook* one : list) {
    const bool is_new = !list_.insert(gone.extract(one->id)).inserted;
    const Running first{.began = at - one->age, .marked = at - one->age};
    Running& request = list_.try_emplace(one->id, first).first->second;
    waits_.oldest_began = std::min(waits_.oldest_began, request.began);
    const bool exact = one->request_bytes.has_value();
    const bool may_hold = exact && one->due == TokensDue::Never;  // a tool call back
    const bool holds = may_hold && at - request.marked > kPollGapMax;
    const bool writes = request.has_tokens && !one->client_paced && !holds;
    if (writes) written += double(std::max(one->answered, request.bytes) - request.bytes);
    if (writes) ++streams;
    if (request.bytes > 0 && one->answered > request.bytes) newest_.trickled = at;
    const bool grew = exact ? follow_tokens(request, *one, at) : follow(request, one->answered, at);
    tokens = (grew && writes) || tokens;
    if (grew) served(std::exchange(request.has_tokens, true), request.began, request.model, at);
    if (grew) newest_.grew = at;
    request.excused = request.excused && !grew;
    add_wait(request, *one, exact ? grew && !writes : is_new, at);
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
  for (const auto& [id, request] : gone) {
    if (!completed || request.has_header) continue;
    served(false, request.began, request.model, at);
    timings.push_back({.began = request.began, .took = at - request.began});
  }
  if (completed) worked(newest_.responded = at);
  unlisted_responses_ = std::clamp<std::int64_t>(unlisted_responses_, -std::ssize(list_), 0);
  listed_ = at;
  unread_bytes_ = unread_bytes(at);
  find_due(at);
  return timings;
}

void Progress::add_wait(const Running& request, const RequestLook& seen, bool just_began, Time at) {
  waits_.prepares |= seen.prepares && !request.has_tokens;
  if (seen.client_paced) return;
  ++waits_.open;
  if (at - request.began >= kLastingFrom) ++waits_.lasting;
  waits_.open_since = std::min(waits_.open_since, request.began);
  if (just_began || request.excused) return;
  ++waits_.requests;
  const bool exact = seen.request_bytes.has_value();
  const bool may_hold = exact && seen.due == TokensDue::Never;
  if (request.has_tokens ? !may_hold : request.has_header) ++waits_.streams;
  waits_.begun = waits_.begun || request.has_tokens;
  if (exact) waits_.longest = std::max(waits_.longest, at - request.marked);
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
    const bool owes = request.due != TokensDue::Never;
    const Time since = std::max({request.marked, worked_[request.model], newest_.engine});
    if (owes && request.has_tokens) waits_.next_token = std::min(waits_.next_token, since);
  }
  if (first == nullptr) return;
  for (auto& [id, request] : list_) request.may_load |= request.model != first->model;
  if (std::exchange(first_began_, first->began) != first->began) first_since_ = at;
  const bool is_free = first->began + kTogether < in_the_way && !first->may_load;
  if (!first->has_tokens && is_free)
    waits_.first_token = std::max({first_since_, worked_[first->model], newest_.engine});
}

/// Prompts that are read together take one step, and only a longer one takes more.
std::uint64_t Progress::unread_bytes(Time since) const {
  std::uint64_t all = unanswered_.prompt_bytes, largest = all;
  for (const auto& [id, request] : list_) {
    // It has been read if a later one has, at an engine that takes them in their order.
    const bool read = batches() && request.due == TokensDue::Never &&
                      newest_.served_began > request.began + kTogether;
    const bool late = request.marked > since;
    if (request.has_tokens || read || late) continue;
    all += request.request_bytes;
    largest = std::max(largest, request.request_bytes);
  }
  return std::max(largest, std::min(all, PromptTime::kChunkBytes));
}

double Progress::step_time(Time since) const {
  const std::uint64_t bytes = std::max(unread_bytes(since), counters_->steps.batch_bytes());
  return prompt_time(batches() ? std::min(bytes, PromptTime::kChunkBytes) : bytes);
}

/// Else a body at a path that is no API for text is an upload, whose size explains no silence.
bool Progress::is_language_model() const {
  return prompts_.has_canary() || counters_->newest().heartbeat.has_value();
}

/// As follow(), where only the bytes of tokens are counted.
bool Progress::follow_tokens(Running& request, const RequestLook& seen, Time at) {
  // It grows while the client sends.
  const bool is_prompt = seen.target == 0 || is_language_model();
  request.request_bytes = is_prompt ? seen.request_bytes.value_or(0) : 0;
  request.due = seen.client_paced ? TokensDue::Never : seen.due;
  request.model = seen.model;
  const bool grew = seen.answered > std::exchange(request.bytes, seen.answered);
  // With tools it may come late, which only errs towards patience. Agents send no other requests.
  const bool shows_speed =
      seen.due == TokensDue::FromStart || (seen.due == TokensDue::Never && batches());
  if (grew && !request.has_tokens && shows_speed) {
    prompts_.first_token(request.request_bytes, unread_bytes_, request.began,
                         request.began + seen.first_token);
  }
  if (grew || seen.client_paced) request.marked = at;
  return grew;
}

/// True: the response has grown by more than a header or keep-alive comments.
bool Progress::follow(Running& request, std::uint64_t bytes, Time at) {
  if (bytes == 0) return false;
  const double seconds = seconds_in(at - request.marked);
  const double least = kIdleBytesPerSecond * std::max(1.0, seconds);
  const bool header = !std::exchange(request.has_header, true);
  const bool grew = !header && double(bytes) >= double(request.marked_bytes) + least;
  request.bytes = bytes;
  if (header || grew || seconds >= 1) {
    request.marked_bytes = bytes;
    request.marked = at;
  }
  if (header) --unlisted_responses_;
  return grew;
}

void Progress::ended(const EndedRequest& request, Time at) {
  if (!request.speaks) return;
  const Time began = at - request.took;
  const bool is_prompt = request.asks != RequestKind::Unknown || is_language_model();
  const std::uint64_t bytes = is_prompt ? request.request_bytes.value_or(0) : 0;
  // No list may have shown its first token.
  if (request.due == TokensDue::FromStart)
    prompts_.first_token(bytes, unread_bytes_, began, began + request.first_token);
  if (!request.streamed || !batches()) prompts_.is_free(at);
  if (request.ending == Ending::Whole) served(request.streamed, began, request.model, at);
  if (request.ending != Ending::Left) return;
  ++unanswered_.abandoned;
  if (request.overtaken && request.streamed && request.bytes > 0) ++unanswered_.moved_streams;
  unanswered_.longest = std::max(unanswered_.longest, request.took);
  if (request.overtaken) return;
  if (request.bytes == 0) unanswered_.prompt_bytes = std::max(unanswered_.prompt_bytes, bytes);
  unanswered_.may_run = unanswered_.may_run || request.due == TokensDue::Never;
}

void Progress::probed(const Sample& sample) {
  const Time ended = sample.at + sample.latency;
  if (sample.canary && sample.outcome == Outcome::Pass) {
    worked(newest_.engine = ended);
    prompts_.canary(sample);
  }
  if (sample.canary && sample.outcome == Outcome::Timeout && sample.at > newest_.work)
    unanswered_.canaries += sample.latency;
  const EngineCounters counters = EngineCounters::of(sample);
  if (counters.running && !counts_running_) {
    running_ = std::uint64_t(std::clamp(counters.requests(), 0.0, 1e9));
    not_listed();
  }
  // A move shows progress after the earlier reading.
  if (counters.heartbeat && counters_->has_changed())
    worked(newest_.engine = std::max(newest_.engine, counters_->responded_before()));
}

bool Progress::clients_gave_up(Time now) const {
  constexpr Duration kCountersTellFor = std::chrono::seconds(30);
  const bool has_counters =
      counters_->newest().heartbeat && now - counters_->responded_at() < kCountersTellFor;
  if (has_counters || unanswered_.abandoned < 2) return false;
  const bool patient =
      running_ > 0 && now - waits_.oldest_began > unanswered_.longest + kPollGapMax;
  return !patient;
}

void Progress::worked(Time at) {
  if (at > std::exchange(newest_.work, std::max(newest_.work, at))) unanswered_ = {};
}

void Progress::served(bool streamed, Time began, std::uint64_t model, Time at) {
  worked(newest_.served = newest_.responded = worked_[model] = at);
  if (at - began >= kPatienceMin) newest_.served_late = at;
  if (streamed) newest_.streamed = at;
  newest_.served_began = std::max(newest_.served_began, began);
}

bool Progress::all_silent_since(Time at) const {
  const auto is_silent = [at](const auto& one) {
    return !one.second.has_tokens && one.second.began <= at;
  };
  return waits_.requests > 0 && list_.size() == running_ && std::ranges::all_of(list_, is_silent);
}

void Progress::excuse() {
  for (auto& [id, request] : list_) request.excused = true;
  waits_ = {.oldest_began = waits_.oldest_began,
            .open = waits_.open,
            .open_since = waits_.open_since,
            .lasting = waits_.lasting};
  unanswered_ = {};
}

}  // namespace fettle::core
