// The requests of a canary: their paths and bodies, for each kind and each engine's API. Pure.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>

#include "core/model/request_kind.h"

namespace fettle::probes {

struct Question {
  core::RequestKind kind = core::RequestKind::Chat;
  std::string path;
  std::string model;  // empty: none is named
  std::string prompt;
  std::string input;  // KServe's name of it
  std::int64_t max_tokens = 0;
  double temperature = 0;
  bool stream = false;
  bool usage = false;        // a stream of OpenAI's API is to end with its count of tokens
  bool raw = false;          // Ollama's `/api/generate` applies no template
  std::size_t logprobs = 0;  // of so many candidates for each token
  /// For Ollama's own API: those that decide how a model is loaded, such as `num_ctx`.
  bool uncached = false;  // llama.cpp is to read the whole prompt, even if its cache has it
  nlohmann::json load_options = nlohmann::json::object();
};

constexpr bool is_text(core::RequestKind kind) {
  return kind == core::RequestKind::Chat || kind == core::RequestKind::Completions;
}

/// The JSON text; the end of the path decides its form, else the kind.
std::string request_body(const Question& question);

/// As `request.kind` spells it.
std::string word_of(core::RequestKind kind);
/// Unknown for any other word.
core::RequestKind request_kind_named(const std::string& word);

/// In OpenAI's API, from the server's root.
std::string openai_path(core::RequestKind kind);
/// In Ollama's own API, which alone takes load options. Ollama does not rerank.
std::string ollama_path(core::RequestKind kind);

/// Where a server that is asked at some path tells of its models.
struct ApiRoot {
  enum class Tells : std::uint8_t { Nothing, List, Readiness };
  Tells tells = Tells::Nothing;
  /// What stands before `/v1/models`, or before KServe's `/ready`.
  std::string prefix;
};
/// `path` is `request.path`, and may be empty.
ApiRoot api_root_of(const std::string& path);

}  // namespace fettle::probes
