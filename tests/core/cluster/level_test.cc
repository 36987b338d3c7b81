// Engine levels: a newer version keeps to what every voter knows; and what it did with a log once,
// it does for ever. `level_test --rewrite` records the log and its hashes anew for the newest
// level, unless a release has it.
#include "core/cluster/level.h"

#include <gtest/gtest.h>

#include <charconv>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <sstream>
#include <string_view>

#include "core/driver/level_policy.h"
#include "core/model/host_probes.h"
#include "core/repair/playbook_values.h"
#include "core/state/codec.h"
#include "tests/support/whole_story.h"

namespace fettle::core {
namespace {

/// The level of a newer version, invented: no command or behaviour belongs to it.
constexpr std::uint32_t kNewer = kEngineLevel + 1;

/// A group whose members all have the newer version.
EngineStory newer_story() {
  return EngineStory(story_spec({"a", "b"}), {"m1", "m2", "m3"}, kNewer);
}

MemberFacts facts_of(const EngineStory& story, const std::string& name, std::uint32_t level) {
  MemberFacts facts = story.engine.state().members.at(name);
  facts.level = level;
  return facts;
}

TEST(Level, IsRaisedOnlyOnceEveryVoterSupportsIt) {
  EngineStory story = newer_story();
  story.meets(facts_of(story, "m3", kEngineLevel));
  EXPECT_EQ(level_to_raise(story.engine.state(), kNewer), std::nullopt);
  EXPECT_EQ(story.tell(command::RaiseLevel{kNewer}).text, "needs engine level 9; m3 supports 8");
  EXPECT_EQ(story.engine.state().level, kEngineLevel);
  story.meets(facts_of(story, "m3", kNewer));
  EXPECT_EQ(level_to_raise(story.engine.state(), kNewer), kNewer);
  EXPECT_TRUE(story.tell(command::RaiseLevel{kNewer}).ok);
  EXPECT_EQ(story.events(), std::vector<std::string>{"level.raised"});
  EXPECT_EQ(story.engine.state().level, kNewer);
  EXPECT_EQ(level_to_raise(story.engine.state(), kNewer), std::nullopt);
}

TEST(Level, IsNotRaisedBeforeAVoterHasSaidWhatItSupports) {
  EngineStory story = newer_story();
  story.engine.configure(Index{++story.index}, {"m1", "m2", "m3", "m4"});
  EXPECT_EQ(story.tell(command::RaiseLevel{kNewer}).text,
            "needs engine level 9; m4 has not said yet what it supports");
}

TEST(Level, WaitsForAnOlderAgentUnlessThatIsLost) {
  EngineStory story = newer_story();
  story.meets({.name = "edge", .incarnation = "i-edge", .level = 1, .role = MemberRole::Agent});
  EXPECT_EQ(level_to_raise(story.engine.state(), kNewer), std::nullopt);
  EXPECT_EQ(why_no_raise(story.engine.state(), kNewer), "edge supports only level 1: upgrade it");
  story.loses("edge");
  EXPECT_EQ(level_to_raise(story.engine.state(), kNewer), kNewer);
}

TEST(Level, WaitsForALostVoterWhichMayBeGoingBack) {
  EngineStory story = newer_story();
  story.loses("m3");
  EXPECT_EQ(level_to_raise(story.engine.state(), kNewer), std::nullopt);
  story.regains("m3");
  EXPECT_EQ(level_to_raise(story.engine.state(), kNewer), kNewer);
}

TEST(Level, WaitsWhileAnOperatorHoldsIt) {
  EngineStory story = newer_story();
  ASSERT_TRUE(story.tell(command::KvPut{"fettle/hold-level", "true"}).ok);
  EXPECT_EQ(level_to_raise(story.engine.state(), kNewer), std::nullopt);
  EXPECT_EQ(
      why_no_raise(story.engine.state(), kNewer),
      "an operator holds it back. To raise it permanently: fettle kv delete fettle/hold-level");
  ASSERT_TRUE(story.tell(command::KvDelete{"fettle/hold-level"}).ok);
  EXPECT_EQ(level_to_raise(story.engine.state(), kNewer), kNewer);
}

TEST(Level, AnEntryBeyondItsVersionStopsAVoterBeforeAnythingIsApplied) {
  Engine old;
  const LogEntry entry{.level = kNewer, .command = command::Wake{}};
  const Applied applied = old.apply(Index{7}, entry);
  EXPECT_EQ(applied.halt, "entry 7: an entry needs engine level 9; this version supports up to 8");
  EXPECT_EQ(old.state().applied, Index{});
}

TEST(Level, TheBytesOfAnEntryOfAHigherLevelNeedNotBeKnown) {
  const LogEntry entry{.level = kNewer, .command = command::Wake{}};
  std::string bytes = encode_entry(entry);
  bytes.back() = '\xff';  // a kind of command that this version has never heard of
  const auto read = decode_entry(bytes);
  ASSERT_FALSE(read.has_value());
  EXPECT_EQ(read.error().code, Code::Refused);
  EXPECT_EQ(read.error().what, "an entry needs engine level 9; this version supports up to 8");
}

TEST(Level, ASnapshotOfAHigherLevelIsRefused) {
  EngineStory story = newer_story();
  Engine old;
  EXPECT_TRUE(old.load(story.engine.save())) << "the group is still at this level";
  story.tell(command::RaiseLevel{kNewer});
  const Status loaded = old.load(story.engine.save());
  ASSERT_FALSE(loaded.has_value());
  EXPECT_EQ(loaded.error().code, Code::Refused);
}

/// What the old version and the new one do side by side, until the group is raised.
TEST(Level, MixedVersionsHoldEqualStatesUntilTheGroupIsRaised) {
  Engine newer(kNewer);
  Engine older;
  const EngineStory story = newer_story();
  std::uint64_t index = 0;
  const auto both = [&](Command command) {
    const LogEntry entry{.level = newer.state().level, .command = std::move(command)};
    EXPECT_FALSE(newer.apply(Index{++index}, entry).halt);
    const bool goes_on = !older.apply(Index{index}, entry).halt;
    EXPECT_EQ(newer.digest() == older.digest(), goes_on) << index;
    return goes_on;
  };
  EXPECT_TRUE(both(command::Found{
      "test", {facts_of(story, "m1", kNewer), facts_of(story, "m2", kEngineLevel)}}));
  EXPECT_TRUE(both(command::ApplySpec{.spec = story_spec({"a", "b"}), .by = "test"}));
  EXPECT_TRUE(both(command::Freeze{.length = std::chrono::seconds(10), .by = "test"}));
  EXPECT_TRUE(both(command::RaiseLevel{kNewer})) << "it is refused, so the older one goes on";
  EXPECT_TRUE(both(command::UpdateMembers{.facts = {facts_of(story, "m2", kNewer)}}));
  EXPECT_FALSE(both(command::RaiseLevel{kNewer}));
}

TEST(Level, OneNeitherReportsAHashNorStopsAtThatOfAnEarlierRelease) {
  EngineStory story(story_spec({"a"}), {"m1"}, 1);
  const Index hashed{Bounds{}.hash_every};
  story.index = hashed.value - 1;
  story.tell(command::Wake{});
  EXPECT_TRUE(story.effects_of<effect::HashDue>().empty());
  const LogEntry logged{.command = command::StateHash{"m1", hashed, 1}};
  EXPECT_FALSE(story.engine.apply(Index{hashed.value + 1}, logged).halt);
  EXPECT_EQ(story.engine.state().hashes.at(hashed).at("m1"), 1U);
}

TEST(Level, AFieldOfALaterLevelIsLeftOutBelowIt) {
  Spec spec = story_spec({"a"});
  const std::string without = encode(spec, 1);
  spec.services[0].hang_after = std::chrono::seconds(90);
  EXPECT_EQ(encode(spec, 1), without);
  EXPECT_EQ(encode_tagged(spec, 1), without) << "as the release of level 1 reads it";
  const auto at = [&](std::uint32_t level) {
    return decode_tagged<Spec>(encode_tagged(spec, level), kEngineLevel);
  };
  EXPECT_EQ(at(1).value().services[0].hang_after, Duration{0});
  EXPECT_EQ(at(2).value().services[0].hang_after, std::chrono::seconds(90));
  EXPECT_EQ(at(kNewer).error().code, Code::Refused);
}

TEST(Level, ASpecThatTheGroupCannotHoldYetIsRefusedWithTheVoterToUpgrade) {
  EngineStory story(story_spec({"a"}), {"m1"}, 1);
  Spec spec = story_spec({"a"});
  EXPECT_TRUE(check_level(story.engine.state(), spec));
  spec.services[0].hang_after = std::chrono::seconds(90);
  EXPECT_EQ(check_level(story.engine.state(), spec).error().what,
            "`hang_after` of chat needs engine level 2; m1 supports only level 1: upgrade it");
  EXPECT_TRUE(check_level(newer_story().engine.state(), spec));
}

TEST(Level, TheHostsDefaultProbesBeginWithTheLevelAndListedOnesWaitForIt) {
  Spec spec = story_spec({"a"});
  spec.services[0].nodes[0].host = "m2";
  EngineStory::level = 1;
  EngineStory story(spec, {"m1", "m2", "m3"}, kEngineLevel);
  EngineStory::level = kEngineLevel;
  EXPECT_EQ(story.engine.watches("m2").front().probes.size(), 1U);
  spec.services[0].probes.push_back(default_host_probes().front());
  EXPECT_FALSE(check_level(story.engine.state(), spec));
  const std::string node = "a";
  EXPECT_FALSE(look_up(story.engine.state(), node, nullptr)("fault.remedy"))
      << "as on an older voter";
  ASSERT_TRUE(story.tell(command::RaiseLevel{kGateHostReports}).ok);
  EXPECT_EQ(story.engine.watches("m2").front().probes.size(), 4U);
  EXPECT_TRUE(check_level(story.engine.state(), spec));
}

TEST(Level, ANodeThatOnlyAnOldRuleKeptOutReturnsWithTheNewLevel) {
  Spec spec = story_spec({"a", "b", "c"});
  spec.services[0].nodes[0].host = "m2";
  spec.services[0].probes.push_back(spec.services[0].probes.front());
  spec.services[0].probes.back().name = "local";
  spec.services[0].probes.back().from = From::Host;
  EngineStory::level = 1;
  EngineStory story(spec, {"m1", "m2", "m3"}, kEngineLevel);
  EngineStory::level = kEngineLevel;
  story.loses("m2");
  story.everything_is_healthy();
  ASSERT_TRUE(story.tell(command::Isolate{.node = "a", .by = "ann"}).ok);
  story.done("7", "ready", "maint");
  story.regains("m2");
  story.tell(command::Restore{.node = "a", .by = "ann"});
  ASSERT_TRUE(story.acted_on(kRestore).empty()) << "level 1 waits for the host's report";
  ASSERT_TRUE(story.tell(command::RaiseLevel{kGateHostReports}).ok);
  EXPECT_EQ(story.acted_on(kRestore), std::vector<std::string>{"a"});
}

/// A new group at level 1 with two probes, of which node a has passed only the first.
EngineStory half_probed_story() {
  Spec spec = story_spec({"a", "b"});
  spec.services[0].nodes[0].host = "m1";
  spec.services[0].probes.push_back(spec.services[0].probes.front());
  spec.services[0].probes.back().name = "live";
  spec.services[0].probes.back().fault_class = FaultClass::Service;
  EngineStory::level = 1;
  EngineStory story(spec, {"m1"}, kEngineLevel);
  EngineStory::level = kEngineLevel;
  story.says("m1", "a", Verdict::Healthy);
  return story;
}

TEST(Level, ANodeWhoseFirstProbesPassedAroundTheRaiseIsIsolatedWhenItDies) {
  EngineStory story = half_probed_story();
  ASSERT_TRUE(story.tell(command::RaiseLevel{kGateHostReports}).ok);
  story.says("m1", "a", {.question = {FaultClass::Service}, .grade = Verdict::Healthy});
  ASSERT_EQ(story.engine.state().nodes.at("a").verdict, Verdict::Healthy);
  story.says("m1", "a", Verdict::Down, Outcome::Refused);
  EXPECT_EQ(story.acted_on(kIsolate), std::vector<std::string>{"a"});
}

TEST(Level, AProbeThatPassedAtAnOldAddressIsNoPartOfTheFirstVerdict) {
  EngineStory story = half_probed_story();
  ASSERT_TRUE(story.tell(command::RaiseLevel{kGateHostReports}).ok);
  Spec spec = story.engine.state().spec;
  spec.services[0].probes.front().options["port"] = std::int64_t{9};
  ASSERT_TRUE(story.tell(command::ApplySpec{.spec = spec, .by = "ann"}).ok);
  story.says("m1", "a", {.question = {FaultClass::Service}, .grade = Verdict::Healthy});
  EXPECT_EQ(story.engine.state().nodes.at("a").verdict, Verdict::Unknown);
  story.says("m1", "a", Verdict::Down, Outcome::Refused);
  EXPECT_TRUE(story.acted_on(kIsolate).empty());
}

TEST(Level, AContainerWaitsForLevelTwo) {
  const EngineStory story(story_spec({"a"}), {"m1"}, 1);
  Spec spec = story_spec({"a"});
  spec.services[0].nodes[0].unit = "container/a";
  EXPECT_EQ(check_level(story.engine.state(), spec).error().what,
            "`container` of a needs engine level 2; m1 supports only level 1: upgrade it");
  EXPECT_TRUE(check_level(newer_story().engine.state(), spec));
}

TEST(Level, TheGpusOfANodeWithoutPartsWaitForLevelTwo) {
  const EngineStory story(story_spec({"a"}), {"m1"}, 1);
  Spec spec = story_spec({"a"});
  spec.services[0].nodes[0].gpus = {"0"};
  EXPECT_EQ(check_level(story.engine.state(), spec).error().what,
            "`gpus` of a needs engine level 2; m1 supports only level 1: upgrade it");
  EXPECT_TRUE(check_level(newer_story().engine.state(), spec));
}

TEST(Level, ARevisionOfAnOlderLevelCanBeGoneBackTo) {
  EngineStory::level = 1;
  EngineStory story(story_spec({"a"}), {"m1"}, kEngineLevel);
  EngineStory::level = kEngineLevel;
  ASSERT_TRUE(story.tell(command::RaiseLevel{kEngineLevel}).ok);
  Spec spec = story_spec({"a"});
  spec.services[0].hang_after = std::chrono::seconds(90);
  story.tell(command::ApplySpec{.spec = spec, .by = "test"});
  ASSERT_TRUE(story.tell(command::Rollback{.revision = 1, .by = "ann"}).ok);
  EXPECT_EQ(story.engine.state().spec.services[0].hang_after, Duration{0});
  ASSERT_TRUE(story.tell(command::Rollback{.revision = 2, .by = "ann"}).ok);
  EXPECT_EQ(story.engine.state().spec.services[0].hang_after, std::chrono::seconds(90));
}

std::string recording_of(std::uint32_t level) {
  return FETTLE_SOURCE_DIR "/tests/core/data/level" + std::to_string(level) + "/engine.log";
}

std::string to_hex(std::string_view bytes) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string text;
  for (const char c : bytes) {
    const auto byte = static_cast<unsigned char>(c);
    text += {kDigits[byte >> 4U], kDigits[byte & 15U]};
  }
  return text;
}

std::string from_hex(std::string_view text) {
  std::string bytes;
  for (std::size_t at = 0; at + 1 < text.size(); at += 2) {
    unsigned value = 0;
    std::from_chars(text.data() + at, text.data() + at + 2, value, 16);
    bytes += static_cast<char>(value);
  }
  return bytes;
}

/// A line an entry: its index, the state's hash after it, its bytes.
bool rewrite() {
  const std::filesystem::path path = recording_of(kEngineLevel);
  if (std::filesystem::exists(path.parent_path() / "released")) {
    std::cerr << "the recording of a released level is never rewritten: add a level\n";
    return false;
  }
  std::ofstream file(path);
  Engine engine;
  for (const auto& [index, entry] : whole_story().entries) {
    engine.apply(index, entry);
    file << index.value << ' ' << std::hex << engine.digest() << std::dec << ' '
         << to_hex(encode_entry(entry)) << '\n';
  }
  return true;
}

class RecordedLog : public testing::TestWithParam<std::uint32_t> {};
INSTANTIATE_TEST_SUITE_P(EveryLevel, RecordedLog, testing::Range(1U, kEngineLevel + 1));

TEST_P(RecordedLog, GivesTheRecordedHashes) {
  std::ifstream file(recording_of(GetParam()));
  Engine engine;
  std::string line;
  std::size_t entries = 0;
  while (std::getline(file, line)) {
    std::istringstream words(line);
    std::uint64_t index = 0;
    std::uint64_t hash = 0;
    std::string bytes;
    words >> index >> std::hex >> hash >> bytes;
    const auto entry = decode_entry(from_hex(bytes));
    ASSERT_TRUE(entry.has_value()) << "entry " << index << ": " << entry.error().what;
    ASSERT_FALSE(engine.apply(Index{index}, *entry).halt) << "entry " << index;
    ASSERT_EQ(engine.digest(), hash) << "after entry " << index;
    ++entries;
  }
  EXPECT_GT(entries, 50U) << recording_of(GetParam());
  EXPECT_EQ(engine.state().level, GetParam());
}

}  // namespace
}  // namespace fettle::core

int main(int argc, char** argv) {
  testing::InitGoogleTest(&argc, argv);
  if (argc > 1 && std::string_view(argv[1]) == "--rewrite" && !fettle::core::rewrite()) return 2;
  return RUN_ALL_TESTS();
}
