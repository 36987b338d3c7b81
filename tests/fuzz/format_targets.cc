// What the gateway reads of requests and streams: gateway/formats.
#include <algorithm>
#include <nlohmann/json.hpp>

#include "base/check.h"
#include "gateway/formats/failure.h"
#include "gateway/formats/json_spans.h"
#include "gateway/formats/method.h"
#include "gateway/formats/proof.h"
#include "gateway/formats/sample.h"
#include "tests/fuzz/targets.h"

namespace fettle::fuzz {
namespace {

namespace spans = gateway::spans;
using gateway::Api;

/// Nothing: it is no JSON, or only by nlohmann's leniency, or too deep for its comparison.
std::optional<nlohmann::json> strict_json(std::string_view text) {
  const auto opens = std::ranges::count(text, '[') + std::ranges::count(text, '{');
  if (opens > 200 || text.contains('\0') || text.starts_with('\xEF')) return std::nullopt;
  auto parsed = nlohmann::json::parse(text, nullptr, false);
  if (parsed.is_discarded()) return std::nullopt;
  return std::optional<nlohmann::json>(std::in_place, std::move(parsed));
}

nlohmann::json rebuilt_by_spans(std::string_view value) {
  spans::Scanner scan(value);
  nlohmann::json built;
  if (value.starts_with('{')) {
    built = nlohmann::json::object();
    scan.members(
        [&](std::string_view key) { built[std::string(key)] = rebuilt_by_spans(scan.value()); });
  } else if (value.starts_with('[')) {
    built = nlohmann::json::array();
    scan.items([&] { built.push_back(rebuilt_by_spans(scan.value())); });
  } else {
    built =
        nlohmann::json::parse(value.starts_with('"') ? spans::quote(spans::text_of(value)) : value);
  }
  FETTLE_ASSERT(!scan.failed());
  return built;
}

/// The bits of `choice` choose the method. All features are proven.
gateway::Continuation proven_by_bits(Api api, unsigned choice) {
  namespace method = gateway::method;
  method::Words words = {
      method::kText, method::kReasoning, method::kInThink, method::kAfterThink,  method::kTools,
      method::kStop, method::kLogprobs,  "budget=16",      method::kInReasoning, method::kJson};
  for (const char* word : {method::kFlags, method::kTrims, method::kEchoes}) {
    if ((choice & 1U) != 0) words.insert(word);
    choice >>= 1U;
  }
  gateway::Continuation continuation;
  continuation.proven["m"][method::key_of(api)] = words;
  return continuation;
}

/// The text up to the next form feed.
std::string_view next_page(std::string_view& input) {
  const std::string_view page = input.substr(0, input.find('\f'));
  input.remove_prefix(std::min(input.size(), page.size() + 1));
  return page;
}

void take_attempt(gateway::Answer& answer, gateway::Framing framing, std::string_view stream,
                  bool is_first) {
  std::string held;
  while (const std::size_t length = gateway::event_length(framing, stream)) {
    const std::string_view event = stream.substr(0, length);
    FETTLE_ASSERT(gateway::event_length(framing, event.substr(0, length - 1)) == 0);
    FETTLE_ASSERT(gateway::event_length(framing, stream, length - 1) == length);
    stream.remove_prefix(length);
    std::string out;
    const gateway::EventIs is = answer.take(event, out);
    // The end of an aborted stream is withheld like an error, so that the response can go on.
    const bool is_error = is == gateway::EventIs::Error || is == gateway::EventIs::Aborted;
    FETTLE_ASSERT(!is_error || out.empty());
    const bool overtakes = answer.hold() == gateway::Hold::Opening && out == event;  // a comment
    if (is_error || !is_first || overtakes) continue;
    held += event;
    FETTLE_ASSERT(held.starts_with(out));
    held.erase(0, out.size());
    FETTLE_ASSERT(held.empty() == (answer.hold() == gateway::Hold::None));
  }
  std::string out;
  answer.take(stream, out);
}

void classify_error(std::string_view error) {
  using gateway::Failure;
  FETTLE_ASSERT(error.empty() || gateway::failure_of(200, error) != Failure::None);
  // Only a message that begins as a server's report of a lost child process overrules a 400.
  const bool may_report_loss = error.starts_with("proxy error: ") ||
                               error.contains(R"("do embedding request: )") ||
                               error.contains(R"("health resp: )");
  const Failure of_request = gateway::failure_of(400, error);
  FETTLE_ASSERT(of_request == Failure::Request || (of_request == Failure::Died && may_report_loss));
  const Failure of_server = gateway::failure_of(500, error);
  FETTLE_ASSERT(of_server != Failure::None && of_server != Failure::Request);
}

}  // namespace

bool run_json_spans(std::string_view input) {
  const std::string with = spans::with_member(input, "a", "1");
  const std::string without = spans::without_member(input, "a");
  spans::text_of(spans::last_item(input));
  auto parsed = strict_json(input);
  if (!parsed) return false;
  FETTLE_ASSERT(rebuilt_by_spans(spans::Scanner(input).value()) == *parsed);
  if (!parsed->is_object()) return true;
  (*parsed)["a"] = 1;
  FETTLE_ASSERT(nlohmann::json::parse(with) == *parsed);
  parsed->erase("a");
  FETTLE_ASSERT(nlohmann::json::parse(without) == *parsed);
  return true;
}

bool run_gateway_requests(std::string_view input) {
  const std::string_view method = next_page(input);
  const std::string_view path = next_page(input);
  const std::string_view content_type = next_page(input);
  const gateway::Route route = gateway::route_of(method, path);
  const gateway::RequestFacts facts = gateway::read_request(route.api, content_type, input);
  FETTLE_ASSERT(facts.model.size() <= 1024 && gateway::stored_id_in(input).size() <= 1024);
  if (route.is == gateway::Route::Is::Closed) return false;
  FETTLE_ASSERT(!path.contains("/../") && !path.ends_with("/..") && !path.contains("//"));
  return true;
}

bool run_gateway_streams(std::string_view input) {
  if (input.size() < 2) return false;
  const auto api = static_cast<Api>(input[0] & 7);
  const auto proven = proven_by_bits(api, static_cast<unsigned char>(input[1]));
  const bool is_lines = api == Api::OllamaChat || api == Api::OllamaGenerate;
  const auto framing = is_lines ? gateway::Framing::JsonLines : gateway::Framing::ServerSentEvents;
  const bool holds = (input[1] & 8) == 0;
  input.remove_prefix(2);
  const std::string_view body = next_page(input);
  gateway::Answer answer(api, framing, {holds, holds, holds});
  gateway::Proof proof("vllm", "m");
  bool has_continued = false;
  for (int attempt = 0; attempt < 4 && !input.empty(); ++attempt) {
    const std::string_view stream = next_page(input);
    proof.responded(200, "text/event-stream", stream);
    classify_error(stream);
    gateway::has_text_that_ends_in_run(stream);
    take_attempt(answer, framing, stream, attempt == 0);
    if (answer.closing_events(body)) break;
    const auto rest = answer.rest(body, proven);
    if (!rest) break;
    has_continued |= rest->body.has_value();
    // The text is the engine's, which may be no UTF-8.
    const auto is_ascii = [](char c) { return (c & 0x80) == 0; };
    if (rest->body && std::ranges::all_of(*rest->body, is_ascii) && strict_json(body)) {
      FETTLE_ASSERT(nlohmann::json::accept(*rest->body));
    }
    answer.switch_to(body, proven);
  }
  return has_continued;
}

}  // namespace fettle::fuzz
