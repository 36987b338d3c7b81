// The snapshots that the real 3e0b99c wrote, whole and damaged.
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>

#include "core/engine/engine.h"
#include "core/engine/revisions.h"
#include "core/health/troubles.h"
#include "core/state/codec.h"
#include "migration/old_forms.h"
#include "migration/snapshot.h"
#include "migration/upgrade.h"
#include "tests/spec/spec_files.h"

namespace fettle::migration {
namespace {

using core::Admin;
using core::Owner;

std::string recorded(const std::string& name) {
  return spec::read_whole(FETTLE_SOURCE_DIR "/tests/releases/" + name);
}

core::SnapshotFile old_file(const std::string& name = "snapshot") {
  return core::read_snapshot_file(recorded("3e0b99c/" + name)).value();
}

format2::State old_state(const std::string& name = "snapshot") {
  return decode<format2::State>(old_file(name).state).value();
}

core::State migrated(const std::string& name = "snapshot") {
  const core::SnapshotFile file = read_snapshot(name, recorded("3e0b99c/" + name)).value();
  return decode<core::State>(file.state).value();
}

/// Recovers gpu1 from the state, and lets ten minutes pass. The engine checks its derived tables.
core::State recovered(const core::State& state) {
  core::Engine engine(core::kEngineLevel, {.proves = true});
  EXPECT_TRUE(engine.load(encode(state)));
  Index index = engine.keep_only(state.applied, {.survivor = "gpu1", .from_copy = true});
  for (int minute = 1; minute <= 10; ++minute) {
    index = next(index);
    const core::LogEntry wake{.stamp = state.now + std::chrono::minutes(minute),
                              .wall = state.wall,
                              .command = core::command::Wake{}};
    EXPECT_FALSE(engine.apply(index, wake).halt);
  }
  return engine.state();
}

TEST(Migration, KeepsCountersKeysLeasesAndFreezes) {
  const core::State state = migrated();
  EXPECT_EQ(state.level, 1U);
  EXPECT_EQ(state.applied, old_file().index);
  EXPECT_EQ(state.next_run, 6U);
  EXPECT_EQ(state.next_incident, 3U);
  EXPECT_EQ(state.revision, 2U);
  EXPECT_EQ(state.kv.revision, 2U);
  EXPECT_EQ(state.kv.values.at("late"), (core::KvValue{"\"a text\"", 2}));
  EXPECT_EQ(state.leases.at("scheduler").holder, "gpu1/1");
  EXPECT_EQ(state.freezes.at(0).service, "embed");
  EXPECT_FALSE(state.clients.empty());
  EXPECT_EQ(state.clients.size(), old_state().clients.size());
}

TEST(Migration, KeepsWhoIsolatedEachNode) {
  const core::State state = migrated();
  const auto of = [&](const char* name) {
    return std::pair(state.nodes.at(name).admin, state.nodes.at(name).owner);
  };
  EXPECT_EQ(of("chat-a"), std::pair(Admin::InService, Owner::Nobody));
  EXPECT_EQ(of("chat-b"), std::pair(Admin::Isolated, Owner::Person));
  EXPECT_EQ(of("chat-c"), std::pair(Admin::Isolated, Owner::Fettle));
  EXPECT_EQ(of("chat-d"), std::pair(Admin::Isolated, Owner::Person));
}

TEST(Migration, TheSpecIsWhatItsFilesSayTodayWithTheOldDefaults) {
  const core::State state = migrated();
  const auto& [name, text] = state.spec.sources.at(0);
  core::Spec parsed =
      spec::parse({{name, upgrade_spec_text(text)}}, spec::Strictness::Apply).spec.value();
  parsed.sources = state.spec.sources;
  parsed.playbooks[0].limits.max_attempts = 0;
  // A list of probes replaced that of the engine; today it adds to that.
  std::erase_if(parsed.services[0].probes, [](const core::ProbeSpec& one) {
    return one.name != "ready" && one.name != "port";
  });
  // `port` is the engine's today, so it comes first and has the engine's timing.
  std::ranges::reverse(parsed.services[0].probes);
  parsed.services[0].probes.at(1).timeout = core::ProbeSpec{}.timeout;
  parsed.services[0].probes.at(1).fall = core::ProbeSpec{}.fall;
  EXPECT_EQ(parsed.services[0].builtin, core::BuiltIn::Isolate);
  parsed.services[0].builtin = core::BuiltIn::Restart;  // the same, for nodes without a unit
  parsed.playbooks[0].steps[3].timeout = std::chrono::seconds(30);  // of wait.healthy
  EXPECT_EQ(encode(state.spec), encode(parsed));
  EXPECT_EQ(encode(core::spec_of(state.revisions.at(0)).value()), encode(state.spec));
}

TEST(Migration, AnOpenRunStaysOpenUntilTheRecoveryEndsItInDoubt) {
  const RunId open{5};
  const core::State state = migrated();
  EXPECT_EQ(state.open, std::set{open});
  EXPECT_EQ(core::ids_at(state, "chat-c"), std::set{open});
  for (const auto& [id, run] : state.runs) {
    EXPECT_EQ(core::playbook_of(state, run).name, run.playbook);
  }
  EXPECT_EQ(state.runs.at(RunId{3}).origin, core::Origin::Order);
  const core::State after = recovered(state);
  EXPECT_EQ(after.runs.at(open).state, core::RunState::Cancelled);
  const core::Incident& incident = after.incidents.at(IncidentId{2});
  EXPECT_TRUE(incident.tried.at("operator_repair").in_doubt);
  EXPECT_EQ(incident.observed, std::set<std::string>{"trial"});
}

TEST(Migration, AGroupInTroubleKeepsItsTroublesAndUndeliveredAlerts) {
  const core::State state = migrated("group.snapshot");
  EXPECT_EQ(state.members.size(), 3U);
  EXPECT_TRUE(state.lost.contains("gpu3"));
  EXPECT_TRUE(state.troubles.contains(core::about_director("gpu3", "chat")));
  EXPECT_TRUE(state.panics.at("chat").on);
  EXPECT_TRUE(state.incidents.at(state.outages.at("chat")).reason.contains("panic"));
  const IncidentId lost = state.troubles.at(core::about_member("gpu3"));
  ASSERT_FALSE(state.outbox.empty());
  EXPECT_EQ(state.outbox.size(), old_state("group.snapshot").outbox.size());

  const core::State after = recovered(state);
  EXPECT_TRUE(after.incidents.at(lost).resolved_at);
  for (const auto& [key, alert] : state.outbox) {  // or a newer alert of its incident replaced it
    const auto is_same = [&](const auto& one) { return one.second.page == alert.page; };
    EXPECT_TRUE(std::ranges::any_of(after.outbox, is_same)) << key;
  }
}

TEST(Migration, AGroupWithoutASpecIsRecoveredToo) {
  const format2::State old{.applied = Index{2}, .generation = 1, .cluster = "fettle"};
  EXPECT_EQ(recovered(upgrade_state(old).value()).members.size(), 1U);
}

TEST(Migration, ASnapshotOfALaterReleaseIsLeftAsItIs) {
  const std::string bytes = recorded("d0984e1/snapshot");
  EXPECT_EQ(core::write_snapshot_file(read_snapshot("s", bytes).value()), bytes);
}

TEST(Migration, AFileThatIsCutOrChangedFailsItsChecksum) {
  std::string bytes = recorded("3e0b99c/snapshot");
  const std::string wanted = "s: the snapshot is damaged or cut short: its checksum is wrong";
  EXPECT_EQ(read_snapshot("s", bytes.substr(0, bytes.size() - 1)).error().what, wanted);
  bytes[bytes.size() / 2] ^= 1;
  EXPECT_EQ(read_snapshot("s", bytes).error().what, wanted);
}

TEST(Migration, ATruncatedStateIsRefusedDespiteARightChecksum) {
  for (core::SnapshotFile file = old_file(); file.state.size() > 97;) {
    file.state.resize(file.state.size() - 97);
    const auto read = read_snapshot("s", core::write_snapshot_file(file));
    ASSERT_FALSE(read) << file.state.size();
    EXPECT_EQ(read.error().what,
              "s: the state in this snapshot is damaged, or no release wrote it");
  }
}

TEST(Migration, AChangedByteGivesAnErrorOrAStateThatLoads) {
  const core::SnapshotFile whole = old_file("group.snapshot");
  std::size_t refused = 0;
  for (std::size_t at = 0; at < whole.state.size(); at += 53) {
    core::SnapshotFile file = whole;
    file.state[at] ^= 0x11;
    const auto read = read_snapshot("s", core::write_snapshot_file(file));
    EXPECT_TRUE(read ? bool(core::Engine().load(read->state)) : read.error().code == Code::Corrupt)
        << at;
    refused += read ? 0U : 1U;
  }
  EXPECT_GT(refused, 0U);
}

TEST(Migration, TablesThatContradictEachOtherAreNamed) {
  using Old = format2::State;
  const std::vector<std::pair<std::string, std::function<void(Old&)>>> damages{
      {"the node chat-a", [](Old& old) { old.nodes.erase("chat-a"); }},
      {"a node is not in the spec", [](Old& old) { old.nodes["chat-z"]; }},
      {"incident 2 is in use", [](Old& old) { old.incidents.erase(IncidentId{2}); }},
      {"incident 2 has a wrong ID", [](Old& old) { old.next_incident = 2; }},
      {"run 5 has a wrong ID", [](Old& old) { old.next_run = 5; }},
      {"run 5 lacks a step", [](Old& old) { old.runs[RunId{5}].step = 9; }},
      {"run 1 lacks a step", [](Old& old) { old.runs[RunId{1}].steps.clear(); }},
      {"about 'what/else'", [](Old& old) { old.troubles["what/else"] = IncidentId{2}; }},
      {"gpu9 is lost", [](Old& old) { old.lost["gpu9"]; }},
      {"unknown kind 'x'", [](Old& old) { old.spec.playbooks[0].steps[0].action = "x"; }},
      {"no receiver named x", [](Old& old) { old.spec.route_receiver = "x"; }},
  };
  for (const auto& [words, damage] : damages) {
    Old old = old_state();
    damage(old);
    const auto state = upgrade_state(old);
    ASSERT_FALSE(state) << words;
    EXPECT_TRUE(state.error().what.contains(words)) << state.error().what;
  }
}

}  // namespace
}  // namespace fettle::migration
