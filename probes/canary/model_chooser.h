// ModelChooser: asks a node which models it has and which are loaded, and picks one that a canary
// can ask without evicting, waking or reloading any. It also finds a node that lacks its model.
// It tells engines apart by their responses, so it serves a canary of any profile.
#pragma once

#include <optional>
#include <string>

#include "probes/canary/canary_request.h"
#include "probes/canary/ollama_chooser.h"

namespace fettle::probes {

class ModelChooser {
 public:
  /// `client` and `node` outlive it. `model`: the service's; without an `id` any will do.
  ModelChooser(const core::ProbeSpec& spec, const core::ModelSpec& model, ApiRoot root,
               CanaryClient& client, const ProbedNode& node);

  /// Calls `chosen`, or ends the probe. Of several models, one that serves `kind` is preferred.
  void choose(core::RequestKind kind, core::InferencePolicy::Canary canary, Chosen chosen);
  OllamaChooser& ollama() { return ollama_; }

 private:
  void listed(const io::HttpAnswer& answer);
  void at_lm_studio(ModelList list);
  void choose_from(ModelList list);
  void none_listed();
  void follow_rename(const ModelList& list);
  std::optional<std::string> missing_model(const ModelList& list);
  std::string name_in(const ModelList& list) const;
  void at_llamacpp(const std::string& model, std::int64_t context, std::int64_t bytes);
  void at_router(const ModelList& list);
  void load_at_router(const ModelList& list);
  void at_ollama(ModelList list);
  void offer(ModelChoice choice);

  core::ModelSpec model_;
  std::string declared_;  // its `id`, or `previous` while the node lists only that
  ApiRoot root_;
  bool path_given_;
  bool told_to_sleep_;
  CanaryClient& client_;
  const ProbedNode& node_;
  OllamaChooser ollama_;

  Server server_ = Server::Plain;  // by the latest list that had a model
  std::string last_;               // the model that was asked last
  bool had_models_ = false;
  std::string lacks_;  // the model of its peers that it was found to lack
  core::InferencePolicy::Canary canary_;

  core::RequestKind kind_ = core::RequestKind::Unknown;
  Chosen chosen_;
};

}  // namespace fettle::probes
