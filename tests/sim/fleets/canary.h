// Canary: a model of the probe `inference` at one node. It asks as a stream and then whole, when
// core::InferencePolicy lets it.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "core/detect/footprint/inference_policy.h"
#include "core/detect/requests/users_say.h"
#include "core/model/sample.h"
#include "tests/sim/fleets/node.h"
#include "tests/sim/fleets/wire.h"

namespace fettle::sim::fleets {

class Canary {
 public:
  /// Of the sample, it sets what the probe itself measures.
  using Done = std::function<void(core::Sample)>;
  using UsersSay = std::function<core::UsersSay()>;

  Canary(Play& play, Node& node, UsersSay users);
  ~Canary();
  Canary(const Canary&) = delete;
  Canary& operator=(const Canary&) = delete;

  void look(Instant timeout, Done done);
  [[nodiscard]] bool waits() const { return question_ != nullptr; }
  [[nodiscard]] Instant responded_at() const { return responded_at_; }
  /// The node may have failed, so probes do not let it rest.
  [[nodiscard]] bool is_suspect() const;

  core::CanaryHints hints;
  std::uint32_t observers = 1;  // that take turns
  core::InferencePolicy policy;
  const core::WorkRecord* work = nullptr;  // from the first watch on

 private:
  class Question;

  void choose_model(bool is_new, Instant used_before, Instant until);
  [[nodiscard]] core::NodeSituation situation() const;
  [[nodiscard]] core::InferencePolicy::Canary asked() const;
  [[nodiscard]] bool evicts() const {
    return !play_.scenario.is_vllm() && play_.scenario.traffic != Traffic::Embeddings;
  }
  void obey(core::InferencePolicy::Decision decision);
  void ask(bool stream);
  void heard_tokens(const wire::Tokens& tokens);
  void answered(core::Outcome outcome);
  void finish(core::Outcome outcome, bool skipped = false);
  void set_deadline(Instant within);
  /// `task` runs unless this look ends first.
  void after(Instant delay, std::function<void()> task);

  Play& play_;
  Node& node_;
  UsersSay users_;
  std::array<std::array<Request, 2>, 2> requests_;  // by model, and by `stream`

  std::uint64_t look_ = 0;
  Done done_;
  Instant timeout_{0};
  Instant began_{0};
  Instant asked_at_{0};
  Instant deadline_{0};
  int model_ = 0;
  bool loads_ = false;
  std::optional<Instant> first_token_at_;
  std::optional<core::Time> sent_;  // the request that `readings_` time
  Instant token_at_{0};
  Instant gap_{0};
  core::Values readings_;
  std::unique_ptr<Question> question_;

  std::unique_ptr<Question> lingering_;  // at Ollama, which would abort a load if it were closed
  std::optional<int> model_before_;
  bool in_doubt_ = false;
  Instant responded_at_{0};
};

}  // namespace fettle::sim::fleets
