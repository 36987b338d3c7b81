#include "core/detect/requests/request_table.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "core/detect/engine_reading.h"

namespace fettle::core {
namespace {

std::uint64_t broken_in(const ServerCounts& c) {
  return c.not_connected + c.not_answered + c.repeated + c.moved + c.broken_off;
}

RequestTable::Result result_of(const EndedRequest& request, bool works) {
  using Result = RequestTable::Result;
  switch (request.ending) {
    case Ending::Whole:
      return Result::Served;
    case Ending::Failed:
    case Ending::Cut:
    case Ending::Repeated:
      return Result::Failed;
    case Ending::Refused:
      if (FETTLE_MUTANT(judge_rejections_never_count)) return Result::Unknown;
      return is_overload(request) && works ? Result::Unknown : Result::Rejected;
    case Ending::Left:
    case Ending::NoWord:
      break;
  }
  return Result::Unknown;
}

}  // namespace

/// Each request that has begun since the last count and still runs gets an open row.
void RequestTable::counted(const ServerLook& look, bool counts_running, Time at) {
  const ServerCounts before = std::exchange(counts_, look.counts).value_or(look.counts);
  if (look.check_fails || broken_in(look.counts) > broken_in(before)) broke_at_ = at;
  unlisted_answers_ += std::int64_t(std::max(look.counts.answers, before.answers) - before.answers);
  counts_running_ = counts_running;
  if (!counts_running) return;
  const Time began = std::max(counted_, rows_.empty() ? Time{} : rows_.back().began);
  running_ = look.running;
  for (; unopened_ < running_ && !FETTLE_MUTANT(judge_running_is_missing); ++unopened_) {
    add({.began = std::max(began, at - std::chrono::seconds(1))});
  }
  unopened_ = running_;
  counted_ = at;
}

std::vector<Timing> RequestTable::listed(std::span<const RequestLook* const> list, bool logged,
                                         Time at) {
  std::unordered_map<std::uint64_t, Running> next(list.size());
  waiting_ = {};
  double streams = 0, written = 0;
  bool tokens = false;
  for (const RequestLook* one : list) {
    const auto known = list_.extract(one->id);
    Running request = known.empty() ? Running{.began = at} : known.mapped();
    const bool writes = request.phase == Phase::NextToken && !one->client_paced;
    if (writes) written += double(std::max(one->answered, request.bytes) - request.bytes);
    if (writes) ++streams;
    tokens = (follow(request, one->answered, at) && writes) || tokens;
    if (!known.empty() && !one->client_paced && !request.excused)
      ++waiting_.at(index(request.phase));
    next.emplace(one->id, request);
  }
  std::vector<Timing> timings;
  streams_wait_ = streams > 0 ? streams_wait_ + (at - listed_) : Duration{0};
  if (tokens) {
    timings.push_back({kStreams, at - streams_wait_, streams_wait_, written / streams});
    streams_wait_ = {};
  }
  // Without a log, a response that no list showed has completed. It may be one to a GET, so it is
  // service only if a listed request is gone with it.
  for (const auto& [id, gone] : std::exchange(list_, std::move(next))) {
    if (logged || unlisted_answers_ <= 0 || gone.phase != Phase::Response) continue;
    served(Phase::Response, gone.began, at);
    timings.push_back({.began = gone.began, .took = at - gone.began});
  }
  if (!logged && unlisted_answers_ > 0) progressed(Phase::FirstToken, at);
  unlisted_answers_ = std::clamp<std::int64_t>(unlisted_answers_, -std::ssize(list_), 0);
  listed_ = at;
  return timings;
}

/// True: the response has grown by more than a header or keep-alive comments.
bool RequestTable::follow(Running& request, std::uint64_t bytes, Time at) {
  if (bytes == 0) return false;
  const double seconds = seconds_in(at - request.marked);
  const double least = FETTLE_MUTANT(judge_comments_are_progress)
                           ? 1
                           : kTokenBytesPerSecond * std::max(1.0, seconds);
  const bool header = request.phase == Phase::Response;
  const bool grew = !header && double(bytes) >= double(request.marked_bytes) + least;
  request.bytes = bytes;
  if (header || grew || seconds >= 1) {
    request.marked_bytes = bytes;
    request.marked = at;
  }
  if (header) {
    request.phase = Phase::FirstToken;
    --unlisted_answers_;
  } else if (grew) {
    served(std::exchange(request.phase, Phase::NextToken), request.began, at);
    request.excused = false;
  }
  return grew;
}

void RequestTable::ended(const EndedRequest& request, bool stuck, Time at) {
  // Errors end at once and good responses late. Where no open rows stand for the latter, the order
  // of the starts would show only errors for a while, so the order of the ends must do.
  const Row row{.began = counts_running_ ? at - request.took : at,
                .ended = at,
                .result = result_of(request, running_ > 0 && !stuck),
                .client = request.client,
                .kind = request.kind};
  const bool was_counted = counts_running_ && row.began < counted_;
  if (was_counted && unopened_ > 0) --unopened_;
  auto open = std::ranges::upper_bound(rows_, row.began, {}, &Row::began);
  // Its open row is dated by the count before it began.
  for (std::size_t left = kRowsKept; was_counted && left > 0 && open != rows_.begin(); --left) {
    if (row.began - (--open)->began > std::chrono::seconds(1)) break;
    if (open->result != Result::Open) continue;
    rows_.erase(open);
    break;
  }
  add(row);
  if (row.result == Result::Served) ++seen_;
  if (row.result == Result::Rejected) rejects_as_full_ = is_overload(request);
  if (row.result == Result::Served || row.result == Result::Failed) {
    constexpr double kFades = 0.999;
    failures_ = (failures_ * kFades) + (row.result == Result::Failed ? 1 : 0);
    results_ = (results_ * kFades) + 1;
    if (request.speaks) ended_at_ = at;
  }
  if (!request.speaks) return;
  if (request.ending == Ending::Whole) {
    served(request.streamed ? Phase::NextToken : Phase::Response, at - request.took, at);
  } else if (request.ending == Ending::Left && !FETTLE_MUTANT(judge_abandoned_is_no_work)) {
    ++abandoned_;
    longest_abandoned_ = std::max(longest_abandoned_, request.took);
  }
}

void RequestTable::add(Row row) {
  rows_.insert(std::ranges::upper_bound(rows_, row.began, {}, &Row::began), row);
  while (rows_.size() > running_ + kRowsKept) rows_.pop_front();
}

/// Memory grows while the engine reads a prompt. A move shows progress only after the earlier
/// reading. It does not show that tokens reach their clients.
void RequestTable::read(const Sample& sample) {
  const std::optional<double> running = engine_reading(sample, kRunning);
  if (running && !counts_running_) {
    running_ =
        std::uint64_t(std::max(0.0, *running + engine_reading(sample, kWaiting).value_or(0)));
    waiting_ = {running_, 0, 0};
  }
  const std::optional<double> heartbeat = engine_reading(sample, kHeartbeat);
  if (!heartbeat) return;
  Engine now{sample.at + sample.latency, *heartbeat, engine_reading(sample, kMemory)};
  if (engine_) {
    now.stood = now.heartbeat == engine_->heartbeat && now.memory == engine_->memory;
    if (!now.stood) progressed(Phase::FirstToken, engine_->read);
  }
  engine_ = now;
}

bool RequestTable::heartbeat_stands() const {
  return engine_ && engine_->stood && engine_->read > progress_at(Phase::Response);
}

void RequestTable::canary_ended(const Sample& sample) {
  if (sample.outcome == Outcome::Pass) progressed(Phase::FirstToken, sample.at + sample.latency);
  if (sample.outcome == Outcome::Timeout && sample.at > progress_at(Phase::Response))
    canary_waited_ += sample.latency;
}

void RequestTable::progressed(Phase phase, Time at) {
  for (std::size_t i = 0; i <= index(phase); ++i) progress_.at(i) = std::max(progress_.at(i), at);
  abandoned_ = 0;
  longest_abandoned_ = canary_waited_ = {};
}

void RequestTable::served(Phase phase, Time began, Time at) {
  progressed(phase, at);
  served_at_ = at;
  served_began_ = std::max(served_began_, began);
}

void RequestTable::forget_running() {
  list_.clear();
  counts_.reset();
  waiting_ = {};
  unlisted_answers_ = 0;
}

void RequestTable::excuse() {
  for (auto& [id, request] : list_) request.excused = true;
  waiting_ = {};
  abandoned_ = 0;
  longest_abandoned_ = canary_waited_ = {};
}

}  // namespace fettle::core
