#include "gateway/formats/failure.h"

#include <algorithm>
#include <array>

#include "base/text.h"
#include "gateway/formats/json_spans.h"

namespace fettle::gateway {
namespace {

/// What the engines write where their status says too little. No engine uses another one's words
/// in another sense, so the table also holds for a service that does not name its engine.
struct EngineWords {
  std::string_view words;
  Failure mean;
};
constexpr std::string_view kEngineCoreDied = "EngineCore encountered an issue";
constexpr std::array kEngineWords{
    // Ollama. A runner that "has terminated" could not load its model, which is no death.
    EngineWords{"model runner has unexpectedly stopped", Failure::Died},
    EngineWords{"an error was encountered while running the model", Failure::Died},
    EngineWords{"server busy", Failure::Full},
    // vLLM
    EngineWords{kEngineCoreDied, Failure::Died},
    // TGI
    EngineWords{"overloaded", Failure::Full},
};

/// A web server has lost its child: Ollama during embeddings, with status 400, and llama.cpp's
/// router. Only the beginning counts, since the refusal of a request may repeat a user's text.
bool has_lost_child(std::string_view body) {
  std::string_view error = spans::member(body, "error");
  if (error.starts_with('{')) error = spans::member(error, "message");
  return body.starts_with("proxy error: ") || error.starts_with(R"("do embedding request: )") ||
         error.starts_with(R"("health resp: )");
}

Failure failure_by_status(std::int64_t status) {
  constexpr int kFirstError = 400, kFirstServerError = 500;
  constexpr int kTooMany = 429, kUnavailable = 503, kOverloaded = 529;
  constexpr int kFailedDependency = 424;  // TGI's, for an engine that broke
  constexpr int kNotImplemented = 501;    // llama.cpp's, for what it was not started for
  if (status < kFirstError) return Failure::None;
  if (status == kTooMany || status == kUnavailable || status == kOverloaded) return Failure::Full;
  if (status == kFailedDependency) return Failure::Server;
  return status < kFirstServerError || status == kNotImplemented ? Failure::Request
                                                                 : Failure::Server;
}

std::int64_t code_in_error(std::string_view error) {
  error.remove_prefix(std::min(error.find('{'), error.size()));
  const std::string_view inner = spans::member(error, "error");
  return spans::integer_of(spans::member(inner.starts_with('{') ? inner : error, "code"))
      .value_or(0);
}

}  // namespace

Failure failure_of(int status, std::string_view error) {
  const Failure by_status = failure_by_status(status);
  if (has_lost_child(error)) return Failure::Died;
  if (error.empty() || by_status == Failure::Request || by_status == Failure::Full) {
    return by_status;
  }
  for (const EngineWords& known : kEngineWords) {
    if (error.contains(known.words)) return known.mean;
  }
  // An event's other codes mean nothing: vLLM 0.10 gives 400 for any exception.
  const bool is_full =
      by_status == Failure::None && failure_by_status(code_in_error(error)) == Failure::Full;
  return is_full ? Failure::Full : Failure::Server;
}

bool precedes_exit(std::string_view error) { return error.contains(kEngineCoreDied); }

std::string message_of_error(std::string_view error) {
  constexpr std::size_t kMessageBytesMax = 200;
  if (error.starts_with("data:") || error.starts_with("event:") || error.starts_with("error:"))
    error.remove_prefix(std::min(error.find('{'), error.size()));
  for (const std::string_view key : {"response", "error", "detail", "message"}) {
    const std::string_view inner = spans::member(error, key);
    if (inner.starts_with('{') || inner.starts_with('"')) error = inner;
  }
  std::string text = error.starts_with('"') ? spans::text_of(error) : std::string(error);
  std::ranges::replace(text, '\n', ' ');
  return beginning(printable(beginning(std::move(text), kMessageBytesMax)), kMessageBytesMax);
}

}  // namespace fettle::gateway
