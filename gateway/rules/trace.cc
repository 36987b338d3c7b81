#include "gateway/rules/trace.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "gateway/protocol/model_name.h"
#include "gateway/rules/service.h"

namespace fettle::gateway {
namespace {

constexpr std::string_view kIdHeader = "x-request-id";

std::string as_listed(std::string_view text) {
  return beginning(printable(text.substr(0, Trace::kTextBytesMax)), Trace::kTextBytesMax);
}

bool is_usable_id(std::string_view id) {
  return !id.empty() && id.size() <= Trace::kTextBytesMax &&
         std::ranges::all_of(id, [](char c) { return c >= ' ' && c <= '~'; });
}

/// OpenTelemetry's `gen_ai.operation.name`.
std::string_view operation_of(const Route& route, std::string_view path) {
  if (route.is != Route::Is::Inference) return "";
  if (path.contains("/embed")) return "embeddings";
  switch (route.api) {
    case Api::Chat:
    case Api::Responses:
    case Api::Messages:
    case Api::OllamaChat:
      return "chat";
    case Api::Completions:
    case Api::OllamaGenerate:
    case Api::LlamaCompletion:
      return "text_completion";
    case Api::Other:
      break;
  }
  return "other";
}

}  // namespace

Trace::Trace(const std::shared_ptr<RequestList>& list, const RequestHead& head, ClientPort& client)
    : list_(list),
      client_(client),
      id_(value_of(head.headers, kIdHeader)),
      id_is_clients_(is_usable_id(id_)) {
  if (!id_is_clients_) id_ = list_->new_id();
  open_.arrived = list_->outside().now();
  open_.record.id = id_;
  open_.record.at = list_->outside().wall_now();
  open_.record.origin = {.client = as_listed(head.client),
                         .method = head.method,
                         .path = as_listed(head.path()),
                         .bytes = head.length.value_or(0),
                         .agent = as_listed(value_of(head.headers, "user-agent"))};
}

Trace::~Trace() { list_->unlist(open_); }

/// The gateway sends no ID of its own to a server, for vLLM would make it part of the answer.
void Trace::head(const ResponseHead& head) {
  const std::string_view servers = value_of(head.headers, kIdHeader);
  const bool id_is_final = id_is_clients_ || is_closed_ || keep_alive_.has_opened();
  if (!id_is_final && is_usable_id(servers)) open_.record.id = id_ = servers;
  open_.record.status = head.status;
  body_has_counts_ = !operation_.empty() && head.status == status::kOk &&
                     value_of(head.headers, "content-type").starts_with("application/json");
  if (servers == id_) return keep_alive_.head(head);
  ResponseHead with_id = head;
  std::erase_if(with_id.headers, [](const Header& one) { return is_word(one.name, kIdHeader); });
  with_id.headers.push_back({"X-Request-Id", id_});
  keep_alive_.head(with_id);
}

void Trace::body(std::string_view bytes) {
  open_.record.response_bytes += bytes.size();
  if (body_has_counts_) in_body_.read(bytes);
  keep_alive_.body(bytes);
}

double Trace::ms_until(Time time) const {
  return std::chrono::duration<double, std::milli>(time - open_.arrived).count();
}

void Trace::names_model(std::string_view model) {
  if (!model.empty()) open_.record.model = as_listed(model);
}

void Trace::refused(const std::string& service, RefusalReason why, std::uint16_t status) {
  if (is_closed_) return;
  RequestRecord& record = open_.record;
  record.result = RequestResult::Refused;
  record.reason = name_of(why);
  if (!record.status && status != 0) record.status = status;
  if (service_ != nullptr) return;
  record.service = service;
  close();
}

void Trace::begin(Service& service, const Route& route) {
  service_ = &service;
  operation_ = operation_of(route, origin().path);
  open_.record.service = service.config()->name;
  list_->list(open_);
}

void Trace::set_result(RequestResult result) {
  if (open_.record.result == result || open_.record.result == RequestResult::Refused) return;
  open_.record.result = result;
  list_->list(open_);
}

void Trace::waits() {
  if (!rescuing_) set_result(RequestResult::Waiting);
}

void Trace::set_rescuing(bool rescuing) {
  if (std::exchange(rescuing_, rescuing) == rescuing) return;
  std::uint64_t& count = service_->meter.totals.rescuing;
  rescuing ? ++count : --count;
  set_result(rescuing ? RequestResult::Rescuing : RequestResult::Running);
}

void Trace::started(const Attempt& attempt) {
  RequestRecord& record = open_.record;
  if (record.attempts.size() == kAttemptsKeptMax) {
    record.attempts.pop_back();
    record.attempts_left_out = record.attempts_left_out.value_or(0) + 1;
  }
  record.attempts.push_back({.id = attempt.id,
                             .node = attempt.server->config.name,
                             .start_ms = ms_until(attempt.began),
                             .continues = attempt.continues});
  if (!rescuing_) set_result(RequestResult::Running);
}

/// Null: it was left out.
AttemptRecord* Trace::record_of(const Attempt& attempt) {
  const auto found = std::ranges::find(open_.record.attempts, attempt.id, &AttemptRecord::id);
  return found == open_.record.attempts.end() ? nullptr : &*found;
}

void Trace::progressed(const Attempt& attempt, const Answer* answer) {
  if (writing_ != attempt.id) {
    writing_ = attempt.id;
    writer_ = attempt.server;
    open_.record.streamed = answer != nullptr;
    AttemptRecord* record = answer == nullptr ? nullptr : record_of(attempt);
    if (record != nullptr) record->first_token_ms = ms_until(attempt.moved_at);
  }
  if (answer == nullptr || operation_.empty() || answer->tokens() == tokens_) return;
  if (!first_token_at_) {
    first_token_at_ = attempt.moved_at;
    open_.record.first_token_ms = ms_until(attempt.moved_at);
    service_->meter.count_first_token(attempt.moved_at - open_.arrived);
  }
  last_token_at_ = attempt.moved_at;
  count_output(answer->tokens());
}

/// The answer has so many tokens now. They are fewer than before if it has begun anew.
void Trace::count_output(std::uint64_t tokens) {
  const std::uint64_t more = tokens - std::min(tokens, std::exchange(tokens_, tokens));
  service_->meter.totals.tokens.output += more;
  writer_->traffic.tokens.output += more;
}

void Trace::ended(const Attempt& attempt, const AttemptReport& report) {
  AttemptRecord* record = record_of(attempt);
  if (record == nullptr) return;
  record->end = report.end;
  record->end_ms = ms_until(attempt.began + report.took);
  if (report.status != 0) record->status = report.status;
}

void Trace::broke(const Attempt& attempt, const Break& why) {
  AttemptRecord* record = why.text.empty() ? nullptr : record_of(attempt);
  if (record != nullptr) record->error = as_listed(why.text);
}

void Trace::given_up(const Attempt& attempt, std::string_view cause) {
  if (AttemptRecord* record = record_of(attempt)) record->cause = cause;
}

void Trace::count_tokens(const Answer* answer) {
  RequestRecord& record = open_.record;
  const ReportedTokens& reported = answer != nullptr ? answer->reported() : in_body_;
  // The usage of a continuation has only the rest, and that of a cut stream only its start.
  const bool is_exact =
      reported.output() && (answer == nullptr || (answer->is_whole() && !answer->has_switched()));
  if (is_exact) count_output(*reported.output());
  if (is_exact || answer != nullptr) {
    record.output_tokens = tokens_;
    record.output_tokens_estimated = !is_exact;
  }
  record.prompt_tokens = reported.prompt();
  record.cached_tokens = reported.cached();
  for (TokenTotals* totals : {&service_->meter.totals.tokens, &writer_->traffic.tokens}) {
    totals->prompt += record.prompt_tokens.value_or(0);
    // Ollama's Responses API always says 0, whatever its cache has.
    if (record.cached_tokens > 0U)
      totals->cached = totals->cached.value_or(0) + *record.cached_tokens;
  }
}

void Trace::note_rescue(const RescueReport& rescue) {
  RequestRecord& record = open_.record;
  const bool is_saved = std::holds_alternative<Saved>(rescue.result);
  if (const auto server = service_->pool.find(rescue.server)) {
    ++(is_saved ? server->traffic.saved : server->traffic.lost);
  }
  if (record.result == RequestResult::Refused) return;
  record.result = is_saved ? RequestResult::Saved : RequestResult::Lost;
  record.reason = std::visit([](auto one) { return name_of(one); }, rescue.result);
  if (rescue.pause > Duration{0}) record.pause_ms = ms_until(open_.arrived + rescue.pause);
}

void Trace::count_times() {
  const RequestRecord& record = open_.record;
  const std::string_view model = record.model ? std::string_view(*record.model) : "";
  Meter::Ended ended{.operation = operation_,
                     .model = without_default_tag(model),
                     .model_is_listed = lists_model(service_->config()->models, model) ||
                                        (writer_ && lists_model(writer_->config.models, model)),
                     .took = list_->outside().now() - open_.arrived};
  if (record.result != RequestResult::Ok && record.result != RequestResult::Saved) {
    ended.error = name_of(record.result);
  }
  if (first_token_at_) ended.first_token = *first_token_at_ - open_.arrived;
  if (first_token_at_ && tokens_ > 1) {
    ended.per_token = (last_token_at_ - *first_token_at_) / static_cast<std::int64_t>(tokens_ - 1);
  }
  service_->meter.count(ended);
}

void Trace::finish(const Answer* answer, const std::optional<RescueReport>& rescue,
                   bool client_left, std::uint64_t request_bytes) {
  RequestRecord& record = open_.record;
  set_rescuing(false);
  record.origin.bytes = request_bytes;
  if (record.result != RequestResult::Refused) {
    const bool is_rejected = record.status >= status::kBadRequest;
    record.result = client_left   ? RequestResult::Left
                    : is_rejected ? RequestResult::Rejected
                                  : RequestResult::Ok;
  }
  if (rescue) note_rescue(*rescue);
  if (writer_ && !operation_.empty()) count_tokens(answer);
  if (!operation_.empty()) count_times();
  close();
}

void Trace::close() {
  is_closed_ = true;
  writer_.reset();
  open_.record.took_ms = ms_until(list_->outside().now());
  list_->close(open_);
}

}  // namespace fettle::gateway
