// MemberReport: what a member has found on its host, beside its opinions of nodes. It is part of
// the member's facts, so each new report replaces the last one whole. No rule reads the words of
// its sentences. Its bytes are in state/report_codec.h, and check_facts() bounds their size.
#pragma once

#include <chrono>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "core/model/model.h"
#include "core/model/time.h"

namespace fettle::core {

/// Something on a member's host that an operator has to put right (repair/at_hand.h).
struct HostProblem {
  /// Each comment says what `name` is. A kind without one has no name.
  enum class Kind : std::uint8_t {
    Receiver,     // a receiver that no message reaches
    Secret,       // a secret that cannot be read
    Program,      // a program that cannot be started, as NeededThings::programs has it
    File,         // the path of a certificate or a key that cannot be read
    TimeZone,     // a location that is not known
    Container,    // the unit of a container that is not as the spec has it
    Trigger,      // an ID of a trigger that cannot be evaluated
    Freeze,       // the service that was frozen while there was no leader; empty: all
    Unwatched,    // a unit that runs without Fettle
    Behind,       // (the member is behind with its probes)
    Certificate,  // (its certificate ends soon)
    Disk,         // (the disk of its data directory is nearly full, read-only or damaged)
    OpenPorts,    // (it cannot close the ports of its moved engines)
  };
  Kind kind = Kind::Receiver;
  std::string name;
  friend auto operator<=>(const HostProblem&, const HostProblem&) = default;
};
/// Each with the text of its alert.
using HostProblems = std::map<HostProblem, std::string>;

/// A service, or one part of it.
struct ServicePart {
  std::string service;
  std::string part;  // empty: the whole service
  friend auto operator<=>(const ServicePart&, const ServicePart&) = default;
};

/// Most requests of a service fail or stand still (health/outage_reports.h).
struct OutageReport {
  std::string clause;  // what users suffer
  /// How long it had lasted when the member found it. Nothing: that is not known.
  std::optional<std::chrono::milliseconds> age;
  std::string advice;      // sentences on why users wait, and what an operator can do; may be empty
  std::string user_error;  // the commonest one; only members below kGateDiagnosis report it
  friend bool operator==(const OutageReport&, const OutageReport&) = default;
};

/// Some requests fail, short of an outage (health/outages.h).
struct LossReport {
  std::string text;        // of the warning
  std::string user_error;  // the commonest one; empty: none is known
  friend bool operator==(const LossReport&, const LossReport&) = default;
};

/// Why a node that still responds needs a planned restart.
enum class RestartCause : std::uint8_t {
  Slow,       // it responds far too slowly, from the CPU, or only with 503
  DeadModel,  // one of its models no longer responds, while another one does
};
/// Voters below kGateAssessment take every cause for Slow.
struct RestartRequest {
  RestartCause cause = RestartCause::Slow;
  std::string text;  // a clause about the node: `it is five times slower than usual`
  friend bool operator==(const RestartRequest&, const RestartRequest&) = default;
};

/// What a server's own queue held when its process ended (health/dropped_jobs.h).
struct DroppedJobsReport {
  Time found_at;  // by the host's clock; it only tells one report from the next
  std::uint64_t count = 0;
  friend bool operator==(const DroppedJobsReport&, const DroppedJobsReport&) = default;
};

/// Whether the file of a voter's `tls.ca_key` holds the key of the cluster's CA.
enum class CaKey : std::uint8_t { NotConfigured, Present, Missing };

struct MemberReport {
  /// An age or a lapse is between zero and this.
  static constexpr std::chrono::milliseconds kAgeMax = std::chrono::hours(24);
  static constexpr std::size_t kLossesMax = 8;  // of each service
  /// One mistake in the spec may show at each node.
  static constexpr std::size_t kTriggerProblemsMax = 12;
  static constexpr std::size_t kOwnRestartsMax = 16;

  HostProblems problems;
  /// A clause, while the disk of the data directory is full. Empty: it is not.
  std::string full_disk;
  CaKey ca_key = CaKey::NotConfigured;

  std::map<std::string, OutageReport> outages;  // by service
  /// By service whose outage has just lapsed for lack of users: how long ago its last failure was.
  std::map<std::string, std::chrono::milliseconds> lapses;
  std::map<ServicePart, LossReport> losses;  // a part is a model or a path, in words
  Texts bypassed;  // by service: the nodes that clients reach without the load balancer, in words

  std::map<ServicePart, std::string> slow;         // the texts of warnings; a part is a node
  std::map<std::string, RestartRequest> restarts;  // by node; only that of its own host counts
  /// By node: a clause on a dead model that is suspected, or confirmed. Its restart is requested
  /// once it is confirmed, so until then no alert may deny a repair.
  Texts dead_models;
  Texts start_obstacles;  // by node: why it might not start again, as a clause
  std::map<std::string, DroppedJobsReport> dropped_jobs;  // by node

  /// Each of these becomes one resolved incident with this text, when it is first reported.
  Texts own_restarts;     // that the host made without a leader, by an ID of each
  Texts gateway_crashes;  // by the ID of the process that followed

  /// Stored entries that this version cannot read. They are kept so that the bytes stay the same.
  Texts unknown;

  /// Adds what `other` has. Where both have an entry, this one's stays.
  void merge(MemberReport other);
  friend bool operator==(const MemberReport&, const MemberReport&) = default;
};

/// The entry of one of these maps, or null.
template <typename Key, typename Entry>
const Entry* find_entry(const std::map<Key, Entry>& entries,
                        const typename std::map<Key, Entry>::key_type& key) {
  const auto found = entries.find(key);
  return found == entries.end() ? nullptr : &found->second;
}

}  // namespace fettle::core
