// ModelList: the response to `GET /v1/models`, with what it tells of the engine and of each model.
// Pure; an engine may send anything.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/model/request_kind.h"

namespace fettle::probes {

/// Entries with a longer name are left out.
inline constexpr std::size_t kModelNameBytesMax = 1024;

inline constexpr const char* kListsNoModel = "it lists no model";

enum class Server : std::uint8_t {
  Plain,        // what it lists is loaded, always
  LlamaCpp,     // one model, which may sleep
  LlamaRouter,  // loads the model that is asked for, and evicts another one
  Ollama,       // the same; it lists the models on its disk
  LmStudio,     // the same, unless its just-in-time loading is off
};

struct ListedModel {
  enum class State : std::uint8_t { Loaded, Loading, Sleeping, Unloaded };

  std::string id;
  std::vector<std::string> aliases;
  State state = State::Loaded;
  bool adapter = false;    // a LoRA adapter of another model
  bool may_sleep = false;  // the server may unload it after an idle time
  /// By the flags that a router starts it with; Chat stands for both kinds of text.
  core::RequestKind serves = core::RequestKind::Unknown;
  std::int64_t context = 0;  // tokens of one request; 0: not told
  std::int64_t created = 0;  // at Ollama: when it was last pulled or created
  std::int64_t bytes = 0;    // of its weights, at llama.cpp; 0: not told
};

struct ModelList {
  Server server = Server::Plain;
  std::vector<ListedModel> models;
  bool is_loading = false;  // LM Studio loads a model, which it may not list yet

  /// By its id or an alias; null if it is not listed. Points into `models`.
  const ListedModel* find(const std::string& name) const;
  /// Never an adapter, if there is another model. The list must not be empty.
  const ListedModel& base() const;
  std::vector<std::string> ids() const;
};

/// Nothing if `body` is no such list. `Server::Ollama` is a guess that `/api/ps` must confirm.
std::optional<ModelList> parse_model_list(std::string_view body);

/// Where LM Studio shows which of its models are loaded.
inline constexpr const char* kLmStudioStatesPath = "/api/v0/models";

/// Adds the response from that path to an LM Studio's list. False, and no change, if `body` is no
/// such response.
bool add_lm_studio_states(std::string_view body, ModelList& list);

/// Ollama ignores case, and takes `qwen3` for `qwen3:latest`.
bool is_same_ollama_model(const std::string& one, const std::string& other);

}  // namespace fettle::probes
