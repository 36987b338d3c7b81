// ToldStory: an engine whose time passes as its leader lets it pass, whose director does what it is
// asked, and whose receiver keeps every message: what people hear, and when.
#pragma once

#include <functional>
#include <ostream>
#include <stdexcept>

#include "core/paging/outbox.h"
#include "core/repair/next/next_act.h"
#include "core/repair/traffic.h"
#include "tests/support/engine_story.h"

namespace fettle::core {

class ToldStory : public EngineStory {
 public:
  struct Message {
    Duration after{0};  // since the last call of `begin`
    std::string by;     // the member that sent it
    Alert alert;

    /// A line for a failed test.
    friend std::ostream& operator<<(std::ostream& out, const Message& message) {
      return out << to_string(message.after) << " " << message.alert.key << " "
                 << to_string(message.alert.severity) << ": " << message.alert.text << "\n";
    }
  };

  explicit ToldStory(Spec spec, std::vector<std::string> members = {"m1", "m2", "m3"})
      : EngineStory(std::move(spec), std::move(members)) {
    everything_is_healthy();
    begin();
  }

  /// What was heard before is forgotten; times count from here.
  void begin() {
    live(Duration{0});
    heard.clear();
    began_ = now;
  }

  /// Time passes: whatever falls due is done at its time, and not before.
  void live(Duration duration) {
    const Time end = now + duration;
    constexpr int kWakesMax = 100'000;
    answer_all();
    for (int i = 0; engine.next_wake() <= end; ++i) {
      if (i > kWakesMax) throw std::runtime_error("the engine wakes its leader for ever");
      now = std::max(now, engine.next_wake());
      tell(command::Wake{});
      answer_all();
    }
    now = end;
  }

  void dies(const std::string& node, Outcome outcome = Outcome::Refused) {
    all_say(node, Verdict::Down, outcome);
    answer_all();
  }
  void returns(const std::string& node) {
    all_say(node, Verdict::Healthy);
    answer_all();
  }

  /// The newest act of this kind, which went on until now.
  void ends(const std::string& action, TaskState state) {
    const auto task = std::ranges::find_if(performed.rbegin(), performed.rend(),
                                           [&](const Task& one) { return one.action == action; });
    tell(command::TaskFinished{task->key, {state, "exit code 1", {}}});
    answer_all();
  }

  void loses(const std::string& member) {
    EngineStory::loses(member);
    answer_all();
  }
  void regains(const std::string& member) {
    EngineStory::regains(member);
    answer_all();
  }

  /// How a try ends; by default the message arrives.
  std::function<DeliveryResult(const Alert&, const std::string& by)> receiver =
      [](const Alert&, const std::string&) { return DeliveryResult::Delivered; };
  /// How an act at the director ends.
  TaskState director = TaskState::Done;
  /// The same for other acts, by action; one that stays open goes on until `ends`.
  std::map<std::string, TaskState> acts;
  std::string leader = "m1";
  /// A sender that dies in the middle says nothing.
  bool senders_are_mute = false;

  std::vector<Message> heard;
  std::vector<Message> tried;  // delivered or not

 private:
  void answer_all() {
    for (int i = 0; i < 1000; ++i) {
      if (answered_ < performed.size()) {
        answer(performed[answered_++]);
      } else if (!due_alerts.empty()) {
        const std::string key = due_alerts.front();
        due_alerts.erase(due_alerts.begin());
        send(key);
      } else {
        return;
      }
    }
    throw std::runtime_error("this never ends");
  }

  void answer(const Task& task) {
    const auto act = acts.find(task.action);
    if (act != acts.end()) {
      if (act->second == TaskState::Open) return;
      const std::string why = act->second == TaskState::Done ? "" : "exit code 1";
      tell(command::TaskFinished{task.key, {act->second, why, {}}});
      return;
    }
    const bool out = task.action == kIsolate;
    Options output;
    if ((out || task.action == kRestore) && director == TaskState::Done) {
      output = {{"pid", std::string("7")},
                {"found", std::string(out ? "ready" : "maint")},
                {"set", std::string(out ? "maint" : "ready")}};
    }
    const std::string text = director == TaskState::Done ? "" : "HAProxy has no server a";
    tell(command::TaskFinished{task.key, {director, text, std::move(output)}});
  }

  void send(const std::string& key) {
    const auto found = engine.state().outbox.find(key);
    if (found == engine.state().outbox.end()) return;
    tell(command::AlertBegun{key, sender_of(engine.state(), found->second, leader)});
    for (const auto& order : effects_of<effect::Send>()) {
      const Alert alert = engine.state().outbox.at(order.key);
      const Message message{now - began_, order.by, alert};
      tried.push_back(message);
      if (senders_are_mute) continue;
      const DeliveryResult result = receiver(alert, order.by);
      if (result == DeliveryResult::Delivered) heard.push_back(message);
      const std::string why = result == DeliveryResult::Delivered ? "" : "connection refused";
      tell(command::AlertFinished{order.key, order.by, order.attempt, result, why});
    }
  }

  std::size_t answered_ = 0;
  Time began_;
};

inline bool says(const ToldStory::Message& message, const std::string& words) {
  return message.alert.text.find(words) != std::string::npos;
}

/// The words for a crash loop. An incident counts its crashes only from kGateShortAlerts on.
inline std::string keeps_crashing(const std::string& subject, const std::string& count) {
  const bool counted = EngineStory::level >= kGateShortAlerts;
  return subject + (counted ? " keeps crashing: " : " keeps failing: ") + count;
}

/// The beginning of an alert about one of three nodes.
inline std::string with_two_serving(const std::string& fault) {
  return "2 of 3 chat nodes still serve. " + fault;
}

/// The message has the node's next act as it is now, and does not tell the operator to relax.
inline bool leaves_to_operator(const ToldStory& story, const ToldStory::Message& message,
                               const std::string& node) {
  const std::string next = next_act(story.engine.state(), node).in_full();
  return !next.empty() && says(message, next) && !says(message, "Nothing to do");
}

/// All three may be out at once.
inline Spec three_nodes() {
  Spec spec = story_spec({"a", "b", "c"});
  spec.services[0].max_isolated = 3;
  return spec;
}

/// Two services with a node each on m2, and others elsewhere.
inline Spec two_services() {
  Spec spec = story_spec({"a", "b", "c"});
  ServiceSpec other = spec.services[0];
  other.name = "embed";
  for (NodeSpec& node : other.nodes) node.name = node.server = "e-" + node.name;
  spec.services.push_back(other);
  for (ServiceSpec& service : spec.services) service.nodes[0].host = "m2";
  return spec;
}

}  // namespace fettle::core
