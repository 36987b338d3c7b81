#include "cli/setup/engines.h"

#include <nlohmann/json.hpp>

#include "cli/setup/words.h"

namespace fettle::cli::setup {
namespace {

using nlohmann::json;

constexpr int kOk = 200, kUnauthorized = 401, kForbidden = 403, kNotFound = 404;
constexpr std::size_t kModelBytesMax = 200;

int status_of(const Answers& answers, const std::string& path) {
  return answers.contains(path) ? answers.at(path).status : 0;
}

std::string body_of(const Answers& answers, const std::string& path) {
  return status_of(answers, path) == kOk ? answers.at(path).body : "";
}

/// The text at a place in a JSON answer; empty: there is none.
std::string text_in(const Answers& answers, const std::string& path, const char* place) {
  const json body = json::parse(body_of(answers, path), nullptr, false);
  const json::json_pointer at(place);
  return body.contains(at) && body[at].is_string() ? body[at].get<std::string>() : "";
}

/// The engine and the evidence. Triton comes first: it may show the counters of a vLLM inside it.
std::pair<std::string, std::string> engine_of(const Answers& answers) {
  static constexpr std::array<std::pair<const char*, const char*>, 5> kCounters{
      {{"triton", "\nnv_inference_"},
       {"vllm", "\nvllm:"},
       {"sglang", "\nsglang:"},
       {"llamacpp", "\nllamacpp:"},
       {"tgi", "\ntgi_"}}};
  const std::string metrics = "\n" + body_of(answers, "/metrics");
  for (const auto& [engine, counter] : kCounters) {
    if (metrics.contains(counter)) return {engine, "/metrics has the counters of this engine"};
  }
  const std::string owner = text_in(answers, "/v1/models", "/data/0/owned_by");
  if (has({"vllm", "sglang", "llamacpp"}, owner)) return {owner, "/v1/models names this engine"};
  if (text_in(answers, "/info", "/router") == "text-generation-router") {
    return {"tgi", "/info names this engine"};
  }
  if (text_in(answers, "/v1/models", "/object") == "list") {
    const bool ollama = !text_in(answers, "/api/version", "/version").empty();
    if (ollama) return {"ollama", "/api/version and /v1/models answer as Ollama does"};
    return {"generic", "/v1/models lists models, but names no known engine"};
  }
  // A web server that answers every path with 200 is not Triton.
  if (status_of(answers, "/v2/health/live") == kOk && status_of(answers, "/info") != kOk) {
    return {"triton", "/v2/health/live answers"};
  }
  return {};
}

}  // namespace

Identity identify(const Answers& answers) {
  Identity identity{.answers = !answers.empty()};
  std::tie(identity.engine, identity.evidence) = engine_of(answers);
  const std::string model = text_in(answers, "/v1/models", "/data/0/id");
  const bool fixed = !has({"", "generic", "ollama"}, identity.engine);
  const bool fits_path = model.find_first_of("?#%") == std::string::npos && !model.contains("..");
  if (fixed && fits_path && model.size() <= kModelBytesMax && ascii(model) == model)
    identity.model = model;
  const int listed = status_of(answers, "/v1/models");
  identity.needs_key = listed == kUnauthorized || listed == kForbidden;
  identity.lacks_health = listed == kOk && status_of(answers, "/health") == kNotFound;
  return identity;
}

}  // namespace fettle::cli::setup
