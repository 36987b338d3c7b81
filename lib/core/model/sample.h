// Sample: what one probe saw once. Opinion: what one observer thinks of one node after rise and
// fall.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/model/diagnosis.h"
#include "core/model/evidence/measurement.h"
#include "core/model/findings.h"
#include "core/model/fingerprint.h"
#include "core/model/firing.h"
#include "core/model/host_report.h"
#include "core/model/model.h"
#include "core/model/process_ends.h"
#include "core/model/process_sample.h"
#include "core/model/request_kind.h"
#include "core/model/spec/gateway_watch.h"
#include "core/model/step_facts.h"
#include "core/model/time.h"
#include "core/model/value.h"
#include "core/model/words.h"

namespace fettle::core {

/// What kept a probe from passing, where its outcome does not say that. Append only.
enum class Obstacle : std::uint8_t {
  None,
  Resting,       // nothing was sent, so that no model is loaded or woken
  Secret,        // the secret of `auth` cannot be read
  NoModel,       // the canary finds no model to ask
  Request,       // the server does not take the canary's request
  NoMetrics,     // the metrics' port is closed, or the counters are not there
  NotHttp,       // the response is of another protocol
  TlsFiles,      // the files of `tls` cannot be used
  TlsName,       // the server's certificate is for another name
  TlsExpired,    // the server's certificate, or its CA, has expired
  TlsUntrusted,  // the server's certificate is of another CA
  TlsClient,     // the client certificate is missing, expired or refused
};
constexpr Obstacle enum_last(Obstacle) { return Obstacle::TlsClient; }

/// Why a probe did not pass, as values for `fettle doctor`. No verdict depends on it.
struct ProbeCause {
  Obstacle obstacle = Obstacle::None;
  std::uint32_t status = 0;  // of the HTTP response to its last request; 0: none came
  friend bool operator==(const ProbeCause&, const ProbeCause&) = default;
};

/// One look. `at` is when the look began, `latency` how long the answer took (host's clock).
struct Sample {
  std::string node;
  std::string probe;
  Outcome outcome = Outcome::CannotProbe;
  Time at;
  Duration latency{0};
  std::string detail;  // bounded; what was seen: `status 503`, `connect: refused`
  Values readings;     // as its kind declares them
  std::map<std::string, Values> ranks{};  // the same by rank, where an engine counts each apart
  From from = From::Each;                 // of its probe
  bool canary = false;                    // of a canary that can make the node down
  std::uint32_t pace = 0;  // of a canary: the next is due after so many requests; 0: by time only
  std::optional<Time> sent{};  // of a canary: when the request went out that `readings` time
  Values partial{};            // of a canary that timed out: the readings of its tokens until then
  bool left_gpu = false;       // of a canary: CpuFallback::has_left_gpu()
  std::optional<std::uint64_t> running{};  // from a load balancer that counts them: users' requests
  HostReport host{};
  AgreementReport agreement{};
  ProbeCause cause{};
  bool unconnected = false;  // a Timeout before there was a connection, as at a host that is gone
  std::optional<Measurement> measurement{};  // behind a failure, if the probe has its own
  StepFacts step{};
  /// Of a canary with the outcome Nothing: it was not needed, and its last result still holds.
  bool skipped = false;
  bool cached = false;   // of a canary: its prompt may have been in the engine's cache
  bool untimed = false;  // of a canary: it may have waited behind any job, so it shows no speed
  std::vector<ProcessSample> processes{};  // of the probe `process`: those since its last sample
  /// Of a canary with BadBody: the node accepted the request, and its stream failed.
  bool broken_stream = false;
  ProcessEnds ends{};  // of the probe `process`
};

/// One observer's answer to one question about one node.
struct ClassOpinion {
  Question question;
  Verdict grade = Verdict::Unknown;
  Outcome outcome = Outcome::CannotProbe;  // the latest one that led to the grade
  Duration age{0};  // since the first sample of the streak that led to it, at the time of sending
  bool ends_start = false;  // a probe that declares a start period has passed
  bool blind = false;       // a probe could not look `fall` times in a row, whatever the grade
  bool late = false;        // the newest look timed out, and there is no bad grade yet
  /// The others are to look too: a look failed that is asked in turn, or a director sees that the
  /// node answers none of its requests.
  bool calls = false;
  std::string probe{};  // whose looks led to a bad grade
  Findings findings{};
  HostReport host{};
  AgreementReport agreement{};
  std::optional<Measurement> measurement{};  // that led to a bad grade
  friend bool operator==(const ClassOpinion&, const ClassOpinion&) = default;
};

/// One observer's view of one node. Ages are relative to the moment it is sent.
struct Opinion {
  std::string node;
  std::uint64_t watch_revision = 0;  // of the assignment it was formed under
  std::uint64_t sequence = 0;        // grows with every change; per observer and incarnation
  std::vector<ClassOpinion> classes;
  Diagnosis diagnosis{};
  Firings firings{};
  Duration waited{0};  // for how long work has waited there without progress; it only dates a fault
};

/// Which look of how many is a member's own, where observers take turns; of 1: all look at once.
struct Turn {
  std::uint32_t number = 0;
  std::uint32_t of = 1;
  bool called = false;  // somebody found something: look now
};

/// What a member is told to watch: one node with its probes.
struct Watch {
  std::string service;
  std::string node;
  Address address;
  ModelSpec model{};
  AccessSpec access{};
  std::uint64_t revision = 0;  // changes whenever the spec of the node changes, or its observers
  Duration confirm_gap{0};
  std::vector<ProbeSpec> probes;
  Turn turn{};  // at the probes that are asked in turn
  CanaryHints hints{};
  /// Of the node, on all hosts, with the head first; only if this member's host is one of them.
  std::vector<PartSpec> parts{};
  AgreementHints agreement{};
  std::uint64_t version = 0;       // as DirectorWatch::versions has it
  bool follows_container = false;  // as NodeSpec has it; the first of `parts` is that container
  TriggerWatches triggers{};
  Texts errors{};  // as ServiceSpec has them
  HangSettings hangs{};
  SharedWorkByHost elsewhere{};  // of the service's load balancers on other hosts
  PartsWatch other_parts{};
  bool has_fault = false;  // by its verdict, and no planned stop explains that
  WallTime outage_at{};    // the first failure of its service's present outage; zero: it has none

  /// The node's own host reads its counters at every interval, since it times its hangs by them.
  bool takes_turns_at(const ProbeSpec& probe) const {
    return probe.from == From::Turn && (parts.empty() || !is_progress(probe.question()));
  }
  /// From one look of this member to its next.
  Duration interval_of(const ProbeSpec& probe) const {
    return takes_turns_at(probe) ? probe.interval * turn.of : probe.interval;
  }
};

/// From what difference on a node serves its users worse than its peers do.
struct Outlier {
  double latency = 3.0;                            // times as long
  double errors = 0.2;                             // more of its answers
  Duration pause{std::chrono::milliseconds(500)};  // no shorter silence diverts a node
  std::uint32_t failures = 2;                      // no fewer failed requests divert it
  friend bool operator==(const Outlier&, const Outlier&) = default;
};

/// What a member is told to look at of one director it owns.
struct DirectorWatch {
  std::string service;
  std::string kind;  // of the director
  Options options;
  std::map<std::string, std::string> servers;  // by node: its name at the director
  std::map<std::string, Outcome> bad;          // the nodes whose verdict is bad, and its cause
  std::set<std::string> late;                  // others, of which an observer just got no answer
  Outlier outlier;
  /// A node is suspected, held out, or not yet as the log wants it at this member's director.
  bool closely = false;
  std::set<std::string> fresh;  // nodes with a new version, which is compared with the old one
  CompareSpec compare;
  std::map<std::string, Outcome> unfit{};  // whose pending requests matter, and their fault
  Duration hang_after{0};                  // as ServiceSpec has it
  bool diverts = false;                    // the service allows diversions
  std::set<std::string> diverted{};        // the nodes that are to get no new requests
  Duration drain_timeout = TrafficSpec{}.drain_timeout;
  /// By node. A new number means that it serves something else, so its usual speed is void.
  std::map<std::string, std::uint64_t> versions{};
  /// The nodes whose requests may be ended, with the HungRequests::ticket that the group has
  /// accepted as an order. 0: it has accepted none.
  std::map<std::string, std::uint64_t> hung{};
  /// Requests whose clients give up prove a hang after so long without progress; zero: never.
  Duration given_up_after{0};
  /// By node: NodeState::restarts. A new number means that its process is a new one.
  std::map<std::string, std::uint32_t> restarts{};
  std::map<std::string, FollowedNode> followed{};  // by node
  /// The Compose services whose replicas this member reports. If it has no load balancer of the
  /// service, `kind` is empty and nothing else is set.
  std::vector<std::string> compose{};
  GatewayWatch gateway{};  // only for that kind
  bool paused = false;     // no node is meant to serve, so what fails now is no outage, also later
  std::set<std::string> preparing{};  // nodes on other hosts that compile or load while work waits
  std::set<std::string> stuck{};      // nodes on other hosts whose processes are found to hang
  SharedLossesByHost losses_elsewhere{};
  friend bool operator==(const DirectorWatch&, const DirectorWatch&) = default;
};

template <typename Archive>
void fields(Archive& ar, ProbeCause& v) {
  ar(v.obstacle, v.status);
}
template <typename Archive>
void fields(Archive& ar, Turn& v) {
  ar(v.number, v.of, v.called);
}
template <typename Archive>
void fields(Archive& ar, Question& v) {
  ar(v.fault_class, v.from);
}
template <typename Archive>
void fields(Archive& ar, ClassOpinion& v) {
  ar(v.question, v.grade, v.outcome, v.age, v.ends_start, v.blind, v.late, v.calls, v.probe);
  since(ar, kGateFindings, v.findings);
  since(ar, kGateHostReports, v.host);
  since(ar, kGateAgreement, v.agreement);
  since(ar, kGateMeasurements, v.measurement);
}
template <typename Archive>
void fields(Archive& ar, Opinion& v) {
  ar(v.node, v.watch_revision, v.sequence, v.classes);
  since(ar, kGateCauses, v.diagnosis);
  since(ar, kGateTriggers, v.firings);
  since(ar, kGateTrueReports, v.waited);
}

/// False: requests of its users go well all the same.
constexpr bool users_can_tell(Outcome fault) {
  return fault != Outcome::Nonsense && fault != Outcome::WrongModel && fault != Outcome::Asleep &&
         fault != Outcome::Differs;
}

/// Its nodes whose requests are to be looked at closely, and why.
inline std::map<std::string, Outcome> suspects_of(const DirectorWatch& watch) {
  std::map<std::string, Outcome> suspects = watch.bad;
  std::erase_if(suspects, [](const auto& node) { return !users_can_tell(node.second); });
  for (const std::string& node : watch.late) suspects.emplace(node, Outcome::Timeout);
  return suspects;
}

}  // namespace fettle::core
