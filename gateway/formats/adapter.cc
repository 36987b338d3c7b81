#include "gateway/formats/adapter.h"

#include <algorithm>

namespace fettle::gateway {
namespace {

/// Messages counts these beside the other tokens of the prompt.
constexpr std::string_view kCacheReadTokens = "cache_read_input_tokens";

}  // namespace

const Adapter& adapter_of(Api api) {
  switch (api) {
#define FETTLE_ADAPTER(name, function) \
  case Api::name:                      \
    return function();
#include "gateway/formats/adapters.inc"
#undef FETTLE_ADAPTER
  }
  return other_adapter();
}

const char* method::key_of(Api api) { return adapter_of(api).dialect.key; }

EventParts Adapter::read(Framing framing, std::string_view event, std::string& joined) const {
  const EventFields fields = fields_of_event(framing, event, joined);
  EventParts parts;
  parts.data = fields.data;
  if (fields.name == "error") {
    parts.is = EventIs::Error;
  } else if (fields.data.empty() || fields.name == "ping") {
    parts.is = EventIs::Idle;
  } else if (fields.data.starts_with("[DONE]")) {
    parts.is = EventIs::Last;
  } else {
    spans::Scanner scan(fields.data);
    parts.is = decode(scan, parts);
    if (parts.is != EventIs::Error && (scan.failed() || !fields.data.starts_with('{'))) {
      parts = {.data = fields.data, .is = EventIs::Tokens, .malformed = true, .opaque = true};
    }
  }
  return parts;
}

Usage Adapter::usage_in(std::string_view usage) const {
  Usage counted;
  std::int64_t cached = 0;
  spans::Scanner scan(usage);
  scan.members([&](std::string_view key) {
    if (key == dialect.prompt_tokens) counted.prompt = spans::integer_of(scan.value());
    if (key == dialect.output_tokens) counted.output = spans::integer_of(scan.value()).value_or(0);
    if (key == kCacheReadTokens) cached = spans::integer_of(scan.value()).value_or(0);
  });
  if (counted.prompt) *counted.prompt += cached;
  return counted;
}

std::string with_count_moved(std::string_view object, std::string_view key, std::int64_t more) {
  const std::string_view value = spans::member(object, key);
  const auto count = spans::integer_of(value);
  if (!count) return std::string(object);
  return spans::spliced(object, value, std::to_string(std::max<std::int64_t>(*count + more, 0)));
}

std::string Adapter::corrected_usage(std::string_view usage, std::int64_t spent) const {
  std::string corrected = with_count_moved(usage, dialect.prompt_tokens, -spent);
  corrected = with_count_moved(corrected, dialect.output_tokens, spent);
  const auto prompt = spans::integer_of(spans::member(corrected, dialect.prompt_tokens));
  const std::string details = std::string(dialect.prompt_tokens) + "_details";
  const std::string_view cached = spans::member(spans::member(corrected, details), "cached_tokens");
  if (!prompt || spans::integer_of(cached).value_or(0) <= std::max<std::int64_t>(*prompt, 0)) {
    return corrected;
  }
  return spans::spliced(corrected, cached, std::to_string(*prompt));
}

std::string_view Adapter::format_in(const AskedFor& /*asked*/) const { return {}; }

std::optional<Edits> Adapter::with_answer(const AskedFor& /*asked*/, const Written& /*written*/,
                                          const method::Words& /*words*/) const {
  return std::nullopt;
}

std::unique_ptr<Splice> Adapter::splice(const Joint& /*joint*/) const { return nullptr; }

std::string Adapter::closing(Framing /*framing*/, const Transcript& /*transcript*/,
                             const Ending& /*ending*/) const {
  return "";
}

std::string Adapter::sign_of_life(Framing /*framing*/, const Transcript& /*transcript*/) const {
  return "";
}

std::string Adapter::error_event(Framing framing, const Transcript& /*transcript*/,
                                 std::string_view code, std::string_view message) const {
  return framed(framing, error_body(api, 502, code, message));
}

bool Adapter::is_aborted(std::string_view response) const {
  if (api == Api::OllamaChat || api == Api::OllamaGenerate)
    return spans::member(response, "done") == "false";
  if (!is_continuable()) return false;
  bool aborted = false;
  spans::Scanner scan(spans::member(response, "choices"));
  scan.items([&] {
    const std::string_view choice = scan.value();
    const std::string_view reason = spans::member(choice, "finish_reason");
    aborted |= is_failure_reason(reason);
    if (reason != "null") return;
    // This is Ollama's `done: false` at `/v1`. Some servers give a good response no reason either.
    const std::string_view message = spans::member(choice, "message");
    aborted |= message == R"({"role":"assistant","content":""})" ||
               message == R"({"role":"","content":""})";
  });
  return aborted;
}

}  // namespace fettle::gateway
