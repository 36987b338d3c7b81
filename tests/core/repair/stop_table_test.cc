// Tries each initiator of a stop against each guard, with and without `traffic`, and with the guard
// raised before and during the run. The expectations are written here, and read nothing of the
// table.
#include <gtest/gtest.h>

#include "core/model/slow_limits.h"
#include "tests/support/rollout_story.h"
#include "tests/support/stop_story.h"

namespace fettle::core::stop_table_test {
namespace {

using std::chrono::hours;
using std::chrono::seconds;

struct Starter {
  std::string name;
  std::optional<PlaybookSpec> playbook;
  std::function<void(StopStory&)> begin;
};

PlaybookSpec pauses_and_restarts(Trigger trigger) {
  return triggered("p", trigger,
                   {pause_step(seconds(5)), {.id = "restart", .action = kRestartUnit}});
}

std::vector<Starter> starters() {
  const auto fires = [](StopStory& story) { story.fires("p"); };
  PlaybookSpec own_drain = pauses_and_restarts(Trigger::Schedule);
  own_drain.steps.insert(own_drain.steps.begin(), {.id = "out", .action = kIsolate});
  PlaybookSpec protective = pauses_and_restarts(Trigger::When);
  protective.protective = true;
  return {
      {"repair", {}, [](StopStory& story) { story.all_say("a", Verdict::Down, Outcome::Refused); }},
      {"degraded", pauses_and_restarts(Trigger::Degraded),
       [](StopStory& story) {
         if (story.node("a").verdict != Verdict::Down)
           story.all_say("a", Verdict::Degraded, Outcome::BadBody);
       }},
      {"schedule", pauses_and_restarts(Trigger::Schedule), fires},
      {"log", pauses_and_restarts(Trigger::Log), fires},
      {"when", pauses_and_restarts(Trigger::When), fires},
      {"own_drain", own_drain, fires},
      {"protective", protective, fires},
      {"slow", {}, [](StopStory& story) { story.host_asks_for_restart("a"); }},
      {"run", pauses_and_restarts(Trigger::Schedule),
       [](StopStory& story) { story.tell(command::RunPlaybook{.playbook = "p", .node = "a"}); }},
      {"restart", {}, [](StopStory& story) { story.tell(command::Restart{.names = {"a"}}); }},
      {"button",
       {},
       [](StopStory& story) {
         story.tell(command::Restart{.names = {"a"}, .cut_requests = true});
       }},
      {"forced",
       {},
       [](StopStory& story) { story.tell(command::Restart{.names = {"a"}, .force = true}); }},
      {"rollout",
       {},
       [](StopStory& story) { story.tell(command::SteerRollout{"chat-v2", RolloutOrder::Start}); }},
      {"drill", {}, [](StopStory& story) {
         story.tell(command::SteerDrill{.drill = "kill", .node = "a"});
       }}};
}

struct Hindrance {
  std::function<void(StopStory&)> raise;
  std::string stop;                        // who stops the node all the same
  std::optional<std::string> stop_during;  // instead, if it is raised during the run
  std::string stop_unsteered;              // in addition, without `traffic`
  bool needs_traffic = false;
  Names nodes = {"a", "b"};
};

bool lists(const std::string& list, const std::string& name) {
  return (" " + list + " ").contains(" " + name + " ");
}

Spec spec_for(const Starter& starter, const Hindrance& hindrance, bool steered) {
  Spec spec = release_spec(hindrance.nodes);
  ServiceSpec& service = spec.services[0];
  service.restart_slow = true;
  for (NodeSpec& node : service.nodes) node.gpus = {node.name == "a" ? "0" : "1"};
  if (!steered) service.traffic = {};
  ServiceSpec other = unit_spec({"x"}).services[0];
  other.name = "embed";
  other.traffic = {};
  other.nodes[0].address.port = 9000;
  other.nodes[0].gpus = {"0"};
  spec.services.push_back(other);
  if (starter.playbook) spec.playbooks = {*starter.playbook};
  spec.drills = {{.name = "kill", .service = "chat"}};
  spec.maintenance = {{.name = "night", .nodes = {"a"}}};
  return spec;
}

void try_one(const Starter& starter, const Hindrance& hindrance, bool steered, bool during) {
  SCOPED_TRACE(starter.name + (steered ? ", with traffic" : ", without traffic") +
               (during ? ", during" : ", before"));
  StopStory story(spec_for(starter, hindrance, steered));
  if (!during) {
    hindrance.raise(story);
    story.steers();
  }
  starter.begin(story);
  const std::string playbook = starter.playbook                       ? "p"
                               : starter.name == "repair"             ? "builtin-restart"
                               : starter.name == "slow"               ? "builtin-slow-restart"
                               : lists("rollout drill", starter.name) ? "operator-" + starter.name
                                                                      : "operator-restart";
  if (during) {
    // These have no step before their stop, so nothing can be raised in between.
    const bool is_instant = lists(steered ? "drill" : "slow button forced", starter.name);
    ASSERT_EQ(story.was_stopped_by(playbook), is_instant);
    if (is_instant) return;
    hindrance.raise(story);
  }
  story.works(seconds(10));
  const std::string& stop =
      during && hindrance.stop_during ? *hindrance.stop_during : hindrance.stop;
  const bool is_possible = steered || !lists("restart rollout drill", starter.name);
  EXPECT_EQ(
      story.was_stopped_by(playbook),
      is_possible && lists(steered ? stop : stop + " " + hindrance.stop_unsteered, starter.name));
}

void try_all(const Hindrance& hindrance) {
  for (const Starter& starter : starters()) {
    for (const bool during : {false, true}) {
      try_one(starter, hindrance, true, during);
      if (!hindrance.needs_traffic) try_one(starter, hindrance, false, during);
    }
  }
}

TEST(StopTable, WithoutAGuardEachInitiatorStops) {
  try_all({[](StopStory&) {},
           "repair degraded schedule log when own_drain protective slow run restart button forced "
           "rollout drill"});
}

TEST(StopTable, Freeze) {
  try_all({[](StopStory& story) { story.tell(command::Freeze{.length = hours(1)}); },
           "restart button forced", "restart button forced rollout"});
}

TEST(StopTable, ObserveMode) {
  const auto observe = [](StopStory& story) {
    Spec spec = story.engine.state().spec;
    spec.services[0].observes = true;
    ASSERT_TRUE(story.tell(command::ApplySpec{.spec = spec}).ok);
  };
  try_all({observe, "run restart button forced rollout"});
}

/// Here and below, a rollout does not begin while a node is out of traffic or down.
TEST(StopTable, Maintenance) {
  try_all({[](StopStory& story) { story.tell(command::Maintain{.node = "a"}); },
           "run restart button forced", "run restart button forced rollout"});
}

TEST(StopTable, MaintenanceWindow) {
  try_all({[](StopStory& story) { story.tell(command::WindowOpened{"night", hours(1)}); },
           "run restart button forced rollout"});
}

/// An operator's order cancels the runs at its node, whoever began them.
TEST(StopTable, IsolationByAnOperator) {
  try_all({.raise = [](StopStory& story) { story.tell(command::Isolate{.node = "a"}); },
           .stop = "protective run restart button forced",
           .stop_during = "",
           .needs_traffic = true});
}

TEST(StopTable, RolloutAtAnotherNode) {
  const auto roll_out = [](StopStory& story) {
    Spec spec = story.engine.state().spec;
    spec.services[0].max_isolated = 2;
    story.tell(command::ApplySpec{.spec = spec});
    story.tell(command::SteerRollout{"chat-v2", RolloutOrder::Start});
  };
  try_all({.raise = roll_out,
           .stop = "repair protective run restart button forced",
           .needs_traffic = true,
           .nodes = {"b", "a", "c", "d"}});
}

TEST(StopTable, NodeThatIsDown) {
  const auto fail = [](StopStory& story) {
    story.all_say("a", Verdict::Down, Outcome::WrongModel);
  };
  try_all({fail, "repair protective run restart button forced",
           "repair protective run restart button forced rollout"});
}

TEST(StopTable, MissingModel) {
  try_all(
      {[](StopStory& story) { loses_its_model(story, "a"); }, "repair protective forced rollout"});
}

TEST(StopTable, CrashOfTheOnlyPeer) {
  const auto crash = [](StopStory& story) { story.all_say("b", Verdict::Down, Outcome::Refused); };
  try_all({crash, "protective forced"});  // with `a` down too, it is a panic
}

TEST(StopTable, RunningRequests) {
  try_all({.raise = [](StopStory& story) { story.requests_run = true; },
           .stop = "repair protective drill",
           .needs_traffic = true});
}

/// The limits let no node leave traffic in a panic, so an operator's drain waits too.
TEST(StopTable, Panic) {
  const auto fail_together = [](StopStory& story) {
    for (const char* node : {"b", "c"}) story.all_say(node, Verdict::Down, Outcome::WrongModel);
    for (const char* node : {"b", "c"}) story.all_say(node, Verdict::Healthy);
  };
  try_all({.raise = fail_together,
           .stop = "protective forced",
           .stop_during = "protective restart button forced rollout",
           .stop_unsteered = "button",
           .nodes = {"a", "b", "c"}});
}

TEST(StopTable, StartOnTheSameGpu) {
  try_all({[](StopStory& story) { story.tell(command::Restart{.names = {"x"}, .force = true}); },
           "protective forced drill"});
}

TEST(StopTable, AGuardAtAnotherNodeOfTheUnitSparesBothTheDrain) {
  for (const bool is_open : {false, true}) {
    Spec spec = unit_spec({"a", "b", "c", "d"});
    spec.services[0].max_isolated = 2;
    spec.services[0].nodes[1].unit = "a.service";
    spec.playbooks = {pauses_and_restarts(Trigger::Schedule)};
    spec.maintenance = {{.name = "night", .nodes = {"b"}}};
    StopStory story(spec);
    if (is_open) story.tell(command::WindowOpened{"night", hours(1)});
    story.fires("p");
    story.works(seconds(10));
    EXPECT_EQ(std::ranges::count(story.performed, kIsolate, &Task::action), is_open ? 0 : 2);
    EXPECT_EQ(story.was_stopped_by("p"), !is_open);
  }
}

}  // namespace
}  // namespace fettle::core::stop_table_test
