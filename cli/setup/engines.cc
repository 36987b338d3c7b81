#include "cli/setup/engines.h"

#include <array>
#include <nlohmann/json.hpp>

#include "base/text.h"
#include "cli/setup/model_list.h"
#include "cli/setup/words.h"

namespace fettle::cli::setup {
namespace {

using nlohmann::json;

constexpr int kOk = 200, kUnauthorized = 401, kForbidden = 403, kNotFound = 404;
constexpr int kBadRequest = 400, kServerError = 500, kNotImplemented = 501;
constexpr int kRedirect = 300, kUnavailable = 503;

int status_of(const Answers& answers, const std::string& path) {
  return answers.contains(path) ? answers.at(path).status : 0;
}

std::string body_of(const Answers& answers, const std::string& path) {
  return status_of(answers, path) == kOk ? answers.at(path).body : "";
}

/// Of a server that no profile knows, the first that responds is its health path.
constexpr std::array kHealthPaths{"/health", "/readyz", "/healthz", "/ping", "/"};
/// Every server gets these, as far as they do no harm. The others follow while it is not known.
constexpr std::array kCommonQuestions{"/v1/models",   "/props",  "/metrics",
                                      "/api/version", "/info",   "/v2/health/live",
                                      kLiteLlmHealth, "/health", "/v1/chat/completions"};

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

bool is_router(const Answers& answers) {
  return text_at_place(body_of(answers, "/props"), "/role") == "router";
}

bool is_litellm(const Answers& answers) {
  return body_of(answers, kLiteLlmHealth).contains("I'm alive");
}

bool is_gateway(const Answers& answers) {
  return status_of(answers, "/props") == kForbidden &&
         answers.at("/props").body.contains("\"path_not_allowed\"");
}

bool passes(int status) { return status >= kOk && status < kRedirect; }

/// As a server does while it loads.
bool is_unready(int status) { return status >= kServerError && status != kNotImplemented; }

/// The first that passes, or will once the server is ready. Empty: none.
std::string own_health_path(const Answers& answers) {
  for (const char* path : kHealthPaths) {
    const int status = status_of(answers, path);
    const bool is_root = std::string_view(path) == "/";  // which may be broken for good
    if (passes(status) || (is_unready(status) && (!is_root || status == kUnavailable))) return path;
  }
  return "";
}

void take_own_api(const Answers& answers, Identity& identity) {
  identity.has_own_api = identity.judges_work = true;
  identity.health_path = own_health_path(answers);
  identity.only_metrics = body_of(answers, identity.health_path).starts_with("# HELP ");
  // Some frameworks give 500 for any path that they lack.
  identity.starting = is_unready(status_of(answers, identity.health_path)) ||
                      status_of(answers, "/v1/models") == kUnavailable;
}

/// The first request that was refused. At a server that is no known engine only /v1/models counts.
std::string refusal_in(const Answers& answers, bool known) {
  for (const char* path : kCommonQuestions) {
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
bool may_ask_metrics(const Answers& answers, const std::string& engine) {
  if (property(answers, "is_sleeping").value_or(false) || is_router(answers)) return false;
  if (property(answers, "endpoint_metrics").has_value()) return false;
  const bool untold = !answers.contains("/props") || is_refused(answers, "/props");
  return !untold || engine != "llamacpp";
}

}  // namespace

Words questions(const spec::Engines& engines) {
  Words paths(kCommonQuestions.begin(), kCommonQuestions.end());
  Words more = paths_of_signs(engines);
  more.insert(more.end(), kHealthPaths.begin(), kHealthPaths.end());
  for (const std::string& path : more) {
    if (!has(paths, path)) paths.push_back(path);
  }
  return paths;
}

bool is_asked(const std::string& path, const Answers& answers, const spec::Engines& engines) {
  if (is_gateway(answers)) return false;
  const std::string engine = recognise(answers, engines).engine;
  if (path == "/metrics") return may_ask_metrics(answers, engine);
  // SGLang's /health generates a token.
  if (path == "/health" || path == kLiteLlmHealth)
    return has({"", "generic"}, engine) && !is_litellm(answers);
  // A key may guard the inference paths alone. A GET there computes nothing.
  if (path == "/v1/chat/completions") return has({"tgi", "generic"}, engine);
  if (std::ranges::count(kCommonQuestions, path) > 0) return true;
  // A sign may have asked for `/` already, which is the last choice for a health path.
  return engine.empty() && !is_litellm(answers) &&
         (has({"", "/"}, own_health_path(answers)) || has(paths_of_signs(engines), path));
}

bool asks_for_tls(const Answer& answer) {
  const std::string body = lower_case(answer.body);
  return answer.status == kBadRequest &&
         (body.contains("https") || body.contains("ssl") || body.contains("tls"));
}

Identity identify(const Answers& answers, const spec::Engines& engines) {
  if (is_gateway(answers)) return {.answers = true, .is_gateway = true};
  Identity identity{.answers = !answers.empty()};
  const Recognised recognised = recognise(answers, engines);
  identity.engine = recognised.engine;
  identity.evidence = recognised.evidence;
  const spec::Engine& profile = engines.at(identity.engine.empty() ? "generic" : identity.engine);
  const ModelList models = read_model_list(body_of(answers, "/v1/models"));
  identity.several_models = models.several || is_router(answers) || profile.loads_on_demand;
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
  if (listed == kOk && status_of(answers, "/health") == kNotFound)
    identity.health_path = "/v1/models";
  identity.is_litellm = is_litellm(answers);
  if (identity.is_litellm) identity.health_path = kLiteLlmHealth;
  if (!identity.several_models) identity.listed_model = models.only;
  identity.listed_ids = models.ids;
  if (!identity.several_models) identity.model_bytes = models.bytes;
  identity.starting = listed >= kServerError;
  identity.has_own_api = profile.judges_work;
  // A proxy's failures are those of its providers.
  identity.judges_work =
      profile.judges_work || (identity.engine == "generic" && !identity.is_litellm);
  if (identity.answers && identity.engine.empty() && !identity.hidden_by_key &&
      !identity.is_litellm)
    take_own_api(answers, identity);
  return identity;
}

void identify_by_command(const std::string& command, Identity& identity) {
  if (!identity.hidden_by_key) return;
  const Words words = split(command, " ");
  for (std::size_t i = 0; i < words.size(); ++i) {
    const std::string engine =
        spec::engine_started_by(words[i], i + 1 < words.size() ? words[i + 1] : "");
    // Only these hide everything but their metrics behind the key.
    if (!has({"vllm", "sglang"}, engine)) continue;
    identity.engine = engine;
    identity.evidence = "the server's command names this engine";
    identity.hidden_by_key = false;
    identity.lacks_metrics = true;  // they need no key, and would have named it
    identity.lacks_progress = true;
    return;
  }
}

}  // namespace fettle::cli::setup
