// The typed model of a spec: what the YAML means once it was validated, with every default filled
// in. `spec` makes it, the log carries it, the engine applies it; nobody else parses YAML.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "core/model/diversion.h"
#include "core/model/drill_spec.h"
#include "core/model/gates.h"
#include "core/model/hang_limits.h"
#include "core/model/spec/discover_spec.h"
#include "core/model/spec/route_spec.h"
#include "core/model/time.h"
#include "core/model/words.h"

namespace fettle::core {

/// Texts by names that the spec gives them.
using Texts = std::map<std::string, std::string>;
using Option =
    std::variant<bool, std::int64_t, std::string, Duration, std::vector<std::string>, Texts>;
/// Options of a kind, checked against its KindSpec, defaults filled in.
using Options = std::map<std::string, Option>;

/// The text option `name`, or empty.
std::string text_option(const Options& options, const std::string& name);
/// The option `name` is there and true.
bool flag_option(const Options& options, const std::string& name);
/// The integer option `name`, or `otherwise`.
std::int64_t integer_option(const Options& options, const std::string& name,
                            std::int64_t otherwise);
/// The list option `name`; a single text counts as a list of one.
std::vector<std::string> list_option(const Options& options, const std::string& name);

/// The texts of the option `name`; none if it is not there.
Texts texts_option(const Options& options, const std::string& name);

/// A host name or IPv4 address; in brackets, an IPv6 address, perhaps with its `%interface`.
bool is_host(std::string_view text, bool bracketed);

struct Address {
  std::string host;  // a name, an IPv4 or (without brackets) an IPv6 address
  std::uint16_t port = 0;
  friend auto operator<=>(const Address&, const Address&) = default;
};
/// `10.0.0.1:80`, `[::1]:80`.
std::string to_string(const Address& address);
std::optional<Address> parse_address(std::string_view text);

struct RetryPolicy {
  std::uint32_t count = 0;  // further attempts after the first
  Duration delay{0};
  std::uint32_t backoff_permille = 1000;  // each delay is the one before times this / 1000
  friend bool operator==(const RetryPolicy&, const RetryPolicy&) = default;
};
/// The pause before attempt `attempt + 1` when `attempt` (from 1) failed; capped at one hour.
Duration retry_delay(const RetryPolicy& retry, std::uint32_t attempt);

struct ProbeSpec {
  std::string name;
  std::string kind;
  From from = From::Each;  // as its kind declares
  FaultClass fault_class = FaultClass::Service;
  Affects affects = Affects::Down;
  Duration interval{std::chrono::seconds(2)};
  Duration timeout{std::chrono::seconds(5)};
  std::uint32_t fall = 3;
  std::uint32_t rise = 2;
  Duration start_period{0};
  Options options;
  std::string pass;  // conditions on what a look reads (look_rules.h); empty: as its kind says
  std::string warn;
  Question question() const { return {fault_class, from}; }
  /// A canary whose request Fettle makes up. It can compare and time the results, and prove
  /// streams, which it cannot with an operator's own request.
  bool asks_model() const { return is_canary(question()) && kind != "http"; }
  friend bool operator==(const ProbeSpec&, const ProbeSpec&) = default;
};

/// One machine's share in a node: a rank of a tensor-parallel group, for example.
struct PartSpec {
  std::string host;               // the member on that machine
  std::string unit;               // of systemd there
  std::vector<std::string> gpus;  // that it uses, by number or UUID; empty: all of the machine's
  friend bool operator==(const PartSpec&, const PartSpec&) = default;
};

struct NodeSpec {
  std::string name;  // unique in the whole spec
  Address address;
  std::string host;  // the member on the node's machine, or empty
  std::string zone;
  std::string server;  // its name at the director; default: name
  std::string unit;    // of systemd on that host, which it runs as; empty: nobody can restart it
  NodeRole role = NodeRole::Active;
  std::vector<PartSpec> parts;      // if it runs on several machines; `host`, `unit`: of its head
  std::vector<std::string> gpus{};  // of a node without parts, as PartSpec has them
  /// The spec gives only a `port`. `address.host` is a name that only the member on the node's host
  /// resolves, to the address that the node's container has now (container_name.h).
  bool follows_container = false;
  friend bool operator==(const NodeSpec&, const NodeSpec&) = default;
};

struct TrafficSpec {
  std::string kind;    // a director kind; empty: the service is watched and alerted only
  std::string title;   // what people call that
  std::string place;   // where it is steered on its host, such as a socket
  std::string allow;   // the word of the host's allow-list that must hold the place
  std::string within;  // which group of servers there, for people: `be_chat`
  std::vector<std::string> hosts;  // members that own one; empty: all whose allow-list holds it
  Options options;                 // of the director kind: socket, backend, ...
  Duration drain_timeout{std::chrono::minutes(5)};  // for the last answers of a node
  bool end_hung_requests = true;
  friend bool operator==(const TrafficSpec&, const TrafficSpec&) = default;
};

struct AuthSpec {
  AuthType type = AuthType::None;
  std::string name;    // of the header, for AuthType::Header
  std::string secret;  // its name: a token, `user:password`, or what the header says
  friend bool operator==(const AuthSpec&, const AuthSpec&) = default;
};
/// Files on each member that asks.
struct TlsSpec {
  std::string ca;           // empty: without TLS
  std::string server_name;  // that the certificate must have; empty: the host of the node's address
  std::string client_cert;
  std::string client_key;
  friend auto operator<=>(const TlsSpec&, const TlsSpec&) = default;
};
/// How the nodes of a service let themselves be asked.
struct AccessSpec {
  AuthSpec auth;
  TlsSpec tls;
  Texts headers;  // of each request
  friend bool operator==(const AccessSpec&, const AccessSpec&) = default;
};
struct ModelSpec {
  std::string id;          // as the nodes are to name it; empty: any will do
  std::string revision;    // that they are to tell; empty: any
  std::string previous{};  // a former `id` that nodes may still have; empty: none
  friend bool operator==(const ModelSpec&, const ModelSpec&) = default;
};

inline constexpr Duration kYear = std::chrono::hours(24 * 365);
/// What a service promises its users (core/health/slo.h).
struct SloSpec {
  std::string availability;  // `99.99%`; empty: nothing
  Duration window{std::chrono::hours(24 * 30)};
};

struct ServiceSpec {
  std::string name;
  std::string engine;  // the profile
  ModelSpec model;
  AccessSpec access;
  std::vector<NodeSpec> nodes;
  std::vector<ProbeSpec> probes;  // the profile's and the service's own
  TrafficSpec traffic;
  std::uint32_t min_healthy = 1;
  std::uint32_t max_isolated = 1;
  std::uint32_t observers = 0;  // 0: min(3, live members)
  Duration confirm_gap{std::chrono::milliseconds(25)};
  BuiltIn builtin = BuiltIn::Restart;  // where its nodes name a `unit`; else Isolate
  Failback failback = Failback::Swap;
  SloSpec slo;
  Duration hang_after{0};  // 0: the load balancer's response timeout, else kHangAfter
  Divert divert = Divert::Auto;
  Agreement agreement = Agreement::Warn;
  bool restart_slow = false;
  /// The versioned keys (spec/versioned_keys.h) that are written, or set by `version: 2`.
  std::set<std::string> chosen_keys{};
  bool observes = false;  // `mode: observe`
  DiscoverSpec discover;
  bool keep_trying = true;  // after two restarts that did not help
  bool quiet_crashes = false;
  Texts errors{};            // advice, by the pattern of a line
  bool judges_work = false;  // `judge_by_work`
};
/// The longest time that a node of the service may take to start.
Duration start_period_of(const ServiceSpec& service);
Duration start_period_of(const std::vector<ProbeSpec>& probes);

struct TriggerSpec {
  Trigger verdict = Trigger::Down;
  std::vector<std::string> services;  // empty: every service
  std::vector<std::string> classes;   // of the fault; empty: any
  std::vector<std::string> reasons;   // outcomes of the looks; empty: any
  std::vector<std::string> probes;    // that found the fault; empty: any
  Duration lasts{0};                  // the verdict has stood, or `when` has held, for so long
  std::string log{};                  // a pattern (line_pattern.h)
  std::string file{};                 // that has the log; empty: the node's runtime
  std::string schedule{};
  std::string location = "UTC";
  std::string when{};  // a condition on readings
};

/// How often a playbook may be tried, and for how long.
struct CapSpec {
  std::uint32_t max_attempts = 0;  // runs within `window`; 0: any number
  std::string group = "node";      // they count for each node; or `service`: for all of its nodes
  Duration window{std::chrono::hours(1)};
  Duration deadline{0};  // of each run; 0: none
};
/// One run in that time for each group.
struct ThrottleSpec {
  Duration once_within{0};
  std::vector<std::string> group_by;  // `node`, `service`; empty: all runs of the playbook
};
/// So many runs at once in each group.
struct ConcurrencySpec {
  std::string group = "service";  // or `playbook`: all of its runs
  std::uint32_t max = 0;          // 0: any number
};

/// What an action says of itself: every voter goes by what its spec says, not by its own version.
struct Declared {
  Meaning means;
  std::string allow;  // the word of the host's allow-list that must hold what it uses there
  std::string uses;   // that: a program, for example; empty: nothing, or what the node names
  Uses what = Uses::Other;
};

/// Bounds a step's input, as bytes.
inline constexpr std::size_t kStepInputBytesMax = std::size_t{64} * 1024;

/// What takes a step back if a later one fails.
struct UndoSpec {
  std::string action;  // empty: nothing does
  Declared declared;
  Options input;
};

struct StepSpec {
  std::string id;
  std::string action;
  Declared declared;  // of its action (core/model/declared.h)
  std::string node;   // whom it is for; empty: the node that its playbook takes
  Options input;
  std::string when;  // a condition: else the step is skipped; empty: always
  std::string on;    // the member that acts; empty: the node's host, for kinds that run on a member
  Duration timeout{std::chrono::seconds(30)};  // 0: as long as the node may take to start
  RetryPolicy retry;
  OnFailure on_failure = OnFailure::Escalate;
  UndoSpec compensate;
};

/// What the node must do after the last step, or the run has failed.
struct VerifySpec {
  std::string probe;        // that the node must pass; empty: there is nothing to verify
  std::uint32_t count = 1;  // so often in a row
  Duration within{std::chrono::minutes(1)};
};
/// What follows a run that failed.
struct FailureSpec {
  bool rollback = false;  // what its steps did is taken back (StepSpec::compensate)
  std::string notify;     // a receiver that is told; empty: none
};

struct PlaybookSpec {
  std::string name;
  Origin origin = Origin::File;
  Mode mode = Mode::Observe;
  std::int32_t priority = 0;
  TriggerSpec trigger;
  std::vector<std::string> conditions;  // all must hold when it is chosen
  ThrottleSpec throttle;
  ConcurrencySpec concurrency;
  CapSpec limits;
  std::vector<StepSpec> steps;
  std::string file;  // where it stands: order among equal priorities is file, then position
  std::uint32_t position = 0;
  VerifySpec verify;
  FailureSpec on_failure;
  bool cooperative = false;    // playbook_traits.h
  bool protective = false;     // repair/stops/stop_table.h
  bool intended_stop = false;  // repair/stops/intended_stop.h
};

struct ReceiverSpec {
  std::string name;
  std::string kind;
  Options options;
  RetryPolicy retry{.count = 8, .delay = std::chrono::seconds(1), .backoff_permille = 2000};
  bool quote_logs = false;
};

/// What brings a new version to a node: a step that one member does.
struct ChangeSpec {
  ChangeSpec() { step.timeout = std::chrono::minutes(10); }  // it may fetch a model
  StepSpec step;
};

/// When a new version counts as worse than the old one, and how long that is looked for.
struct CompareSpec {
  Duration lasts{std::chrono::minutes(2)};    // after its nodes are back in traffic
  Duration warm_up{std::chrono::minutes(2)};  // what a node begins before does not count
  std::uint32_t latency_permille = 1500;      // half of its answers take so many times as long
  std::uint32_t errors = 5;                   // so many more of 100 requests fail
  friend bool operator==(const CompareSpec&, const CompareSpec&) = default;
};

/// A new version for all nodes of a service (core/planned/rollouts.h).
struct RolloutSpec {
  std::string name;
  std::string service;
  Strategy strategy = Strategy::Rolling;
  std::string share = "1";  // of the nodes at a time: a number, or `34%`
  /// The new version's share of the requests, one after the other, if it is `weighted`.
  std::vector<std::string> steps{"5%", "25%", "50%", "100%"};
  ChangeSpec change;
  bool restart = true;  // a node with a `unit` is restarted after the change
  CompareSpec verify;
  bool new_model = false;  // changed nodes are compared with each other, not with their past
};
/// How many of `nodes` are changed at a time; nothing: `share` says neither a number nor a share.
std::optional<std::size_t> at_a_time(const std::string& share, std::size_t nodes);
/// Its `steps` in percent; none: they do not rise up to 100%.
std::vector<std::uint32_t> shares_of(const RolloutSpec& rollout);

struct SourceFile {
  std::string name;
  std::string text;
};

struct Spec {
  std::vector<SourceFile> sources;  // as applied, for `fettle spec` and the next diff
  std::vector<ServiceSpec> services;
  std::vector<PlaybookSpec> playbooks;
  std::vector<ReceiverSpec> receivers;
  RouteSpec route;
  std::map<Does, StepSpec> own;  // with which Fettle's own playbooks do each thing
  DeadmanSpec deadman;
  std::vector<WindowSpec> maintenance;
  std::vector<RolloutSpec> rollouts;
  std::vector<DrillSpec> drills;
  /// The kinds and keys in use that need an engine level. Only the member that parsed it has these.
  std::map<std::string, std::uint32_t> gates{};
};

template <typename Archive>
void fields(Archive& ar, Address& v) {
  ar(v.host, v.port);
}
template <typename Archive>
void fields(Archive& ar, RetryPolicy& v) {
  ar(v.count, v.delay, v.backoff_permille);
}
template <typename Archive>
void fields(Archive& ar, ProbeSpec& v) {
  ar(v.name, v.kind, v.from, v.fault_class, v.affects, v.interval, v.timeout, v.fall, v.rise,
     v.start_period, v.options, v.pass, v.warn);
}
template <typename Archive>
void fields(Archive& ar, PartSpec& v) {
  ar(v.host, v.unit, v.gpus);
}
template <typename Archive>
void fields(Archive& ar, NodeSpec& v) {
  ar(v.name, v.address, v.host, v.zone, v.server, v.unit, v.role, v.parts);
  since(ar, kGateHostReports, v.gpus);
  since(ar, kGateDiscovery, v.follows_container);
}
template <typename Archive>
void fields(Archive& ar, TrafficSpec& v) {
  ar(v.kind, v.title, v.place, v.allow, v.within, v.hosts, v.options, v.drain_timeout);
  since(ar, kGateEndRequests, v.end_hung_requests);
}
template <typename Archive>
void fields(Archive& ar, AuthSpec& v) {
  ar(v.type, v.name, v.secret);
}
template <typename Archive>
void fields(Archive& ar, TlsSpec& v) {
  ar(v.ca, v.server_name, v.client_cert, v.client_key);
}
template <typename Archive>
void fields(Archive& ar, AccessSpec& v) {
  ar(v.auth, v.tls, v.headers);
}
template <typename Archive>
void fields(Archive& ar, ModelSpec& v) {
  ar(v.id, v.revision);
  since(ar, kGateQuietChanges, v.previous);
}
template <typename Archive>
void fields(Archive& ar, SloSpec& v) {
  ar(v.availability, v.window);
}
template <typename Archive>
void fields(Archive& ar, ServiceSpec& v) {
  ar(v.name, v.engine, v.model, v.access, v.nodes, v.probes, v.traffic, v.min_healthy,
     v.max_isolated, v.observers, v.confirm_gap, v.builtin, v.failback, v.slo);
  since(ar, kGateProofOfHang, v.hang_after);
  since(ar, kGateDivert, v.divert);
  since(ar, kGateAgreement, v.agreement);
  since(ar, kGateObserve, v.observes);
  since(ar, kGateDiscovery, v.discover);
  since(ar, kGateRestartInPlace, v.restart_slow, v.chosen_keys);
  since(ar, kGateKeepTrying, v.keep_trying);
  since(ar, kGateOneStory, v.quiet_crashes);
  since(ar, kGateCauses, v.errors);
  since(ar, kGateAnyServer, v.judges_work);
}
template <typename Archive>
void fields(Archive& ar, TriggerSpec& v) {
  ar(v.verdict, v.services, v.classes, v.reasons, v.probes, v.lasts);
  since(ar, kGateTriggers, v.log, v.file, v.schedule, v.location, v.when);
}
template <typename Archive>
void fields(Archive& ar, CapSpec& v) {
  ar(v.max_attempts, v.group, v.window, v.deadline);
}
template <typename Archive>
void fields(Archive& ar, ThrottleSpec& v) {
  ar(v.once_within, v.group_by);
}
template <typename Archive>
void fields(Archive& ar, ConcurrencySpec& v) {
  ar(v.group, v.max);
}
template <typename Archive>
void fields(Archive& ar, Meaning& v) {
  ar(v.does, v.idempotent, v.reversible, v.destructive, v.interruptible, v.lowers, v.whole_host,
     v.starts, v.changes_version);
}
template <typename Archive>
void fields(Archive& ar, Declared& v) {
  ar(v.means, v.allow, v.uses, v.what);
}
template <typename Archive>
void fields(Archive& ar, UndoSpec& v) {
  ar(v.action, v.declared, v.input);
}
template <typename Archive>
void fields(Archive& ar, VerifySpec& v) {
  ar(v.probe, v.count, v.within);
}
template <typename Archive>
void fields(Archive& ar, FailureSpec& v) {
  ar(v.rollback, v.notify);
}
template <typename Archive>
void fields(Archive& ar, StepSpec& v) {
  ar(v.id, v.action, v.declared, v.node, v.input, v.when, v.on, v.timeout, v.retry, v.on_failure,
     v.compensate);
}
template <typename Archive>
void fields(Archive& ar, PlaybookSpec& v) {
  ar(v.name, v.origin, v.mode, v.priority, v.trigger, v.conditions, v.throttle, v.concurrency,
     v.limits, v.steps, v.file, v.position, v.verify, v.on_failure);
  since(ar, kGateTriggers, v.cooperative);
  since(ar, kGateStopTable, v.protective, v.intended_stop);
}
template <typename Archive>
void fields(Archive& ar, ReceiverSpec& v) {
  ar(v.name, v.kind, v.options, v.retry);
  since(ar, kGateCauses, v.quote_logs);
}
template <typename Archive>
void fields(Archive& ar, ChangeSpec& v) {
  ar(v.step);
}
template <typename Archive>
void fields(Archive& ar, CompareSpec& v) {
  ar(v.lasts, v.warm_up, v.latency_permille, v.errors);
}
template <typename Archive>
void fields(Archive& ar, RolloutSpec& v) {
  ar(v.name, v.service, v.strategy, v.share, v.steps, v.change, v.restart, v.verify);
  since(ar, kGateAgreement, v.new_model);
}
template <typename Archive>
void fields(Archive& ar, SourceFile& v) {
  ar(v.name, v.text);
}
template <typename Archive>
void fields(Archive& ar, Spec& v) {
  ar(v.sources, v.services, v.playbooks, v.receivers, v.route, v.own, v.deadman, v.maintenance,
     v.rollouts, v.drills);
}

/// How many nodes of the service do not leave. Those that do are the last ones, so a node's place
/// tells it without a look at its spec.
std::size_t staying_of(const ServiceSpec& service);

}  // namespace fettle::core
