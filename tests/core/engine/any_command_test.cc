// Whatever a command holds, every voter goes on, and all of them hold the same state. Somebody who
// has a member's key sends bytes, not what our parser made; what is in the log once is applied
// again at every start, so one command that ends a voter would end the group for good.
#include <gtest/gtest.h>

#include "core/engine/usable.h"
#include "core/state/codec.h"
#include "tests/support/by_chance.h"
#include "tests/support/engine_story.h"

namespace fettle::core {
namespace any_command_test {

constexpr std::uint64_t kSeeds = 150;
constexpr int kCommands = 120;

const std::vector<std::string>& names() {
  static const std::vector<std::string> kNames{"a",
                                               "b",
                                               "c",
                                               "chat",
                                               "m1",
                                               "m2",
                                               "m9",
                                               "oncall",
                                               "heal",
                                               "fettle",
                                               "i-m1",
                                               "7",
                                               "ready",
                                               "maint",
                                               kIsolate,
                                               kExec,
                                               kNotify,
                                               kWait,
                                               kBuiltinIsolate,
                                               kRestore,
                                               "receiver",
                                               "socket",
                                               "command",
                                               "/lib/x",
                                               "locks/one",
                                               "${node.name}",
                                               "${",
                                               "haproxy",
                                               "test/1/firing/1",
                                               "port"};
  return kNames;
}

Spec with_playbook() {
  Spec spec = story_spec({"a", "b", "c"});
  PlaybookSpec heal;
  heal.name = "heal";
  heal.mode = Mode::Enforce;
  heal.steps = {{.id = "out", .action = kIsolate},
                {.id = "tell", .action = kNotify},
                {.id = "run", .action = kExec, .on = "m2"},
                {.id = "wait", .action = kWait},
                {.id = "back", .action = kRestore}};
  heal.steps[2].input["command"] = std::vector<std::string>{"/lib/x", "${node.name}"};
  spec.playbooks.push_back(heal);
  spec.route.repeat_interval = std::chrono::minutes(5);
  spec.deadman.receiver = "oncall";
  spec.maintenance.push_back({.name = "patch", .nodes = {"b"}, .times = "02:00-04:00"});
  return spec;
}

/// Something that makes sense now, before it is changed.
Command sensible(EngineStory& story, Rng& rng) {
  const std::string node = std::string(1, static_cast<char>('a' + rng.between(0, 2)));
  const std::string member = "m" + std::to_string(rng.between(1, 3));
  const auto some = [&]<typename T>(const T& held) {
    return held.empty() ? decltype(held.begin()->first){}
                        : std::next(held.begin(),
                                    static_cast<std::ptrdiff_t>(rng.between(0, held.size() - 1)))
                              ->first;
  };
  const State& state = story.engine.state();
  switch (rng.between(0, 15)) {
    case 0:
      return command::ApplySpec{.spec = with_playbook(), .removal = command::Removal::Keep};
    case 1:
      return command::Isolate{.node = node, .by = "ann", .force = rng.chance(50)};
    case 2:
      return command::Restore{.node = node, .by = "ann"};
    case 3:
      return command::Maintain{.node = node, .length = std::chrono::minutes(5), .by = "ann"};
    case 4:
      if (rng.chance(30)) return command::Silence{node, std::chrono::seconds(5), "ann", ""};
      if (rng.chance(30)) return command::Acknowledge{some(state.incidents), "ann", ""};
      if (rng.chance(30)) return command::Resolve{some(state.incidents), "ann", ""};
      if (rng.chance(30)) return command::WindowOpened{"patch", std::chrono::seconds(5)};
      return command::Freeze{.service = "chat", .length = std::chrono::seconds(5), .by = "ann"};
    case 5:
      return rng.chance(50) ? Command{command::Cancel{some(state.runs), "ann", ""}}
                            : Command{command::Retry{some(state.runs), "ann", ""}};
    case 6:
      return command::KvPut{"locks/one", "1", {}};
    case 7:
      return command::LeaseGrant{"locks/one", member, std::chrono::seconds(3)};
    case 8:
      return command::UpdateMembers{
          .facts = {state.members.contains(member) ? state.members.at(member)
                                                   : MemberFacts{.name = member}},
          .lost = {{"m3", "no link"}}};
    case 9:
      return command::AlertBegun{some(state.outbox), member};
    case 10:
      return command::AlertFinished{some(state.outbox), member, 1};
    case 11:
      return command::Heard(command::ReportDirectors{
          "m1", {{"chat", {.process = "7", .servers = {{node, {}}}, .seen = state.applied}}}});
    case 12:
    case 13:
      if (!story.performed.empty()) {
        return command::Heard(
            {story.performed.back().key, {TaskState::Done, "", {{"pid", std::string("7")}}}});
      }
      [[fallthrough]];
    default:
      return command::Heard(command::ReportOpinions{
          member,
          "i-" + member,
          {{.node = node,
            .watch_revision = watch_revision_of(state, node, member),
            .sequence = ++story.sequence,
            .classes = {{.question = {FaultClass::Reachability},
                         .grade = rng.chance(50) ? Verdict::Down : Verdict::Healthy,
                         .outcome = Outcome::Refused}}}}});
  }
}

/// As it comes from outside.
Command through_bytes(const Command& command) {
  auto read = decode<Command>(encode(command));
  EXPECT_TRUE(read.has_value()) << read.error().what;
  return std::move(*read);
}

/// All that a voter asks its engine after an entry.
void ask_everything(const Engine& engine) {
  engine.outstanding();
  engine.next_wake();
  for (const auto& [name, facts] : engine.state().members) {
    engine.watches(name);
    engine.director_watches(name);
  }
  for (const auto& [name, node] : engine.state().nodes) plan_for(engine.state(), name);
}

TEST(AnyCommand, EndsNoVoterAndPartsNoTwo) {
  std::uint64_t refused = 0;
  std::uint64_t taken = 0;
  for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Rng rng(seed);
    EngineStory story(with_playbook());
    for (int i = 0; i < kCommands; ++i) {
      Command command = sensible(story, rng);
      ByChance change(rng, rng.between(0, 6), names());
      change(command);
      if (rng.chance(40)) story.pass(std::chrono::milliseconds(rng.between(1, 20'000)));
      if (std::holds_alternative<command::StateHash>(command)) continue;  // who differs must end
      const ClientAnswer answer = story.tell(through_bytes(command), rng.chance(20) ? "key" : "");
      ++(answer.ok ? taken : refused);
      ask_everything(story.engine);
    }
    Engine other;
    ASSERT_TRUE(other.load(story.engine.save()));
    EXPECT_EQ(other.digest(), story.engine.digest());
  }
  EXPECT_GT(taken, refused) << "most of what is sent is applied, or this test tries nothing";
  EXPECT_GT(refused, taken / 50) << "some of it cannot be";
}

}  // namespace any_command_test
}  // namespace fettle::core
