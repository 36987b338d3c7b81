// NodeStart: a node's newest start, and what its earlier ones have shown. Plain data, which
// health/starts.h keeps.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "core/model/hang_limits.h"
#include "core/model/host_report.h"
#include "core/model/time.h"

namespace fettle::core {

struct NodeStart {
  enum class Phase : std::uint8_t {
    Over,     // the process has served, or none was seen
    New,      // the health probes have not failed yet, but may still speak of the old process
    Loading,  // they have failed, and the process has not served
  };
  Phase phase = Phase::Over;
  std::uint64_t life = 0;    // HostReport::life of all its hosts together
  Time began;                // when that was first reported
  Time idle_since = kNever;  // below kGateAssessment: its hosts have seen no work since then
  Time hangs_at = kNever;    // the start counts as hung from then on
  bool hangs = false;        // that time has come
  bool memory_kill = false;  // a kill for memory during this start is counted

  Time ordered_at;       // when Fettle last ordered a start
  bool ordered = false;  // no new process was reported since, and the order has not ended
  Time turn_until;       // it keeps other starts off its GPUs until then

  Duration longest{0};              // of the starts that ended in service; zero: none was seen
  std::uint32_t hung_restarts = 0;  // since it last served
  Sight sight = Sight::None;        // of its hosts, when it last served
  std::set<std::string> gpus;       // that it used then: `HOST/INDEX` and `HOST/UUID`
  std::map<std::string, std::uint64_t> boots;  // StartReport::boot, by host

  bool served = false;      // its host has seen this process serve
  Time settles_at;          // until then, the verdict of a start that has served may be out of date
  bool spins = false;       // `hangs_at` is for a start that is not idle
  Time advanced_at;         // when it last loaded or downloaded; kNever: it still does
  StartRecipe good_recipe;  // of the newest process that has served
  Duration good_took{0};    // its StartReport::took; `longest` has only watched starts

  /// One part was started again beside others that it may have met, which then seldom rejoin.
  bool is_uneven = false;

  Duration good_loaded{0};  // StartReport::loaded of the newest process that has served
  std::map<std::string, std::uint64_t> good_boots;  // `boots` while that served
  StartLimits limits{};                             // as of the node's newest verdict
};
constexpr NodeStart::Phase enum_last(NodeStart::Phase /*any*/) { return NodeStart::Phase::Loading; }

template <typename Archive>
void fields(Archive& ar, NodeStart& v) {
  ar(v.phase, v.life, v.began, v.idle_since, v.hangs_at, v.hangs, v.memory_kill, v.ordered_at,
     v.ordered, v.turn_until, v.longest, v.hung_restarts, v.sight, v.gpus, v.boots);
  since(ar, kGateActivity, v.served, v.settles_at, v.spins, v.advanced_at, v.good_took,
        v.good_recipe);
  since(ar, kGateParts, v.is_uneven);
  since(ar, kGateAssessment, v.good_loaded, v.good_boots, v.limits);
}

}  // namespace fettle::core
