// InferencePolicy: decides when this member may send an inference to one node: a canary, the
// comparison of results, the depth check, or a request of the gateway's proof. LookTimes only
// proposes the times. Pure; it has no clock.
//
//   the node                                 canary                 comparison, depth check
//   is suspected, not healthy or a standby   at its pace            as below
//   has users, and a probe evicts nothing    at its pace            at their pace
//   has users, and a probe may evict them    skipped at a gateway   only a daily comparison
//   has users' work, and a probe is a job    one in kTurnGap        none
//   has had no users for kIdleAfter          one in kIdleGap        once, and then daily
//   would sleep or unload its model          none without users     only after a canary
//
// Two things do not yield: the first canaries of a model, which measure its speed, and a proof
// that is missing.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "core/detect/judge.h"
#include "core/detect/requests/users_say.h"
#include "core/model/request_kind.h"

namespace fettle::core {

/// What is known of a node at the time of a decision.
struct NodeSituation {
  Time now;
  CanaryHints hints;
  UsersSay users;
  std::uint32_t observers = 1;   // that take turns with the canary
  bool canary_in_doubt = false;  // this member's canary waits, or its last one failed
  bool changes_model = false;    // a user waits for a model that the node has yet to load
  bool sleeps = false;           // the node is known to unload its model when it is idle
  bool may_sleep = false;        // it is a llama-server whose flags are not known
  bool is_untimed = false;       // StepLimit::needs_canary()

  /// A canary waits or has failed there, or users wait in vain.
  [[nodiscard]] bool is_suspect() const;
  /// The load balancer shows requests there, open or within the last minute.
  [[nodiscard]] bool has_users() const;
};

class InferencePolicy {
 public:
  static constexpr Duration kIdleAfter = std::chrono::minutes(10);
  static constexpr Duration kIdleGap = std::chrono::minutes(5);
  static constexpr Duration kTurnGap = std::chrono::minutes(1);
  static constexpr Duration kComparesEvery = std::chrono::hours(24);
  /// A node that may sleep gets one pause of this length, to find out whether it does.
  static constexpr Duration kSleepTrial = std::chrono::minutes(65);
  /// Users who wait for so long without any sign of work are a suspicion.
  static constexpr Duration kStandsFor = std::chrono::seconds(10);
  /// Where a probe may evict, so many canaries of a model follow each other at once.
  static constexpr int kFirstCanaries = 3;
  static constexpr std::size_t kModelsMax = 64;

  struct Canary {
    std::string probe;
    std::string model;
    bool yields = true;       // see canary_yields()
    bool is_awaited = false;  // the group has called for a comparison or a depth check
    bool takes_turn = false;  // it is a whole job, which users' requests may have to wait for
  };
  struct Decision {
    enum class Is : std::uint8_t {
      Send,
      Skip,  // the canary's last result still holds
      Rest,  // there is nothing to ask without harm, so nothing is known
      Wait   // for a user's request, and else rest
    };
    Is is = Is::Send;
    std::string_view why;  // a constant
  };
  /// A loaded model whose expiry each request would restart, as at Ollama.
  struct ExpiringModel {
    bool is_new = false;   // the canary's previous turn did not find it
    bool is_held = false;  // a user's request runs or has just ended, or it never expires
  };
  struct Tests {
    bool compares = true;
    bool checks_depth = true;
  };

  Decision canary(const Canary& canary, const NodeSituation& node);
  Decision canary(const Canary& canary, ExpiringModel model, const NodeSituation& node);
  /// The canary is sent now. `evicts`: its prompt may displace a conversation from the cache.
  /// Returns what may follow it.
  Tests send(const Canary& canary, bool evicts, const NodeSituation& node);
  /// `is_missing`: else the proof is only repeated. `one_slot`: the request would hold up a user.
  bool may_prove(const std::string& name, bool is_missing, bool one_slot,
                 const NodeSituation& node);
  /// llama-server counts a reading of its counters as work. Its router also forwards the reading
  /// to a model that it is stopping, which then takes 10 s longer.
  [[nodiscard]] bool may_read_counters(bool is_router, const NodeSituation& node) const;

  /// Every sample of the node's probes, after its `counters` have got it.
  void probed(const Question& question, const Sample& sample, const Judgement& judgement,
              const CounterRecord& counters, Time now);
  /// Another probe calls for a canary, as that of the processes does when they rest under load.
  void call();
  /// True once for each reason to send a canary ahead of its time. The caller asks after each
  /// sample.
  bool take_hurry(const UsersSay& users);
  /// The proof needs a recent canary of this model. The caller says so every second.
  void await_proof(const std::string& name, bool waits, Time now);
  /// A request of the proof begins or ends.
  void proving(bool runs, Time now) { own_work_until_ = runs ? kNever : now; }
  /// Until when this member has had an inference there; kNever: one runs.
  [[nodiscard]] Time own_work_until() const { return std::max(own_work_until_, own_prompt_until_); }
  /// The node may be reading the depth check's prompt until then.
  void reads_own_prompt(Time until) { own_prompt_until_ = until; }
  /// The node's silence is no fault, because it may be that prompt, and no user waits.
  [[nodiscard]] bool excuses_silence(const NodeSituation& node) const;
  /// The node was found asleep.
  void slept() {
    quiet_for_ = {};
    quiet_until_ = {};
  }
  /// The node's processes show any work, so counters that were not read mean that it had none.
  void sees_work(Time now) { sees_work_at_ = now; }

 private:
  /// The state of one of the node's canaries.
  struct Sent {
    bool is_needed = true;  // it was called for, or its last result needs a successor
    Time at;
    Time passed_at;
    std::optional<Time> tested_at;  // a canary passed, and all tests were allowed
    std::optional<Time> compared_at;
    std::string model;
    Tests allowed;
    bool yields = true;
  };
  struct Model {
    bool evicts = false;
    int passes = 0;  // up to kFirstCanaries
    Time proof_waits_until;
    Time asked_at;
  };

  void follow_users(const NodeSituation& node);
  void read_counters(const Sample& sample, const CounterRecord& record);
  void take_canary(const Sample& sample, const Judgement& judgement, Time now);
  bool is_needed(const Canary& canary, const NodeSituation& node);
  bool would_keep_awake(const NodeSituation& node);
  Model& model(const std::string& name);
  [[nodiscard]] bool is_on_sleep_trial(const NodeSituation& node) const;
  [[nodiscard]] bool is_idle(Time now) const { return now - may_be_used_at_ >= kIdleAfter; }
  [[nodiscard]] static bool is_within(const std::optional<Time>& at, Duration span, Time now) {
    return at && now - *at < span;
  }

  std::map<std::string, Sent> canaries_;  // by probe
  std::map<std::string, Model> models_;

  std::optional<Time> used_at_;     // a user was last seen
  std::optional<Time> checked_at_;  // by a gateway
  Time may_be_used_at_ = kNever;    // a user was seen, or would not have been
  bool has_other_observers_ = false;
  std::optional<Time> sees_work_at_;
  Time own_work_until_;
  Time own_prompt_until_;

  Time first_canaries_until_;
  bool hurries_ = false;
  Time hurried_for_;  // UserActivity::doubted_at
  bool stood_ = false;
  bool slow_needs_quiet_ = false;

  bool stays_awake_ = false;  // it has done so for a whole kSleepTrial
  Duration quiet_for_{0};
  Time quiet_until_;
};

/// The canary's option `yields`. By default it is false where an operator has asked for more
/// canaries than any profile sends.
bool canary_yields(const ProbeSpec& canary);

}  // namespace fettle::core
