#include "probes/canary/canary_request.h"

#include <array>
#include <string_view>

#include "probes/engine_json.h"

namespace fettle::probes {
namespace {

using core::RequestKind;
using nlohmann::json;

json one_message(const std::string& prompt) {
  return json::array({{{"role", "user"}, {"content", prompt}}});
}

json ollama_body(const Question& q, std::string_view path) {
  json options = q.load_options;
  if (path.ends_with("/api/embed")) return {{"input", q.prompt}, {"options", options}};
  if (path.ends_with("/api/embeddings")) return {{"prompt", q.prompt}, {"options", options}};
  options["num_predict"] = q.max_tokens;
  options["temperature"] = q.temperature;
  json body{{"stream", q.stream}, {"options", options}};
  if (path.ends_with("/api/chat")) {
    body["messages"] = one_message(q.prompt);
  } else {
    body["prompt"] = q.prompt;
    if (q.raw) body["raw"] = true;
  }
  if (q.logprobs > 0) body.update({{"logprobs", true}, {"top_logprobs", q.logprobs}});
  return body;
}

/// Triton has the model in the path, and TGI serves only one.
json generate_body(const Question& q, std::string_view path) {
  if (path.find("/models/") == std::string_view::npos) {
    json parameters{{"max_new_tokens", q.max_tokens}};
    if (q.temperature > 0) parameters["temperature"] = q.temperature;  // TGI refuses 0
    return {{"inputs", q.prompt}, {"parameters", parameters}};
  }
  json body{{"text_input", q.prompt}, {"max_tokens", q.max_tokens}, {"temperature", q.temperature}};
  if (path.ends_with("_stream")) body["stream"] = q.stream;
  return body;
}

json openai_body(const Question& q, std::string_view path) {
  if (q.kind == RequestKind::Embeddings) {
    return {{path.ends_with("/embed") ? "inputs" : "input", q.prompt}};
  }
  if (q.kind == RequestKind::Rerank) {
    return {{"query", q.prompt}, {"documents", json::array({q.prompt, "The sea is calm today."})}};
  }
  json body{{"temperature", q.temperature}, {"stream", q.stream}};
  body[path.ends_with("/completion") ? "n_predict" : "max_tokens"] = q.max_tokens;
  if (q.stream && q.usage) body["stream_options"] = {{"include_usage", true}};
  if (q.uncached) body["cache_prompt"] = false;
  if (q.kind == RequestKind::Chat) {
    body["messages"] = one_message(q.prompt);
    if (q.logprobs > 0) body.update({{"logprobs", true}, {"top_logprobs", q.logprobs}});
  } else {
    body["prompt"] = q.prompt;
    if (q.logprobs > 0) body["logprobs"] = q.logprobs;
  }
  return body;
}

constexpr std::array<std::string_view, 4> kOllamaEndings{"/api/chat", "/api/generate", "/api/embed",
                                                         "/api/embeddings"};

}  // namespace

std::string request_body(const Question& question) {
  const std::string_view path = std::string_view(question.path).substr(0, question.path.find('?'));
  const auto named = [&](json body) {
    if (!question.model.empty()) body["model"] = question.model;
    return dump_json(body);
  };
  for (const std::string_view ending : kOllamaEndings) {
    if (path.ends_with(ending)) return named(ollama_body(question, path));
  }
  if (path.ends_with("/generate") || path.ends_with("/generate_stream")) {
    return dump_json(generate_body(question, path));
  }
  if (!path.ends_with("/infer")) return named(openai_body(question, path));
  const json input{
      {"name", question.input}, {"datatype", "BYTES"}, {"shape", {1}}, {"data", {question.prompt}}};
  return dump_json({{"inputs", json::array({input})}});
}

std::string word_of(RequestKind kind) {
  switch (kind) {
    case RequestKind::Chat:
      return "chat";
    case RequestKind::Completions:
      return "completions";
    case RequestKind::Embeddings:
      return "embeddings";
    case RequestKind::Rerank:
      return "rerank";
    case RequestKind::Unknown:
      break;
  }
  return "unknown";
}

RequestKind request_kind_named(const std::string& word) {
  for (const RequestKind kind : {RequestKind::Chat, RequestKind::Completions,
                                 RequestKind::Embeddings, RequestKind::Rerank}) {
    if (word == word_of(kind)) return kind;
  }
  return RequestKind::Unknown;
}

std::string openai_path(RequestKind kind) {
  return kind == RequestKind::Chat ? "/v1/chat/completions" : "/v1/" + word_of(kind);
}

std::string ollama_path(RequestKind kind) {
  if (kind == RequestKind::Chat) return "/api/chat";
  if (kind == RequestKind::Completions) return "/api/generate";
  return kind == RequestKind::Embeddings ? "/api/embed" : openai_path(kind);
}

ApiRoot api_root_of(const std::string& path) {
  using Tells = ApiRoot::Tells;
  if (path.empty()) return {Tells::List};
  if (path.find("/v2/models/") != std::string::npos) {
    return {Tells::Readiness, path.substr(0, path.rfind('/'))};
  }
  if (const std::size_t version = path.find("/v1/"); version != std::string::npos) {
    return {Tells::List, path.substr(0, version)};
  }
  for (const std::string_view ending : kOllamaEndings) {
    if (path.ends_with(ending)) return {Tells::List, path.substr(0, path.size() - ending.size())};
  }
  // llama.cpp's own paths.
  for (const std::string_view ending : {"/chat/completions", "/completions", "/completion",
                                        "/embeddings", "/embedding", "/reranking", "/rerank"}) {
    if (path.ends_with(ending)) return {Tells::List, path.substr(0, path.size() - ending.size())};
  }
  return {};
}

}  // namespace fettle::probes
