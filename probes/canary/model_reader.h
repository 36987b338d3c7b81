// ModelReader: asks one node which models it has, and which of them are in memory. Its requests
// load and wake nothing. Destroying it ends a request silently.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>

#include "probes/asker.h"
#include "probes/canary/model_list.h"

namespace fettle::probes {

struct NodeModels {
  std::set<std::string> names;  // of models, aliases and adapters
  /// Nothing: it loads no models on demand.
  std::optional<std::set<std::string>> loaded;
  /// Of a llama.cpp with one model, which serves any name: the name and size of its file.
  std::string file;
  std::set<std::string> remote;  // of `names`, in lower case: Ollama relays them to another host
  std::uint64_t remote_of = 0;   // a hash of the list for which `remote` was read
};
/// Ollama's list does not show what is loaded.
NodeModels models_in(const ModelList& list);

class ModelReader {
 public:
  static constexpr core::Duration kTimeout = std::chrono::seconds(5);
  static constexpr std::size_t kResponseBytesMax = std::size_t{1} << 20U;
  /// Unreachable: no response came, or a 5xx. NotFound: it shows no list.
  using Done = std::function<void(Result<NodeModels>)>;

  /// `before`: the previous result. With `only_loaded`, at an Ollama, the rest of it is kept.
  /// `done` is called once, never from within, and must not destroy this.
  ModelReader(const Target& target, ProbeContext& context, std::optional<NodeModels> before,
              bool only_loaded, Done done);
  [[nodiscard]] bool is_ollama() const { return is_ollama_; }

 private:
  void listed(const io::HttpAnswer& response);
  void ask_remote(NodeModels models, std::uint64_t list_hash);
  void ask_loaded(NodeModels models);
  void ask_lm_studio(ModelList list);
  void finish(Result<NodeModels> result);

  Result<NodeModels> result_ = fail(Code::Unreachable, "no response");
  std::optional<NodeModels> before_;
  bool is_ollama_ = false;
  Asker asker_;
};

}  // namespace fettle::probes
