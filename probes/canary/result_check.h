// ResultCheck: the part of a canary that finds wrong responses which look healthy. After the canary
// has passed, and within its timeout, it sends the agreement questions and the depth check's prompt
// if they are due. So the canary's choice of the model, and its care, hold for them too.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/detect/depth_check.h"
#include "probes/canary/canary_client.h"
#include "probes/canary/canary_request.h"
#include "probes/canary/model_choice.h"
#include "probes/probed_node.h"

namespace fettle::probes {

class ResultCheck {
 public:
  /// From one comparison to the next at least; below the usual interval of a canary.
  static constexpr core::Duration kGap = std::chrono::seconds(25);
  /// The gap is also so many times as long as a comparison takes on a quiet node.
  static constexpr int kGapFactor = 20;

  /// `client` and `node` outlive it.
  ResultCheck(const core::ProbeSpec& spec, CanaryClient& client, const ProbedNode& node);

  /// `passed` is the canary's result so far. `routes` are the requests that may work, the best
  /// first. It ends the probe.
  void run(Look passed, ModelChoice choice, std::vector<Question> routes,
           core::InferencePolicy::Tests allowed);
  /// The group has called for a check since the last run(), a check has found a fault, or a model
  /// is owed a comparison.
  bool is_awaited() const;
  bool is_running() const { return passed_.has_value(); }
  /// Takes the probe's result, however it ended, and gives the one to report.
  Look conclude(Look look);

 private:
  /// Equal values: no restart or reload was seen between them.
  struct Load {
    std::uint32_t interruptions = 0;
    std::int64_t created = 0;
    friend bool operator==(const Load&, const Load&) = default;
  };
  /// The latest comparison of one model.
  struct Compared {
    core::Time due;
    core::Time ended;         // with a result
    int tries = 0;            // canaries since then that it was owed
    std::uint32_t round = 0;  // the hints' and the load that it was made under
    Load load;
    bool done = false;
    std::string obstacle;  // why it was not done
    core::AgreementReport found;
    std::optional<Load> agreed;  // when the node last agreed
    std::size_t way = 0;         // each route with log-probabilities, and then without
    core::Time way_until;        // then the best way is tried again
    bool erred = false;          // the latest question got a server's error
  };
  using Responded = std::function<void(int status, const std::string& body)>;

  bool is_owed(const std::string& model, const Compared& last) const;
  void follow_hints();
  void note_speed();
  void post(const std::string& prompt, std::int64_t max_tokens, bool logprobs, Responded responded);
  Compared& compared() { return models_[choice_.model]; }
  const core::Reference& reference() const;
  Load load() const { return {node_.record().interruptions, choice_.created}; }

  void begin_agreement();
  void ask_agreement();
  void refused(int status);
  void compare();

  bool has_room() const;
  std::int64_t depth_limit() const;
  void begin_depth();
  void ask_depth(const core::DepthQuestion& question, std::optional<core::DepthCheck::Result> cold);
  void end();
  void interrupted(core::Outcome outcome);

  bool has_depth_fault() const { return depth_model_ == choice_.model && !depth_.fault().empty(); }
  bool changed_while_running();
  core::Outcome outcome_of_difference();
  core::AgreementReport report();
  void judge(Look& look);

  CanaryClient& client_;
  const ProbedNode& node_;

  std::uint32_t generation_ = 0;
  bool yields_;
  using Calls = std::tuple<bool, bool, std::uint32_t, std::uint32_t, std::uint32_t>;
  static Calls calls_in(const core::AgreementHints& hints) {
    return {hints.enabled, hints.enforced, hints.generation, hints.round, hints.depth_round};
  }
  Calls calls_;                             // at the last run()
  std::uint32_t depth_round_ = 0;           // of the last depth check that has ended
  std::map<std::string, Compared> models_;  // those that the node serves
  core::Duration fastest_comparison_ = core::Duration::max();
  core::Duration fastest_canary_ = core::Duration::max();

  bool depth_is_set_;  // the operator has asked for the depth check
  core::DepthCheck depth_;
  std::string depth_model_;
  std::optional<core::Duration> token_time_;  // in which that model reads a token of the canary
  std::optional<Load> recalled_;              // when the depth check last passed
  std::uint32_t rechecks_ = 0;                // restarts of the node while that check's fault stood

  // Of the present probe.
  std::optional<Look> passed_;
  core::InferencePolicy::Tests allowed_;
  core::ResultTest running_ = core::ResultTest::None;
  core::ResultTest broke_ = core::ResultTest::None;
  core::ResultTest timed_out_ = core::ResultTest::None;
  ModelChoice choice_;
  std::vector<Question> routes_;
  core::AgreementHints hints_;
  core::Time began_;
  std::optional<core::Fingerprint> first_;
  core::Fingerprint result_;
  std::string body_;
};

}  // namespace fettle::probes
