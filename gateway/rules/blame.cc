#include "gateway/rules/blame.h"

#include <algorithm>

#include "gateway/rules/bounds.h"
#include "gateway/rules/service.h"

namespace fettle::gateway {
namespace {

/// A client makes up a new boundary each time that it sends a form.
std::string without_boundary(std::string_view body) {
  const std::string_view boundary = body.substr(0, body.find("\r\n"));
  std::string same;
  constexpr std::size_t kBoundaryBytesMax = 72;  // RFC 2046, with its two dashes
  while (boundary.size() <= kBoundaryBytesMax && boundary.starts_with("--") &&
         body.contains(boundary)) {
    const std::size_t at = body.find(boundary);
    same += body.substr(0, at);
    body.remove_prefix(at + boundary.size());
  }
  return same.append(body);
}

/// The servers crashed in the same second, when the request was at all of them. Its attempts begin
/// seconds apart, so the cause is something that they share, such as a GPU.
bool have_common_cause(const Faults& faults, Time arrived) {
  constexpr Duration kTogether = std::chrono::seconds(1);
  Time first = core::kNever;
  Time last;
  for (const auto& fault : faults) {
    if (fault->is != Fault::Is::Death) continue;
    first = std::min(first, fault->crashed_at);
    last = std::max(last, fault->crashed_at);
  }
  // A crash that made the request move may be known only by the next check.
  return first - arrived >= 2 * kCheckGap && last - first < kTogether;
}

}  // namespace

bool Blame::is_fatal() const {
  return deaths_in(faults_) >= kDeathsMax && !have_common_cause(faults_, clues_.arrived);
}

bool Blame::is_banned() const {
  return is_fatal() && !stream_.has_tokens() && std::ranges::count(faults_, clues_.shared) == 0;
}

std::optional<Duration> Blame::first_lead() const {
  return deaths_in(faults_) == 0 ? std::nullopt : std::optional(clues_.lead);
}

std::optional<Duration> Blame::lead() const {
  return service_.pool.servers.size() == 1 ? first_lead() : std::nullopt;
}

bool Blame::must_run_alone() const {
  return lead() && clues_.shared && clues_.shared->is == Fault::Is::Death &&
         clues_.shared->found > service_.replay.banned_at;
}

void Blame::inherit() {
  // The body of a request that is not kept is gone when its server dies.
  if (request_.whole && !service_.suspects.has_length(request_.body.size())) return;
  faults_ = service_.suspects.faults_of(key(), service_.outside().now());
  earlier_faults_ = faults_.size();
  if (!faults_.empty()) clues_ = service_.suspects.clues_of(key());
}

const Suspects::Key& Blame::key() {
  if (key_) return *key_;
  const std::string_view body = request_.body;
  const std::uint64_t length = request_.whole ? body.size() : request_.head.length.value_or(0);
  const std::string_view kept = request_.whole ? body : body.substr(0, kAlwaysKeptBytes);
  const std::string_view type = value_of(request_.head.headers, "content-type");
  const bool is_form = is_word(type.substr(0, type.find('/')), "multipart");
  Outside& outside = service_.outside();
  service_.note_work(kept.size());
  return key_.emplace(
      length, is_form ? outside.keyed_hash(without_boundary(kept)) : outside.keyed_hash(kept));
}

void Blame::count(Attempt& attempt, std::shared_ptr<const Fault> fault) {
  if (!fault || fault == attempt.fault || request_.route.is != Route::Is::Inference) return;
  const Time arrived = attempt.replaces_since.value_or(attempt.began);
  if (arrived > fault->found) return;
  const bool is_second = attempt.earlier_lead && std::ranges::count(faults_, fault) == 0;
  const Replay::Part part = is_second ? service_.part_in(fault, attempt) : Replay::Part::Alone;
  if (part == Replay::Part::Bystander) {
    was_bystander_ = true;
    return;
  }
  if (part == Replay::Part::OneOfSeveral) clues_.shared = fault;
  if (deaths_in(faults_) == 0) clues_.lead = fault->onset - attempt.began;
  clues_.arrived = std::max(clues_.arrived, attempt.began);
  if (attempt.fault) std::erase(faults_, attempt.fault);
  attempt.fault = std::move(fault);
  if (std::ranges::count(faults_, attempt.fault) == 0) faults_.push_back(attempt.fault);
  if (stream_.has_tokens()) return;
  Faults own = faults_;
  std::erase(own, clues_.shared);
  service_.suspects.note(key(), own, clues_, service_.outside().now());
}

void Blame::count_silence(Attempt& attempt) {
  if (!attempt.sent || !attempt.is_live() || attempt.fault || stream_.has_tokens()) return;
  // Others still get tokens until the engine reaches this request. Only a suspect is given that
  // time, or clients that leave at once would keep a busy server's silence open for ever.
  const Duration to_show = has_stall_or_death(faults_) ? kBlocksWithin : Duration::zero();
  count(attempt, attempt.server->left_in_silence(attempt.began + to_show));
}

void Blame::clear(Attempt& attempt) {
  if (!attempt.fault && !key_) return;
  const auto earlier = std::min(std::exchange(earlier_faults_, 0), faults_.size());
  faults_.erase(faults_.begin(), faults_.begin() + static_cast<std::ptrdiff_t>(earlier));
  std::erase(faults_, std::exchange(attempt.fault, nullptr));
  if (key_ && !stream_.has_progressed()) service_.suspects.clear(*key_);
}

}  // namespace fettle::gateway
