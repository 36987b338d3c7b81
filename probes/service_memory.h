// ServiceMemory: what the probes of one member have learned of the nodes of one service. A node's
// entry lives as long as one of its probes, so a change of the spec starts afresh. Used on the
// loop only; nothing here is replicated or stored.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/detect/activity/runner_watch.h"
#include "core/detect/cpu_fallback.h"
#include "core/detect/footprint/bypass_watch.h"
#include "core/detect/footprint/inference_policy.h"
#include "core/model/request_kind.h"
#include "core/model/time.h"
#include "probes/corrupted_requests.h"

namespace fettle::probes {

struct Target;

/// Of one model at one node.
struct ModelRecord {
  std::set<core::RequestKind> passed;
  std::size_t embedding_length = 0;         // that is expected; 0: none was seen
  std::size_t latest_embedding_length = 0;  // that was seen last
  core::Time asked;                         // when a canary chose it last
  bool failed = false;                      // that canary
  int texts = 0;                            // responses that had any text; up to kUsualTexts
  static constexpr int kUsualTexts = 3;
  int unique_prompts = 0;                 // that canaries have sent since it was loaded
  std::optional<std::uint64_t> identity;  // a hash of what the engine says of its file and template
};

/// A canary that has passed with text, and how to send more requests like it (canary/follow_up.h).
struct PassedCanary {
  std::string model;
  bool on_demand = false;    // the server has several models, and loads what is asked for
  std::string prefix;        // of the API's paths
  std::string query;         // with its `?`
  std::string load_options;  // of Ollama, as JSON
  bool one_slot = false;
  core::Duration timeout{0};
  core::Time used;                  // when the model last responded
  std::uint32_t interruptions = 0;  // of the node, by then
};

struct NodeRecord {
  /// Bounds `models` and `served`.
  static constexpr std::size_t kModelsMax = 64;

  /// Makes the record if there is none; a full table is emptied first.
  ModelRecord& model(const std::string& name);
  /// Takes a new value of `program` or of a model's `identity`.
  void identify(std::optional<std::uint64_t>& known, std::uint64_t now) {
    has_changed |= std::exchange(known, now).value_or(now) != now;
  }

  std::map<std::string, ModelRecord> models;
  std::set<std::string> served;  // the models that were loaded at the latest canary
  /// The connection was lost during a request of this kind, which had never passed.
  std::set<core::RequestKind> crashed_on;
  bool starting = false;         // its port has not opened since its main process started
  bool sleeps = false;           // it unloads its model when idle
  bool routed_by_model = false;  // the gateway sends it no requests for models that it lacks
  /// A canary is waiting for its response, or the latest one failed.
  bool canary_in_doubt = false;
  bool canary_waits = false;       // its request is sent, and the response is not complete
  core::Time canary_responded;     // when a part of a response last came
  core::Time seen_running;         // when the engine's gauges last showed a request
  core::CpuFallback cpu_fallback;  // of an Ollama
  std::optional<PassedCanary> passed_canary;  // the latest canary
  bool canary_runs = false;                   // from its first request to its end, or it is next
  bool slot_lent = false;                     // to a FollowUp, so the next canary waits
  core::Time stop_began = core::kNever;       // of its present process, if that is being stopped
  core::InferencePolicy policy;
  core::BypassWatch bypass;
  std::uint32_t observers = 1;  // that take turns with the canary
  bool can_sleep = false;       // it is a llama-server that has `--sleep-idle-seconds` as an option
  bool changes_models = false;  // it loads the model that a request names
  std::optional<std::uint64_t> program;  // a hash of its program and flags
  bool has_changed = false;  // its program, flags or a model, and the proof has yet to be renewed
  /// Grows with each sign that the node may have restarted, or loaded its model anew.
  std::uint32_t interruptions = 0;
  /// By its metrics, the engine has served a longer prompt than this. Nothing: they do not tell.
  std::optional<std::int64_t> prompt_tokens;
  CorruptedRequests corrupted;
  core::RunnerWatch runners;
  std::shared_ptr<const Target> target;  // set once its runners were read
};

class ServiceMemory {
 public:
  /// The node's record, shared by its probes.
  std::shared_ptr<NodeRecord> join(const std::string& service, const std::string& node);
  /// Counts one of NodeRecord::interruptions, if a probe holds the node's record.
  void interrupt(const std::string& service, const std::string& node);

  /// By node, for the next start of this member.
  std::map<std::string, core::CpuFallback> fallbacks() const;
  /// New records begin with these.
  void restore(std::map<std::string, core::CpuFallback> saved) { saved_ = std::move(saved); }

  struct Peer {
    std::string name;
    std::shared_ptr<const NodeRecord> record;
  };
  /// The other nodes of the service, at most kPeersMax. None if `service` is empty.
  std::vector<Peer> peers(const std::string& service, const std::string& node) const;

  static constexpr std::size_t kPeersMax = 64;

 private:
  std::map<std::pair<std::string, std::string>, std::weak_ptr<NodeRecord>> nodes_;
  std::size_t sweep_at_ = kPeersMax;  // entries
  std::map<std::string, core::CpuFallback> saved_;
};

}  // namespace fettle::probes
