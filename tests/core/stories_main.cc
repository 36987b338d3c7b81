// The main of the engine's stories: core_stories_test and core_stories_mutants.
//   --mutant NAME    switches on a planted defect, in core_stories_mutants only
//   --recorded FILE  each story's log must give the states that FILE has recorded for it, whatever
//                    the wording of its sentences is (rewording.h)
//   --rewrite FILE   records them anew
//   --level N        tells the stories that FILE has at this older level
//   --reword no      leaves out the check of other wordings
// A FILE beside a file `released` is frozen: it is never rewritten, and lacks newer stories.
// Every rule has a story, so no rule can come to decide otherwise without a change of that file.
// Members of one engine level must decide alike: after a release such a change needs a new level.
#include <gtest/gtest.h>

#include <bit>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <string_view>

#include "core/state/skipped.h"
#include "tests/core/rewording.h"
#include "tests/sim/mutants/switches.h"
#include "tests/support/engine_story.h"

namespace fettle::core::recording {

struct Hashes {
  std::uint64_t log = 0;
  std::uint64_t states = 0;    // that it went through
  bool invents_level = false;  // the one after its own, which a later version may really have
  friend bool operator==(const Hashes& a, const Hashes& b) {
    return a.log == b.log && a.states == b.states;
  }
};
using Stories = std::map<std::string, Hashes>;

// Stories that fill a list to its bound have thousands of entries, and a large state.
constexpr std::uint64_t kEachUpTo = 100;

std::string story_name() {
  const testing::TestInfo& test = *testing::UnitTest::GetInstance()->current_test_info();
  return std::string(test.test_suite_name()) + "." + test.name();
}

/// Those of the story that is being told.
rewording::Twins& twins() {
  static std::pair<std::string, rewording::Twins> current;
  if (current.first != story_name()) current = {story_name(), {}};
  return current.second;
}

/// What hosts are ordered to do now, less its sentences: the state's hash leaves all of it out.
std::string orders(const Engine& engine) {
  std::string bytes;
  if (engine.state().level < kGateFreeWording || EngineStory::level < kGateFreeWording) return "";
  for (Effect& effect : engine.outstanding()) {
    auto* perform = std::get_if<effect::Perform>(&effect);
    if (perform == nullptr) continue;
    rewording::TextWalk([](std::string& text, bool) {
      if (text.contains(' ')) text.clear();
    })(perform->task.input);
    bytes += encode(perform->task.input);
  }
  return bytes;
}

void record_into(Stories& stories, bool reword) {
  EngineStory::before_entry = [reword](Index index, const LogEntry& entry, const Engine& engine) {
    if (reword && index.value % kWritesSkipped <= kEachUpTo) twins().before(index, entry, engine);
  };
  EngineStory::after_entry = [&stories](const LogEntry& entry, const Engine& engine) {
    twins().after(engine);
    Hashes& hashes = stories[story_name()];
    hashes.log = stable_hash(std::to_string(hashes.log) + encode_entry(entry));
    hashes.invents_level = hashes.invents_level || engine.state().level > EngineStory::level;
    const std::uint64_t index = engine.state().applied.value % kWritesSkipped;
    if (index > kEachUpTo && !std::has_single_bit(index)) return;
    hashes.states = stable_hash(std::to_string(hashes.states ^ engine.digest()) + orders(engine));
  };
}

bool write(const Stories& stories, const std::string& path) {
  std::ofstream file(path);
  for (const auto& [name, one] : stories) {
    file << name << ' ' << std::hex << one.log << ' ' << one.states << '\n';
  }
  return file.good();
}

/// As a filter of GoogleTest.
std::string names_in(const std::string& path) {
  std::string names;
  std::ifstream file(path);
  for (std::string line; std::getline(file, line);) names += line.substr(0, line.find(' ')) + ":";
  return names;
}

bool is_released(const std::string& path) {
  return std::filesystem::exists(std::filesystem::path(path).replace_filename("released"));
}

bool are_as_recorded(Stories stories, const std::string& path) {
  Stories recorded;
  std::ifstream file(path);
  for (std::string name; file >> name;)
    file >> std::hex >> recorded[name].log >> recorded[name].states;
  if (is_released(path)) {
    std::erase_if(stories, [&](const auto& story) { return !recorded.contains(story.first); });
  }
  for (const auto& [name, one] : stories) {
    if (EngineStory::level < kEngineLevel && one.invents_level) recorded[name].states = one.states;
  }
  if (stories == recorded && !stories.empty()) return true;
  for (const auto& [name, one] : recorded) {
    if (!stories.contains(name)) std::cout << name << ": it is not told any more\n";
  }
  for (const auto& [name, one] : stories) {
    if (one == recorded[name]) continue;
    const bool same_log = one.log == recorded[name].log;
    std::cout << name << (same_log ? ": the same log gives another state\n" : ": another log\n");
  }
  std::cout << path << " differs. "
            << (!is_released(path)
                    ? "If that is meant, run ./dev record\n"
                    : "Its level is released: put the change behind a gate (core/model/gates.h)\n");
  return false;
}

}  // namespace fettle::core::recording

int main(int argc, char** argv) {
  namespace recording = fettle::core::recording;
  using fettle::core::EngineStory;
  testing::InitGoogleTest(&argc, argv);
  std::string recorded, rewritten;
  bool reword = true;
  for (int i = 1; i < argc; i += 2) {
    const std::string_view word = argv[i];
    const bool known = word == "--mutant" || word == "--recorded" || word == "--rewrite" ||
                       word == "--level" || word == "--reword";
    if (i + 1 == argc || !known) {
      std::cerr << "unknown argument " << word << "\n";
      return 2;
    }
    if (word == "--mutant") fettle::enable_mutant(argv[i + 1]);
    if (word == "--recorded") recorded = argv[i + 1];
    if (word == "--rewrite") rewritten = argv[i + 1];
    if (word == "--reword") reword = std::string_view(argv[i + 1]) != "no";
    if (word == "--level") EngineStory::level = static_cast<std::uint32_t>(std::stoul(argv[i + 1]));
  }
  if (!rewritten.empty() && recording::is_released(rewritten)) {
    std::cerr << "the recording of a released level is never rewritten: add a level\n";
    return 2;
  }
  if (EngineStory::level != fettle::core::kEngineLevel) {
    GTEST_FLAG_SET(filter, recording::names_in(recorded));
  }
  recording::Stories stories;
  if (!recorded.empty() || !rewritten.empty()) recording::record_into(stories, reword);
  bool good = RUN_ALL_TESTS() == 0;
  if (!recorded.empty()) good = recording::are_as_recorded(stories, recorded) && good;
  if (!rewritten.empty()) good = good && recording::write(stories, rewritten);
  return good ? 0 : 1;
}
