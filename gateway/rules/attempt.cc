#include "gateway/rules/attempt.h"

#include <algorithm>
#include <utility>

#include "gateway/rules/bounds.h"
#include "gateway/rules/exchange.h"

namespace fettle::gateway {

Attempt::Attempt(Exchange& exchange, std::shared_ptr<Server> at, std::uint64_t its_id,
                 AttemptReport report, const Workload::Plan& plan, Outside& outside)
    : server(std::move(at)),
      version(server->config.version),
      began(outside.now()),
      id(its_id),
      moved_at(began),
      exchange_(exchange),
      outside_(outside),
      report_(std::move(report)) {
  report_.server = server->config.name;
  server->begins(*this, report_.inference ? std::optional(exchange.model()) : std::nullopt);
  if (!report_.inference) return;
  inferences_before_ = server->inferences_begun++;
  job_ = server->work.begin(plan, began);
  is_waiting_ = plan.streams;
  if (is_waiting_) ++server->traffic.waiting;
}

void Attempt::end_waiting() {
  if (std::exchange(is_waiting_, false)) --server->traffic.waiting;
}

void Attempt::mark_as_copy() {
  is_copy_ = true;
  ++server->copies;
}

void Attempt::end_as_copy() {
  if (std::exchange(is_copy_, false)) --server->copies;
}

void Attempt::pace(bool alone) {
  paces_ = true;
  paces_suspects_ = alone;
  ++server->rescues;
  if (alone) ++server->suspects;
}

void Attempt::end_pacing() {
  if (!std::exchange(paces_, false)) return;
  --server->rescues;
  if (paces_suspects_) --server->suspects;
  exchange_.wake_service();
}

void Attempt::progressed(std::size_t bytes) {
  moved_at = outside_.now();
  report_.progress += bytes;
  if (!has_moved()) note_first_token();
  if (!is_work_) return;
  server->worked(moved_at);
  server->work.progressed(*job_, bytes, moved_at);
}

void Attempt::inspect(const Answer& answer, EventIs event) {
  constexpr std::uint32_t kInspectsEvery = 64;
  if (++events_ % kInspectsEvery == 0 || event == EventIs::Last)
    report_.looks_wrong = answer.looks_wrong();
  // A client may leave a jumble before its end.
  if (events_ == kInspectsEvery || event == EventIs::Last) report_.text = answer.text_kind();
}

void Attempt::inspect(std::string_view body) {
  ReportedTokens reported;
  reported.read(body);
  report_.tokens = reported.output().value_or(0);
  report_.looks_wrong = has_text_that_ends_in_loop(body);
  report_.text = kind_of_text_in(body);
}

/// A lower bound. Requests that are sent together may arrive in any order, so they show nothing.
std::size_t Attempt::older_running() const {
  if (began - server->running.begin()->second->began < kSilentFor) return 0;
  return inferences_before_ - std::min(inferences_before_, server->inferences_ended);
}

void Attempt::note_first_token() {
  report_.first_token = std::max(moved_at - began, Duration{1});
  is_work_ = report_.inference && status() < status::kBadRequest;
  if (is_work_ && !framing) job_->plan.streams = job_->plan.is_prompt = false;
  if (is_work_ && framing) {
    ++server->streams;
    ++server->traffic.first_tokens;
    server->traffic.first_token_us +=
        static_cast<std::uint64_t>(report_.first_token / std::chrono::microseconds(1));
  }
  end_waiting();
  if (is_work_) server->served(exchange_.model(), older_running(), moved_at);
  end_pacing();
  end_as_copy();
}

bool Attempt::may_be_in_prefill(Time now) const {
  constexpr double kEstimateErrsBy = 1.5;
  return job_ && !has_moved() && seconds_of(now - began) < kEstimateErrsBy * job_->prefill;
}

void Attempt::hold(std::string_view first_bytes, std::uint64_t check) {
  held_since = outside_.now();
  awaits_check = check;
  keep_held(first_bytes);
}

void Attempt::keep_held(std::string_view bytes) {
  if (held.size() + bytes.size() > kHeldBytesMax) return port.reset();
  held += bytes;
}

void Attempt::count_end(AttemptEnd how) {
  if (std::exchange(counted_, true)) return;
  end_pacing();
  end_as_copy();
  end_waiting();
  server->running.erase(id);
  if (report_.inference) ++server->inferences_ended;
  if (job_) server->work.end(*job_, how == AttemptEnd::Whole, outside_.now());
  if (is_work_ && framing) --server->streams;
  ++server->ended.at(static_cast<std::size_t>(how));
  if (how == AttemptEnd::NotConnected) report_.remote = false;
  if (report_.remote) ++server->ended_remote[std::string(name_of(how))];
  report_.end = how;
  // A full engine may say so in an event.
  report_.status = framing && how == AttemptEnd::Refused ? status::kUnavailable : response.status;
  report_.streamed = framing.has_value();
  report_.took = outside_.now() - began;
  exchange_.trace().ended(*this, report_);
  outside_.report(report_);
}

void Attempt::close(AttemptEnd how) {
  count_end(how);
  port.reset();
  forget_sent_rest();
}

std::size_t Attempt::kept_bytes() const {
  return partial_.size() + waiting.size() + held.size() + (rest ? rest->size() : 0);
}

RunningAttempt Attempt::running(Time now) const {
  return {.id = id,
          .server = report_.server,
          .inference = report_.inference,
          .request_bytes = request_bytes,
          .age = now - began,
          .progress = report_.progress,
          .first_token = report_.first_token,
          .due = report_.due,
          .model = report_.model,
          .prepares = needs_preparing,
          .looks_wrong = report_.looks_wrong,
          .load_options = report_.load_options};
}

void Attempt::connected() { exchange_.connected(*this); }

void Attempt::forget_sent_rest() {
  if (rest && (!port || port->backlog() == 0)) rest.reset();
}

void Attempt::caught_up() {
  forget_sent_rest();
  exchange_.server_caught_up();
}

void Attempt::head(ResponseHead head) {
  response = std::move(head);
  const std::string_view encoding = value_of(response.headers, "content-encoding");
  const auto declared = framing_of(value_of(response.headers, "content-type"));
  has_events = declared.has_value();
  if (status() == status::kOk && !is_opaque && (encoding.empty() || is_word(encoding, "identity")))
    framing = declared;
  exchange_.responded(*this);
}

void Attempt::body(std::string_view bytes) {
  if (held_since) return keep_held(bytes);
  framing ? cut_events(bytes) : gather(bytes);
  if (is_live() && partial_.size() > kEventBytesMax) exchange_.broke(*this, {});
  uncounted_bytes_ += bytes.size();
  if (uncounted_bytes_ < kAlwaysKeptBytes || !is_live()) return;
  uncounted_bytes_ = 0;
  exchange_.count_kept();
}

/// JSON is of no use before its end. So it waits here, and the request can move if it breaks off.
void Attempt::gather(std::string_view bytes) {
  const std::uint64_t length = response.length.value_or(0);
  const bool is_json = value_of(response.headers, "content-type").starts_with("application/json");
  if (!is_json || length > kGatheredBytesMax || bytes.size() >= length) {
    return exchange_.plain_body(*this, bytes);
  }
  partial_ += bytes;
  if (partial_.size() == length) exchange_.plain_body(*this, std::exchange(partial_, {}));
}

void Attempt::cut_events(std::string_view bytes) {
  std::size_t searched = partial_.size();
  std::string joined;
  if (searched > 0) bytes = joined = std::move(partial_.append(bytes));
  partial_.clear();
  while (!bytes.empty() && is_live()) {
    const std::size_t length = event_length(*framing, bytes, std::exchange(searched, 0));
    if (length == 0) break;
    exchange_.event(*this, bytes.substr(0, length));
    bytes.remove_prefix(length);
  }
  if (!port || bytes.empty()) return;
  if (held_since) return keep_held(bytes);
  partial_ = bytes.size() == joined.size() ? std::move(joined) : std::string(bytes);
}

void Attempt::end() {
  if (!partial_.empty() && is_live()) exchange_.event(*this, std::exchange(partial_, {}));
  if (!port) return;
  if (!held_since) return exchange_.ended(*this);
  held_whole = true;
  port.reset();
  exchange_.review_held();
}

void Attempt::broken(const Break& why) {
  if (!held_since) return exchange_.broke(*this, why);
  port.reset();
}

}  // namespace fettle::gateway
