// RunnerWatch: follows the runners of a server that starts one for each loaded model. It says which
// runner a hang belongs to, and whether that runner's model is served again. assess() decides
// whether there is a hang at all. Pure; it has no clock.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/model/time.h"

namespace fettle::core {

struct RunnerReading {
  std::int32_t pid = 0;
  std::string file;  // of its model
  bool is_loaded = false;
  bool is_busy = false;
  Time moved_at;  // SlotProgress::moved_at()
};

class RunnerWatch {
 public:
  /// A load gets twice its last time, but at least the first of these. The second applies if no
  /// load was seen, and is Ollama's own limit.
  static constexpr Duration kLoadMin = std::chrono::minutes(1);
  static constexpr Duration kUnseenLoad = std::chrono::minutes(5);
  /// A model that has not come back keeps its node down so long, unless the node is restarted.
  static constexpr Duration kMissedFor = std::chrono::minutes(15);

  struct Suspect {
    std::int32_t pid = 0;
    std::string file;
    Duration loads_within{0};
  };

  /// All runners of the node.
  void take(const std::vector<RunnerReading>& readings, Time now);
  /// The busy runner that has stood still longest. Nothing unless another runner is loaded and does
  /// not stand still: a restart then costs no more, and also cures what the runners share.
  [[nodiscard]] std::optional<Suspect> suspect() const;

  /// From now on `model` is missing, until a new runner has worked on it or forget_missing().
  void ended(const Suspect& runner, const std::string& model, Time now);
  void forget_missing() { missing_.reset(); }
  /// Empty: none.
  [[nodiscard]] std::string missing_model(Time now) const;

 private:
  struct Followed {
    RunnerReading last;
    Time seen_at = kNever;  // first; kNever: it was there before the first reading
    Time stands_since = kNever;
    Duration loads_within = kUnseenLoad;
  };
  struct Missing {
    Suspect runner;
    std::string model;
    Time until;
  };

  std::map<std::int32_t, Followed> runners_;
  std::optional<Missing> missing_;
  bool has_read_ = false;
};

}  // namespace fettle::core
