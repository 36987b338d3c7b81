// Incident: a fault, from its first sign until the node serves again: what was seen, done and told.
// Plain data; core/health/incidents.h opens and resolves them, core/paging/pages.h tells people.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/ids.h"
#include "core/model/diagnosis.h"
#include "core/model/losses.h"
#include "core/model/model.h"
#include "core/model/time.h"
#include "core/model/value.h"
#include "core/model/words.h"
#include "core/state/telling.h"

namespace fettle::core {

struct Vote {
  std::string observer;
  Verdict opinion = Verdict::Unknown;
  Outcome outcome = Outcome::CannotProbe;
  std::int64_t age_ms = 0;  // of the fault, when the verdict was reached
};

struct TimelineEntry {
  WallTime at;
  Index index;
  std::string what;
  std::string reason;
};

/// What came of a playbook for an incident: what it may do next there follows from it, however few
/// of its runs are still kept.
struct Tried {
  RunId newest;            // run of it
  std::string stopped;     // a person cancelled that one, in these words; empty: nobody did
  bool in_doubt = false;   // that one's last act may have been done, and must not be repeated
  bool succeeded = false;  // one of them
  bool left = false;       // and took the node out of traffic, or tried to
};

/// What went wrong on a node's host while the node was being restarted.
enum class StartHarm : std::uint8_t { None, MemoryKill, Reboot, Neighbour };
constexpr StartHarm enum_last(StartHarm /*any*/) { return StartHarm::Neighbour; }

/// The built-in restarts for an incident (repair/next/restart_policy.h).
struct OwnRestarts {
  std::uint32_t all = 0;
  std::uint32_t in_a_row = 0;  // the newest ones, between which the node was not healthy
  Time newest;
  Time failed;                       // when the newest one failed; zero: it has not
  bool exited = false;               // its process has ended, so it is not still loading
  StartHarm harm = StartHarm::None;  // that came with it
  std::uint32_t harmful = 0;         // starts that came with harm, since the node was healthy
};
template <typename Archive>
void fields(Archive& ar, OwnRestarts& v) {
  ar(v.all, v.in_a_row, v.newest);
  since(ar, kGateKeepTrying, v.failed, v.exited, v.harm, v.harmful);
}

/// A fault of an incident that another one has followed.
struct EarlierFault {
  /// What the incident showed when it was resolved.
  struct Times {
    Verdict verdict = Verdict::Down;
    WallTime fault_at, detected_at;
    std::int64_t mttr_ms = 0;
  };

  FaultClass fault_class = FaultClass::Service;
  std::string reason;
  WallTime began;
  WallTime ended;  // it was resolved, or the next fault took its place
  /// kGateTrueReports. Nothing: only the cause changed then, and the node was not well in between.
  std::optional<Times> times{};
};
/// An incident keeps its first fault and the newest ones.
inline constexpr std::size_t kEarlierFaultsMax = 100;
inline constexpr std::size_t kEarlierFaultsMaxBelowLevel8 = 10;

struct Incident {
  IncidentId id;
  std::string service;
  std::string node;
  FaultClass fault_class = FaultClass::Service;
  Verdict verdict = Verdict::Down;
  std::string reason;
  std::vector<std::string> blocked_by;
  std::vector<Vote> votes;
  WallTime fault_at, detected_at;
  std::optional<WallTime> isolated_at, resolved_at;
  std::int64_t mttd_ms = 0;
  std::optional<std::int64_t> mttr_ms;
  std::uint32_t restarts = 0;           // that Fettle decided by itself
  OwnRestarts own_restarts;             // those of them that no playbook made
  std::map<std::string, Tried> tried;   // by playbook
  std::set<std::string> observed;       // playbooks that wrote down what they would do
  Tried isolation;                      // by any run that was to take the node out: the newest
  std::vector<RunId> runs;              // bounded (core/repair/run_history.h)
  std::vector<RunId> earlier_runs;      // of the faults before the present one; the newest
  std::vector<TimelineEntry> timeline;  // bounded by kTimelineMax
  Time opened;
  Time since;               // the fault got worse last; not by a second fall with no health between
  Time turned;              // the verdict of its node got worse last
  std::string ended;        // why it was resolved
  Time relapse_until;       // a fault before this continues the resolved incident
  std::uint32_t falls = 0;  // times that the node went down, or that nobody of the service answered
  bool fallen = false;      // and has not been healthy since
  Losses lost;              // as far as the directors' hosts have told
  RunId work{0};            // the planned work that had stopped its node when it opened; 0: none
  bool planned = false;     // that, or a person had its node out of traffic
  Texts evidence;           // by what it is: the log's end, processes, counters
  Severity severity = Severity::Warning;  // of an incident without a node

  // kGateShortAlerts:
  Outcome cause = Outcome::Pass;         // of `reason`; Pass: not known
  std::optional<WallTime> reason_since;  // if `reason` began after `fault_at`
  std::vector<EarlierFault> earlier_faults;
  std::uint32_t crashes = 0;            // of `falls`: its process died, and not by a restart
  std::optional<WallTime> diverted_at;  // first for this fault; may be before it was detected

  Saves saved;                        // kGateGateway: as far as the gateways' hosts have told
  Diagnosis diagnosis;                // kGateCauses: the best one of the present fault
  std::set<std::string> told_causes;  // of the diagnoses that alerts have named
  Texts trace;                        // kGateTriggers: by playbook, why it ran or did not

  // What people know of it (core/paging/pages.h).
  std::optional<IncidentId> page;  // the first incident of the page that tells of it
  Told told;
  bool told_critical = false;              // a critical message of that page has named it
  Mender mender = Mender::Fettle;          // as the newest page has it
  std::uint32_t firing = 0, resolved = 0;  // messages so far of the page that is named after it
  std::uint32_t alarms = 0;                // how often that page brought news, not only a repeat
  std::optional<Acknowledged> acknowledged;
  std::optional<Acknowledged> answered;  // the first one, kept once it is over
  // Of the page that is named after it; zero: not.
  Time told_at;       // its newest message
  Time calls_since;   // it is critical, and nobody has acknowledged it
  Time escalated_at;  // others were told too
  Time update_at;     // kGateOutageWatch: what its newest message announced is overdue then

  // kGateTrueReports:
  std::string symptom;  // `reason` without its details (health/symptom.h)
};
inline constexpr std::size_t kTimelineMax = 200;
/// The newest incidents keep what explains them.
inline constexpr std::size_t kEvidenceKept = 50;

/// The built-in restarts since the node was last healthy. Only health moves Incident::since on.
inline std::uint32_t restarts_in_vain(const Incident& incident) {
  return incident.own_restarts.newest >= incident.since ? incident.own_restarts.in_a_row : 0;
}

/// An incident whose node went down so often is a crash loop.
inline constexpr std::uint32_t kCrashLoop = 3;
/// Its node, or all nodes of its service, went down again and again.
inline bool crash_loop(const Incident& incident) { return incident.falls >= kCrashLoop; }

}  // namespace fettle::core
