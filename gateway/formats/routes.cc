// The paths that pass by default: inference, and what clients ask before it. No control of a server
// is among them.
#include <algorithm>
#include <optional>

#include "core/model/request_kind.h"
#include "gateway/formats/request.h"

namespace fettle::gateway {
namespace {

struct KnownPath {
  std::string_view method;
  /// `*` is one segment, `#` is one that names a stored response, and a final `+` is one or more.
  std::string_view pattern;
  Route::Is is = Route::Is::Inference;
  Api api = Api::Other;
  std::string_view engine;  // as in Route
};

constexpr auto kInferencePath = Route::Is::Inference;
constexpr auto kOtherPath = Route::Is::Other;

constexpr KnownPath kKnownPaths[] = {
    // OpenAI's and Anthropic's APIs
    {"POST", "/v1/chat/completions", kInferencePath, Api::Chat},
    {"POST", "/v1/completions", kInferencePath, Api::Completions},
    {"POST", "/v1/responses", kInferencePath, Api::Responses},
    {"POST", "/v1/messages", kInferencePath, Api::Messages},
    {"POST", "/v1/embeddings"},
    {"POST", "/v1/audio/transcriptions"},
    {"POST", "/v1/audio/translations"},
    {"POST", "/v1/audio/speech"},
    {"POST", "/v1/images/generations"},
    {"POST", "/v1/images/edits"},
    {"POST", "/v1/images/variations"},
    {"POST", "/v1/moderations"},
    {"POST", "/v1/systemone"},
    {"GET", "/v1/realtime", kOtherPath},  // a WebSocket
    {"GET", "/v1/models", Route::Is::ModelList},
    {"GET", "/v1/models/+", kOtherPath},
    {"GET", "/v1/audio/voices", kOtherPath},
    {"POST", "/v1/messages/count_tokens", kOtherPath},
    {"POST", "/v1/responses/input_tokens", kOtherPath},
    {"GET", "/v1/responses/#", kOtherPath, Api::Responses},
    {"DELETE", "/v1/responses/#", kOtherPath},
    {"POST", "/v1/responses/#/cancel", kOtherPath},
    {"GET", "/v1/responses/#/input_items", kOtherPath},
    // vLLM and SGLang
    {"POST", "/rerank"},
    {"POST", "/v1/rerank"},
    {"POST", "/v2/rerank"},
    {"POST", "/v2/embed"},
    {"POST", "/score"},
    {"POST", "/v1/score"},
    {"POST", "/classify"},
    {"POST", "/v1/classify"},
    {"POST", "/pooling"},
    {"POST", "/invocations"},
    {"POST", "/generate"},
    {"POST", "/encode"},
    {"POST", "/tokenize", kOtherPath},
    {"POST", "/detokenize", kOtherPath},
    {"POST", "/v1/tokenize", kOtherPath},
    {"POST", "/v1/detokenize", kOtherPath},
    {"GET", "/version", kOtherPath},
    // llama.cpp
    {"POST", "/chat/completions", kInferencePath, Api::Chat},
    {"POST", "/responses", kInferencePath, Api::Responses},
    {"POST", "/completion", kInferencePath, Api::LlamaCompletion},
    {"POST", "/completions", kInferencePath, Api::LlamaCompletion},
    {"POST", "/infill", kInferencePath, Api::LlamaCompletion},
    {"POST", "/embedding"},
    {"POST", "/embeddings"},
    {"POST", "/reranking"},
    {"POST", "/v1/reranking"},
    {"POST", "/apply-template", kOtherPath},
    {"GET", "/models", Route::Is::ModelList},
    // Ollama. Api::OllamaGenerate gives the form of errors where there is no stream.
    {"POST", "/api/chat", kInferencePath, Api::OllamaChat},
    {"POST", "/api/generate", kInferencePath, Api::OllamaGenerate},
    {"POST", "/api/embed", kInferencePath, Api::OllamaGenerate},
    {"POST", "/api/embeddings", kInferencePath, Api::OllamaGenerate},
    {"POST", "/api/show", kOtherPath, Api::OllamaGenerate},
    {"GET", "/api/tags", Route::Is::ModelList, Api::OllamaGenerate},
    {"GET", "/api/ps", Route::Is::ModelList, Api::OllamaGenerate},
    {"GET", "/api/version", kOtherPath, Api::OllamaGenerate},
    {"GET", "/", kOtherPath},  // its clients begin with this
    // TGI and TEI
    {"POST", "/"},
    {"POST", "/generate_stream"},
    {"POST", "/embed"},
    {"POST", "/embed_all"},
    {"POST", "/embed_sparse"},
    {"POST", "/predict"},
    {"POST", "/similarity"},
    {"POST", "/decode", kOtherPath},
    {"POST", "/chat_tokenize", kOtherPath},
    {"GET", "/info", kOtherPath},
    // Triton
    {"POST", "/v2/models/*/infer"},
    {"POST", "/v2/models/*/generate"},
    {"POST", "/v2/models/*/generate_stream"},
    {"POST", "/v2/models/*/versions/*/infer"},
    {"POST", "/v2/models/*/versions/*/generate"},
    {"POST", "/v2/models/*/versions/*/generate_stream"},
    {"GET", "/v2", kOtherPath},
    {"GET", "/v2/health/live", kOtherPath},
    {"GET", "/v2/health/ready", kOtherPath},
    {"GET", "/v2/models/*/ready", kOtherPath},
    {"GET", "/v2/models/*/config", kOtherPath},
    {"GET", "/v2/models/*/versions/*", kOtherPath},
    {"GET", "/v2/models/*/versions/*/ready", kOtherPath},
    {"GET", "/v2/models/*/versions/*/config", kOtherPath},
    {"GET", "/v2/models/stats", Route::Is::Closed},
    {"GET", "/v2/models/*", kOtherPath},
    // whisper.cpp, and the image servers with the API of Stable Diffusion's web UI
    {"POST", "/inference"},
    {"POST", "/sdapi/v1/txt2img"},
    {"POST", "/sdapi/v1/img2img"},
    // What each profile adds
    {"POST", "/v1/chat/completions/batch", kInferencePath, Api::Other, "vllm"},
    {"POST", "/v1/decisions", kInferencePath, Api::Other, "vllm"},
    {"POST", "/inference/v1/generate", kInferencePath, Api::Other, "vllm"},
    {"POST", "/cohere/v2/chat", kInferencePath, Api::Other, "vllm"},
    {"POST", "/generative_scoring", kInferencePath, Api::Other, "vllm"},
    {"POST", "/audio/transcriptions", kInferencePath, Api::Other, "llamacpp"},
    {"POST", "/audio/speech", kInferencePath, Api::Other, "llamacpp"},
    {"POST", "/tts", kInferencePath, Api::Other, "llamacpp"},
    {"POST", "/v1/chat/completions/input_tokens", kOtherPath, Api::Other, "llamacpp"},
    {"GET", "/props", kOtherPath, Api::Other, "llamacpp"},
    {"GET", "/v1/health", kOtherPath, Api::Other, "llamacpp"},
    // LM Studio's /api/v1/chat stores the answer, and may run tools.
    {"POST", "/api/v0/chat/completions", kInferencePath, Api::Chat, "lmstudio"},
    {"POST", "/api/v0/completions", kInferencePath, Api::Completions, "lmstudio"},
    {"POST", "/api/v0/embeddings", kInferencePath, Api::Other, "lmstudio"},
    {"POST", "/api/v1/chat", kOtherPath, Api::Other, "lmstudio"},
    {"GET", "/api/v0/models", Route::Is::ModelList, Api::Other, "lmstudio"},
    {"GET", "/api/v0/models/+", kOtherPath, Api::Other, "lmstudio"},
    {"GET", "/api/v1/models", kOtherPath, Api::Other, "lmstudio"},
};

/// vLLM checks its key only below `/v1`, `/v2`, `/inference` and `/cohere`.
constexpr std::string_view kOpenAtVllm[] = {"/invocations", "/generative_scoring", "/score",
                                            "/rerank",      "/classify",           "/pooling",
                                            "/tokenize",    "/detokenize"};
/// Any other profile may be that of a vLLM.
constexpr std::string_view kOtherEngines[] = {"llamacpp", "lmstudio", "ollama",
                                              "sglang",   "tgi",      "triton"};

/// No server or proxy can read it as another path: no dot segment, escape, `;` or backslash.
bool is_plain_segment(std::string_view segment) {
  if (segment.find_first_not_of('.') == std::string_view::npos) return false;
  return std::ranges::all_of(segment, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           std::string_view("-_.:@").contains(c);
  });
}

/// The SDKs send the slash in a model's name as `%2F`.
bool is_plain_model_name(std::string_view name) {
  std::size_t begin = 0;
  for (std::size_t at = 0; at < name.size(); ++at) {
    const std::string_view next = name.substr(at, 3);
    if (name[at] != '/' && next != "%2F" && next != "%2f") continue;
    if (!is_plain_segment(name.substr(begin, at - begin))) return false;
    if (name[at] == '%') at += 2;
    begin = at + 1;
  }
  return is_plain_segment(name.substr(begin));
}

/// If the path matches: the stored response that it names, or an empty text.
std::optional<std::string_view> match_path(std::string_view pattern, std::string_view path) {
  std::string_view stored_id;
  for (const char c : pattern) {
    if (c == '+') return is_plain_model_name(path) ? std::optional(stored_id) : std::nullopt;
    if (c == '*' || c == '#') {
      const std::string_view segment = path.substr(0, path.find('/'));
      if (!is_plain_segment(segment)) return std::nullopt;
      if (c == '#') stored_id = segment;
      path.remove_prefix(segment.size());
    } else if (path.starts_with(c)) {
      path.remove_prefix(1);
    } else {
      return std::nullopt;
    }
  }
  return path.empty() ? std::optional(stored_id) : std::nullopt;
}

}  // namespace

Route route_of(std::string_view method, std::string_view path) {
  const bool only_asks = method == "OPTIONS" || method == "HEAD";
  const std::string_view listed = method == "HEAD" ? "GET" : method;
  for (const KnownPath& known : kKnownPaths) {
    if (known.method != listed && method != "OPTIONS") continue;
    const auto stored_id = match_path(known.pattern, path);
    if (!stored_id) continue;
    if (known.is == Route::Is::Closed) break;
    if (only_asks)
      return {.is = Route::Is::Other, .api = Api::Other, .stored_id = "", .engine = known.engine};
    return {.is = known.is,
            .api = known.api,
            .stored_id = std::string(*stored_id),
            .engine = known.engine};
  }
  return {};
}

Route as_work(Route route, std::string_view method, std::string_view path) {
  const core::RequestKind kind = core::request_kind_of(path);
  const bool is_common = route.api != Api::Other || path.starts_with("/v1/") ||
                         kind == core::RequestKind::Embeddings || kind == core::RequestKind::Rerank;
  const bool is_own =
      route.is == Route::Is::Closed || (route.is == Route::Is::Inference && !is_common);
  if (method != "POST" || !is_own) return route;
  return {.is = Route::Is::Inference, .stored_id = "", .engine = "", .is_own_api = true};
}

std::string_view key_check_for(std::string_view engine, std::string_view method,
                               std::string_view target) {
  const std::string_view path = target.substr(0, target.find('?'));
  if (engine == "llamacpp") {
    // Its list of models needs no key, and a router reloads for `?reload=1`.
    const std::string_view query = target.substr(path.size());
    const bool may_reload = query.contains("reload") || query.contains('%');
    return may_reload && path.ends_with("/models") && method != "OPTIONS" ? "/props" : "";
  }
  const bool is_open = method == "POST" && std::ranges::count(kOpenAtVllm, path) > 0 &&
                       std::ranges::count(kOtherEngines, engine) == 0;
  return is_open ? "/v1/models" : "";
}

}  // namespace fettle::gateway
