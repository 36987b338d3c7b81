// UsersSay: what the request judge tells the probes of a node.
#pragma once
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "core/model/evidence/measurement.h"
#include "core/model/time.h"
#include "core/model/words.h"

namespace fettle::core {

/// Whether a request whose `model` has this hash asks for that model.
inline bool names_model(std::uint64_t hash, const std::string& model) {
  // At Ollama, a request may leave this tag out.
  return stable_hash(model) == hash || stable_hash(model.substr(0, model.rfind(":latest"))) == hash;
}

/// When users last had a kind of trouble, and a hash of the model that they asked for.
struct ModelTrouble {
  Time at;
  std::uint64_t model = 0;

  [[nodiscard]] bool concerns(const std::string& name, Time after) const {
    return at > after && names_model(model, name);
  }
};

/// What users do at a node, for InferencePolicy. A time of zero means never.
struct UserActivity {
  Time used_at;               // a request for inference last ran
  bool is_checked = false;    // the load balancer is the gateway, which reads the responses
  Time doubted_at;            // responses were last slow or looked wrong
  Time failed_at;             // a request last failed, or was refused for lack of room
  bool is_suspected = false;  // the judge needs a canary as its second witness
  Duration silent_for{0};     // users have received nothing
  Duration stands_for{0};     // the node has shown no work, beyond the time of its prompts
  /// A hash of the model that a recent request waits for, unless the node served that one last.
  std::optional<std::uint64_t> next_model;
  bool waits = false;        // a request waits for the node, and not for its client
  bool is_compared = false;  // a rollout measures how fast the node serves them
  ModelTrouble trouble{};    // any that a canary can check
  ModelTrouble unlike{};     // responses looked unlike the earlier ones
  /// By the hash of a model: RequestLook::load_options of its newest request, if that had any.
  std::map<std::uint64_t, std::string> load_options;
  Time wordless_at{};  // they did so by having no words, and not by another script
};

/// How a node serves its users, by their requests: as the result of a probe.
struct UsersSay {
  Outcome outcome = Outcome::CannotProbe;
  std::string why;
  /// Requests that stand still there or were given up, if a peer serves its own meanwhile.
  std::uint64_t unanswered = 0;
  std::uint64_t running = 0;               // all that the load balancer has there now
  Duration waited{0};                      // how long the `unanswered` ones have stood still
  std::optional<Measurement> measurement;  // behind a bad outcome
  /// A request with a picture or a grammar has no token yet. Nothing: no gateway shows the
  /// requests.
  std::optional<bool> prepares;
  bool counts_running = false;  // else `running` may be too low
  UserActivity activity{};
  std::optional<std::uint64_t> unread_bytes;  // see StepFacts
};

}  // namespace fettle::core
