// CpuFallback: whether less of a node's models is on a GPU than before, or than at its peers.
// Ollama falls back to the CPU without an error. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/model/time.h"

namespace fettle::core {

class CpuFallback {
 public:
  static constexpr std::size_t kModelsMax = 64;
  /// After this time a difference is taken for the node's normal state.
  static constexpr Duration kNormalAfter = std::chrono::hours(24);
  /// The same for a model that was never more than partly on the GPU there: it may be a small one.
  static constexpr Duration kSmallGpuAfter = std::chrono::hours(1);

  /// The share of each loaded model that is in GPU memory, by the model's identity.
  using Shares = std::map<std::string, double>;

  /// While no model is loaded, the finding stands. `context`: the tokens of all loaded contexts; 0:
  /// not known.
  void observe(const Shares& loaded, const std::vector<const CpuFallback*>& peers, Time now,
               std::int64_t context = 0);
  /// `its model runs on the CPU, unlike at its peers`. Empty: nothing is wrong.
  const std::string& finding() const { return finding_; }
  /// What is loaded now was wholly on the GPU before, with at least this context, and is not now.
  /// So a restart may help.
  bool has_left_gpu() const { return left_gpu_; }

  /// After it was read from a file: the saved times may be of another boot.
  void resume(Time now) { found_at_ = now; }
  template <typename Archive>
  friend void fields(Archive& ar, CpuFallback& v) {
    ar(v.models_, v.finding_, v.fitted_);
  }

 private:
  struct Model {
    double latest = 0;
    std::optional<double> usual;  // the highest share that was seen twice in a row
    std::optional<Time> differs_since;
    bool accepted = false;  // `usual` is normal here, whatever the peers have

    template <typename Archive>
    friend void fields(Archive& ar, Model& v) {
      ar(v.latest, v.usual, v.accepted);
    }
  };

  void follow_fit(const Shares& loaded, std::int64_t context);
  static std::string evaluate(Model& model, bool unlike_peers, Time now);
  static bool is_unlike_peers(const std::string& id, double share,
                              const std::vector<const CpuFallback*>& peers);

  std::map<std::string, Model> models_;
  std::string finding_;
  Time found_at_;
  /// By a hash of the models that were loaded together: the largest context that has fitted.
  std::map<std::uint64_t, std::int64_t> fitted_;
  std::optional<std::pair<std::uint64_t, std::int64_t>> fits_;  // by the previous reading
  bool left_gpu_ = false;
};

}  // namespace fettle::core
