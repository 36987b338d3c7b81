// OllamaChooser: finds a model of an Ollama that a canary can ask without loading it, reloading it
// or keeping it loaded.
//
// Each request restarts the model's expiry. A `keep_alive` with the time that remains is no way
// out: Ollama keeps that value for all later requests that name none, so users would lose their
// model early. The canary therefore names none, and asks only while a user's request runs or has
// just ended, or where the model never expires. A node's first canary may also follow a recent
// load.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "probes/canary/canary_client.h"
#include "probes/canary/model_choice.h"
#include "probes/canary/ollama_status.h"
#include "probes/probed_node.h"

namespace fettle::probes {

class OllamaChooser {
 public:
  /// `client` and `node` outlive it. `prefix` stands before each path.
  OllamaChooser(const core::ProbeSpec& spec, std::string declared, std::string prefix,
                CanaryClient& client, const ProbedNode& node);

  /// Calls `chosen`, or ends the probe. `running` is the response to `/api/ps`.
  void choose(ModelList on_disk, const io::HttpAnswer& running,
              core::InferencePolicy::Canary canary, Chosen chosen);
  /// The service's model has this name at the node now.
  void declare(const std::string& model) { declared_ = model; }
  /// Takes the `load_duration` of the first response. True: the canary made Ollama reload, so its
  /// users set a load option that Ollama does not tell.
  bool caused_reload(core::Duration load_duration);
  /// The chosen model has responded, so the next canary need not wait for its load.
  void has_responded();
  /// Takes the result of each probe, and makes it a warning if a model fell back to the CPU.
  void add_cpu_fallback(Look& result);

 private:
  /// Of a model that was reloaded by a canary.
  struct Reloads {
    int in_a_row = 0;
    core::Time rests_until;
  };

  std::vector<RunningModel> candidates(const io::HttpAnswer& running) const;
  void observe_gpu_shares(const std::vector<RunningModel>& models);
  bool must_prove() const;
  void watch(const io::HttpAnswer& running);
  bool is_in_use(const RunningModel& model, std::int64_t now_seconds) const;
  bool rests_after_reload(const std::string& model) const;
  void load(const std::string& model);
  void refuse_remote(const std::string& model);
  void describe(RunningModel model, bool loads);
  void ask_loaded(const RunningModel& model, const ModelFacts& facts);
  void ask_at_trained_context(const RunningModel& model);
  void settle();

  std::string declared_;
  std::string prefix_;
  nlohmann::json spec_options_;
  core::Duration interval_;
  std::uint32_t fall_;
  bool ignores_cpu_;
  CanaryClient& client_;
  const ProbedNode& node_;

  std::optional<std::set<std::string>> loaded_before_;  // at the previous probe
  ModelChoice last_;                                    // that was loaded there
  std::map<std::string, Reloads> reloads_;
  std::uint32_t failures_ = 0;  // in a row, up to `fall_`
  bool reported_ = false;       // a pass, or the fall-back
  bool warns_ = false;          // the fall-back is all that this observer holds against the node

  // Of the present probe.
  ModelList on_disk_;
  core::InferencePolicy::Canary canary_;
  Chosen chosen_;
  ModelChoice choice_;
  std::set<std::string> new_;                  // loaded since the previous probe, or loading still
  std::set<std::string> new_before_;           // the same at the previous probe
  std::map<std::string, std::string> expiry_;  // by model, when the watch began
  core::Time watch_began_;
  core::Time watch_ends_;
  core::Duration describing_took_{0};
};

}  // namespace fettle::probes
