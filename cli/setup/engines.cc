#include "cli/setup/engines.h"

#include <nlohmann/json.hpp>

#include "base/text.h"
#include "cli/setup/model_list.h"
#include "cli/setup/words.h"

namespace fettle::cli::setup {
namespace {

using nlohmann::json;

constexpr int kOk = 200, kUnauthorized = 401, kForbidden = 403, kNotFound = 404;
constexpr int kBadRequest = 400, kServerError = 500, kNotImplemented = 501;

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

bool is_refused(const Answers& answers, const std::string& path) {
  const int status = status_of(answers, path);
  return status == kUnauthorized || status == kForbidden;
}

/// A switch in llama.cpp's /props. Absent: the server does not tell it.
std::optional<bool> property(const Answers& answers, const char* name) {
  const json props = json::parse(body_of(answers, "/props"), nullptr, false);
  if (!props.contains(name) || !props[name].is_boolean()) return std::nullopt;
  return props[name].get<bool>();
}

bool is_router(const Answers& answers) { return text_in(answers, "/props", "/role") == "router"; }

/// By /props, which also tells it where the list of models is empty, or a key or a load hides it.
bool is_llamacpp(const Answers& answers) {
  if (!answers.contains("/props")) return false;
  const std::string& body = answers.at("/props").body;
  return (body.contains("\"default_generation_settings\"") && body.contains("\"model_path\"")) ||
         (body.contains("\"Invalid API Key\"") && body.contains("\"authentication_error\"")) ||
         (body.contains("\"Loading model\"") && body.contains("\"unavailable_error\""));
}

bool is_litellm(const Answers& answers) {
  return body_of(answers, kLiteLlmHealth).contains("I'm alive");
}

bool is_gateway(const Answers& answers) {
  return status_of(answers, "/props") == kForbidden &&
         answers.at("/props").body.contains("\"path_not_allowed\"");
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
  if (is_llamacpp(answers)) return {"llamacpp", "/props responds as llama.cpp does"};
  if (text_in(answers, "/info", "/router") == "text-generation-router") {
    return {"tgi", "/info names this engine"};
  }
  if (text_in(answers, "/v1/models", "/object") == "list") {
    if (owner == "organization_owner" ||
        text_in(answers, "/props", "/error").starts_with("Unexpected endpoint")) {
      return {"lmstudio", "the server responds as LM Studio does"};
    }
    // A canary would swap models at a llama-swap whose list does not show the loaded one.
    const bool hides_loaded =
        owner == "llama-swap" && text_in(answers, "/v1/models", "/data/0/status/value").empty();
    const bool ollama = !text_in(answers, "/api/version", "/version").empty() && !hides_loaded;
    if (ollama) return {"ollama", "/api/version and /v1/models respond as Ollama does"};
    return {"generic", "/v1/models lists models, but names no known engine"};
  }
  // A web server that answers every path with 200 is not Triton.
  if (status_of(answers, "/v2/health/live") == kOk && status_of(answers, "/info") != kOk) {
    return {"triton", "/v2/health/live responds"};
  }
  return {};
}

/// The first request that was refused. At a server that is no known engine only /v1/models counts.
std::string refusal_in(const Answers& answers, bool known) {
  for (const char* path : kQuestions) {
    if (is_refused(answers, path)) {
      return "status " + std::to_string(status_of(answers, path)) + " at " + path;
    }
    if (!known) break;
  }
  return "";
}

/// Engines keep /health open, and refuse with `{"error": …}`. Most web applications do not.
bool refuses_as_engine(const Answers& answers) {
  if (!is_refused(answers, "/v1/models") || status_of(answers, "/health") != kOk) return false;
  const json body = json::parse(answers.at("/v1/models").body, nullptr, false);
  return body.contains("error") && body.size() == 1;
}

bool lacks_metrics(const Answers& answers, const std::string& engine) {
  if (const auto on = property(answers, "endpoint_metrics")) return !*on;
  const int status = status_of(answers, "/metrics");
  if (engine == "vllm" && status == kOk) return !body_of(answers, "/metrics").contains("vllm:");
  const bool off = status == kNotFound || status == kNotImplemented;
  return off && has({"llamacpp", "sglang", "vllm"}, engine);
}

/// llama.cpp's /metrics wakes a model that sleeps, and hangs while the server does.
bool may_ask_metrics(const Answers& answers) {
  if (property(answers, "is_sleeping").value_or(false) || is_router(answers)) return false;
  if (property(answers, "endpoint_metrics").has_value()) return false;
  const bool untold = !answers.contains("/props") || is_refused(answers, "/props");
  return !untold || engine_of(answers).first != "llamacpp";
}

}  // namespace

bool is_asked(const std::string& path, const Answers& answers) {
  if (is_gateway(answers)) return false;
  if (path == "/metrics") return may_ask_metrics(answers);
  // SGLang's /health generates a token.
  if (path == "/health" || path == kLiteLlmHealth) {
    return has({"", "generic"}, engine_of(answers).first) && !is_litellm(answers);
  }
  // A key may guard the inference paths alone. A GET there computes nothing.
  if (path == "/v1/chat/completions") return has({"tgi", "generic"}, engine_of(answers).first);
  return true;
}

bool asks_for_tls(const Answer& answer) {
  const std::string body = lower_case(answer.body);
  return answer.status == kBadRequest &&
         (body.contains("https") || body.contains("ssl") || body.contains("tls"));
}

Identity identify(const Answers& answers) {
  if (is_gateway(answers)) return {.answers = true, .is_gateway = true};
  Identity identity{.answers = !answers.empty()};
  std::tie(identity.engine, identity.evidence) = engine_of(answers);
  const ModelList models = read_model_list(body_of(answers, "/v1/models"));
  identity.several_models =
      models.several || is_router(answers) || has({"ollama", "lmstudio"}, identity.engine);
  if (!identity.several_models && !has({"", "generic"}, identity.engine)) {
    identity.model = models.only;
  }
  identity.refusal = refusal_in(answers, !identity.engine.empty());
  identity.needs_key = !identity.refusal.empty();
  identity.hidden_by_key = identity.engine.empty() && refuses_as_engine(answers);
  identity.lacks_metrics = models.lacks_metrics || lacks_metrics(answers, identity.engine);
  const bool has_slots = identity.engine == "llamacpp" && !models.lacks_slots &&
                         property(answers, "endpoint_slots").value_or(true);
  identity.lacks_progress = identity.lacks_metrics && !has_slots;
  const int listed = status_of(answers, "/v1/models");
  identity.lacks_health = listed == kOk && status_of(answers, "/health") == kNotFound;
  identity.is_litellm = is_litellm(answers);
  if (!identity.several_models) identity.listed_model = models.only;
  identity.listed_ids = models.ids;
  identity.starting = listed >= kServerError;
  return identity;
}

void identify_by_command(const std::string& command, Identity& identity) {
  static constexpr std::array<std::pair<const char*, const char*>, 4> kCommands{
      {{"vllm", " vllm serve "},
       {"vllm", " vllm.entrypoints.openai.api_server "},
       {"sglang", " sglang serve "},
       {"sglang", " sglang.launch_server "}}};
  if (!identity.hidden_by_key) return;
  const std::string words = " " + joined(split(command, " /"), " ") + " ";
  for (const auto& [engine, start] : kCommands) {
    if (!words.contains(start)) continue;
    identity.engine = engine;
    identity.evidence = "the server's command names this engine";
    identity.hidden_by_key = false;
    identity.lacks_metrics = true;  // they need no key, and would have named it
    identity.lacks_progress = true;
    return;
  }
}

}  // namespace fettle::cli::setup
