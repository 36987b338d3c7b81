// The stories take the names of Fettle's actions and own playbooks from here. With
// FETTLE_RENAME=SEED in the environment the simulator's own build gives all of them other names.
// The stories must still pass: the engine asks for what an action declares, never for its name.
#pragma once

#include <cstdlib>
#include <string>
#include <vector>

#include "core/model/kind.h"
#include "core/repair/own_playbooks.h"
#include "tests/sim/mutants/switches.h"

namespace fettle::core {

/// Takes the environment's word for the names; before any of them is used.
inline void name_things() {
  [[maybe_unused]] static const bool once = [] {
    const char* seed = std::getenv("FETTLE_RENAME");
    if (seed != nullptr) rename_words(std::strtoull(seed, nullptr, 10));
    return true;
  }();
}
inline std::string story_word(const char* word) {
  name_things();
  return FETTLE_WORD(word);
}
inline std::string story_playbook(Origin origin) {
  name_things();
  return own_name(origin, Does::TakeOut);
}

inline const std::string kIsolate = story_word("traffic.isolate");
inline const std::string kRestore = story_word("traffic.restore");
inline const std::string kExec = story_word("exec.run");
inline const std::string kNotify = story_word("notify.send");
inline const std::string kWait = story_word("wait.healthy");
inline const std::string kRestartUnit = story_word("unit.restart");
inline const std::string kStopUnit = story_word("unit.stop");
inline const std::string kStartUnit = story_word("unit.start");
inline const std::string kPromote = story_word("service.promote");
inline const std::string kEvidence = story_word("evidence.collect");
inline const std::string kBuiltinIsolate = story_playbook(Origin::Reflex);
inline const std::string kReassert = story_playbook(Origin::Reassertion);

/// The actions as they are declared.
inline std::vector<KindSpec> story_actions() {
#define FETTLE_KIND(identifier, ...) KindSpec{__VA_ARGS__},
#define FETTLE_ENGINE_KIND(identifier, ...) KindSpec{__VA_ARGS__},
  std::vector<KindSpec> kinds{
#include "actions/kinds.inc"
  };
#undef FETTLE_ENGINE_KIND
#undef FETTLE_KIND
  for (KindSpec& kind : kinds) {
    kind.name = story_word(kind.name.c_str());
    // The recorded logs of released levels hold this default.
    for (OptionSpec& option : kind.options) {
      if (option.name == "kill_after") option.default_text = "30s";
    }
  }
  return kinds;
}

}  // namespace fettle::core
