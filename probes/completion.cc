// Happy path: line after line → each JSON object adds text → a whole answer that is one.
// Failures: an error within the answer, nothing that is an answer, no text of a working model.
#include "probes/completion.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "base/text.h"
#include "core/detect/engine_reading.h"
#include "gateway/formats/adapter.h"
#include "gateway/formats/failure.h"
#include "probes/engine_json.h"

namespace fettle::probes {
namespace {

using nlohmann::json;

using Path = std::vector<const char*>;

/// The value at the end of the path, or null.
const json* at(const json& from, const Path& path) {
  const json* value = &from;
  for (const char* name : path) {
    if (value->is_array()) {
      if (value->empty()) return nullptr;
      value = &value->front();
    }
    if (!value->is_object()) return nullptr;
    const auto found = value->find(name);
    if (found == value->end()) return nullptr;
    value = &*found;
  }
  return value->is_null() ? nullptr : value;
}

std::string text_at(const json& from, const Path& path) {
  const json* found = at(from, path);
  return found != nullptr && found->is_string() ? found->get<std::string>() : "";
}

/// Of whole responses, and of the APIs whose text the gateway does not read.
std::string text_of(const json& one) {
  static const std::vector<Path> kPlaces{{"choices", "text"},
                                         {"choices", "message", "content"},
                                         {"choices", "message", "reasoning_content"},
                                         {"choices", "message", "reasoning"},
                                         {"token", "text"},
                                         {"response"},
                                         {"message", "content"},
                                         {"message", "thinking"},
                                         {"thinking"},
                                         {"text_output"},
                                         {"generated_text"},
                                         {"content"}};
  for (const Path& place : kPlaces) {
    if (std::string text = text_at(one, place); !text.empty()) return text;
  }
  return "";
}

/// The count of written tokens, as OpenAI's API, Ollama and llama.cpp report it; 0: there is none.
std::size_t tokens_reported_in(const json& one) {
  static const std::vector<Path> kPlaces{
      {"usage", "completion_tokens"}, {"eval_count"}, {"timings", "predicted_n"}};
  for (const Path& place : kPlaces) {
    const json* tokens = at(one, place);
    if (tokens != nullptr && tokens->is_number_unsigned()) return tokens->get<std::size_t>();
  }
  return 0;
}

bool is_blank(std::string_view text) {
  return text.find_first_not_of(" \t\r\n") == std::string_view::npos;
}

/// Of numbers, or of rows of them.
bool has_no_number(const json& data) {
  const auto is_none = [](const json& one) { return one.is_null(); };
  return std::ranges::any_of(data, [&](const json& one) {
    return is_none(one) || (one.is_array() && std::ranges::any_of(one, is_none));
  });
}

bool is_event_field(std::string_view line) {
  constexpr std::array<std::string_view, 6> kFields{"data:",  "error:", ":",
                                                    "event:", "id:",    "retry:"};
  return std::ranges::any_of(kFields, [&](auto field) { return line.starts_with(field); });
}

/// A line of an event stream, or of JSON; else the whole answer is one JSON text.
bool is_streamed(std::string_view line) {
  return is_blank(line) || json::accept(line) || is_event_field(line);
}

/// Whether more events must follow, in the formats of Ollama, llama.cpp and TGI. Nothing: this
/// event does not say.
std::optional<bool> promises_more(const json& event) {
  for (const char* name : {"done", "stop"}) {
    const json* ends = at(event, {name});
    if (ends != nullptr && ends->is_boolean()) return !ends->get<bool>();
  }
  if (!event.contains("generated_text")) return std::nullopt;
  return event.at("generated_text").is_null();
}

}  // namespace

core::Outcome outcome_of_status(int status) {
  if (status >= 200 && status < 300) return core::Outcome::Pass;
  const gateway::Failure failure = gateway::failure_of(status);
  if (failure == gateway::Failure::Full) return core::Outcome::Full;
  return failure == gateway::Failure::Request ? core::Outcome::CannotProbe
                                              : core::Outcome::BadStatus;
}

std::string status_with_advice(int status, const std::string& message) {
  constexpr int kUnauthorized = 401, kDenied = 403;
  const std::string said =
      "status " + std::to_string(status) + (message.empty() ? "" : ": " + printable(message));
  if (status != kUnauthorized && status != kDenied) return said;
  return "the node wants an API key: set `auth` at the service, or check its secret (" + said + ")";
}

bool Completion::take(std::string_view bytes, core::Duration since) {
  bytes_ += bytes.size();
  last_ = since;
  if (bytes_ > kBytesMax) return false;
  const std::size_t searched = kept_.size();
  kept_ += bytes;
  if (one_text_) return true;
  std::size_t from = 0;
  for (std::size_t end = kept_.find('\n', searched); end != std::string::npos;
       end = kept_.find('\n', from)) {
    if (++lines_ > kLinesMax) return false;
    const std::string whole = kept_.substr(from, end - from);
    one_text_ = !any_ && !is_streamed(whole);
    if (one_text_) break;
    line(whole, since);
    from = end + 1;
  }
  kept_.erase(0, from);
  return true;
}

void Completion::line(std::string_view text, core::Duration since) {
  std::string joined;
  const auto fields = gateway::fields_of_event(gateway::Framing::ServerSentEvents, text, joined);
  const bool is_field = is_event_field(text);
  has_events_ = has_events_ || is_field;
  if (is_blank(text)) return event_name_.clear();
  if (text.starts_with("event:")) event_name_ = fields.name;
  if (is_field) text = fields.data;
  while (text.starts_with(' ')) text.remove_prefix(1);
  while (text.ends_with('\r') || text.ends_with(' ')) text.remove_suffix(1);
  if (is_field && (fields.name == "error" || event_name_ == "error")) {
    if (text.empty() && !error_.empty()) return;
    const json said = parse_json(text);
    const json* error = at(said, {"error"});
    return failed(error != nullptr ? *error : said.is_discarded() ? json(text) : said);
  }
  if (!text.empty()) piece(text, since);
}

/// Named events, such as the pings of sse-starlette, may hold any text.
void Completion::not_json(std::string_view text) {
  constexpr std::size_t kWordBytesMax = 16;
  const bool is_cut = text.starts_with('{');
  if (!is_cut && !event_name_.empty() && event_name_ != "message") return;
  const bool is_word = !is_cut && text.size() <= kWordBytesMax && !text.contains(' ') &&
                       !lower_case(std::string(text)).contains("error");
  (is_word ? has_word_ : garbled_) = true;
}

void Completion::piece(std::string_view text, core::Duration since) {
  const json one = parse_json(text);
  const bool has_choices = at(one, {"choices"}) != nullptr;
  std::string event(text);
  std::ranges::replace(event, '\n', ' ');  // a whole response may have many lines
  std::string joined;
  const gateway::EventParts parts =
      gateway::adapter_of(has_choices ? gateway::Api::Chat : gateway::Api::OllamaChat)
          .read(gateway::Framing::JsonLines, event, joined);
  if (parts.is == gateway::EventIs::Error) {
    const json* error = at(one, {"error"});
    if (error != nullptr || !has_choices) return failed(error != nullptr ? *error : one);
    aborted_ = true;
  }
  finished_ = finished_ || parts.ends_answer();
  if (parts.malformed && one.is_discarded() && (has_events_ || any_)) not_json(text);
  const bool listed = one.is_array() && !one.empty() && one.front().is_object();  // TGI's
  if (!one.is_object() && !listed) return;
  if (const json* took = at(one, {"load_duration"}); took != nullptr && took->is_number_integer()) {
    load_duration_ = std::chrono::nanoseconds(took->get<std::int64_t>());
  }
  constexpr std::array kSigns{"choices", "response",    "message", "token",
                              "outputs", "text_output", "content", "generated_text"};
  any_ = any_ ||
         std::ranges::any_of(kSigns, [&](const char* name) { return at(one, {name}) != nullptr; });
  for (const char* name : {"model", "model_name"}) {
    if (std::string model = text_at(one, {name}); !model.empty()) model_ = std::move(model);
  }
  chosen_ = chosen_ || has_choices;
  promises_more_ = promises_more(one).value_or(promises_more_);
  // Ollama's /v1/completions leaves out what a model thinks.
  raw_ = raw_ || (text_at(one, {"object"}) == "text_completion" &&
                  text_at(one, {"system_fingerprint"}) != "fp_ollama");
  if (const json* data = at(one, {"outputs", "data"}); data != nullptr && data->is_array()) {
    no_number_ = no_number_ || has_no_number(*data);
    finished_ = labels_ = true;
    std::string words;
    for (const json& word : *data) {
      if (word.is_string()) words += word.get<std::string>() + " ";
    }
    return wrote(words.empty() ? "data" : words, since);
  }
  const std::string streamed =
      gateway::spans::text_of(parts.has_text() ? parts.text : parts.reasoning);
  wrote(streamed.empty() ? text_of(one) : streamed, since);
  if (const std::size_t tokens = tokens_reported_in(one); tokens > 0) {
    tokens_ = std::max(tokens_, std::min(tokens, kBytesMax));  // a false count must not overflow
    counted_ = true;
  }
}

void Completion::failed(const json& error) {
  error_ = error.is_string() ? error.get<std::string>() : text_at(error, {"message"});
  if (error_.empty()) error_ = "no reason given";
  const json* code = at(error, {"code"});
  if (code != nullptr && code->is_number_integer()) error_code_ = code->get<int>();
  // A request that got tokens was not refused. vLLM 0.10 gives 400 when its engine dies in a
  // stream.
  constexpr int kOk = 200, kOverloaded = 529;
  const bool full = gateway::failure_of(kOk, dump_json(error)) == gateway::Failure::Full;
  if (first_ && outcome_of_status(error_code_) != core::Outcome::Full) error_code_ = 0;
  if (error_code_ == 0 && full) error_code_ = kOverloaded;  // TGI and Ollama have no code
  any_ = true;
}

void Completion::wrote(const std::string& text, core::Duration since) {
  if (text.empty()) return;
  gap_ = first_ ? std::max(gap_, since - last_token_) : gap_;
  if (!first_) first_ = since;
  last_token_ = since;
  ++tokens_;
  ++events_;
  text_ = beginning(text_ + text, text_max_);
}

std::optional<Completion::Result> Completion::error(int status) const {
  using core::Outcome;
  const Outcome by_status = outcome_of_status(status);
  if (by_status != Outcome::Pass) return Result{by_status, status_with_advice(status, error_)};
  if (error_.empty()) return std::nullopt;
  const bool full = outcome_of_status(error_code_) == Outcome::Full;
  return Result{full ? Outcome::Full : Outcome::BadBody,
                "an error in its response: " + printable(error_)};
}

Completion::Result Completion::judge(int status, const std::string& question) {
  using core::Outcome;
  if (!kept_.empty()) line(std::exchange(kept_, {}), last_);
  if (auto told = error(status)) return *std::move(told);
  if (!any_ && (garbled_ || has_word_)) {
    return {Outcome::BadBody, "its stream is not JSON: for plain text, use an `http` probe"};
  }
  if (garbled_) return {Outcome::BadBody, "its stream has data that is not JSON"};
  if (bytes_ == 0 || (!any_ && finished_)) return {Outcome::BadBody, "the response is empty"};
  if (!any_) {
    return {Outcome::BadBody, "the response is no completion: is `request.path` right?", true};
  }
  if (!finished_ && (chosen_ || promises_more_ || tokens_ == 0)) {
    return {Outcome::BadBody, "its response broke off"};
  }
  if (aborted_) return {Outcome::BadBody, "the engine aborted its response"};
  return judge_text(question);
}

bool Completion::is_broken_stream() const {
  // TGI refuses a stream's request with an event that has no code.
  const bool refused = error_.starts_with("Input validation error") ||
                       gateway::failure_of(error_code_) == gateway::Failure::Request;
  return !refused && (garbled_ || has_word_ || promises_more_ || (has_events_ && any_));
}

Completion::Result Completion::judge_text(const std::string& question) {
  using core::Outcome;
  if (!question.empty() && text_.starts_with(question)) text_.erase(0, question.size());
  if (no_number_) return {Outcome::Nonsense, "the response has a null where a number belongs"};
  if (raw_ && text_.empty() && tokens_ > 1) {
    return {Outcome::Nonsense, "it wrote " + std::to_string(tokens_) + " tokens and no text"};
  }
  return {Outcome::Pass, ""};
}

core::Values Completion::readings() const {
  core::Values values{{"tokens", double(tokens_)}, {"text", text_}, {"gap", gap_}};
  if (first_) values["ttft"] = *first_;
  if (first_ && events_ > 1) {
    const auto later = std::int64_t(tokens_ - 1);
    values["tpot"] = (last_token_ - *first_) / later;
    if (counted_) values[core::kTokensPerEvent] = double(later) / double(events_ - 1);
  }
  if (!model_.empty()) values["model"] = model_;
  return values;
}

}  // namespace fettle::probes
