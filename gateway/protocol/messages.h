// What fettled and the gateway say to each other. No message holds a user's text or a key, unless
// a server repeats it in RescueReport::error.
// The gateway listens on a unix socket; a message is one line of JSON (json_lines.h). A reader
// ignores fields that it does not know, so the two programs may be of different releases.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "core/model/gateway/text_kind.h"
#include "core/model/gateway/tokens_due.h"
#include "core/model/harm.h"
#include "core/model/time.h"
#include "gateway/formats/continuation.h"
#include "gateway/protocol/traffic.h"

namespace fettle::gateway {

using core::Duration;
using core::Time;
using core::TokensDue;

inline constexpr const char* kDefaultSocket = "/run/fettle-gateway/control.sock";
/// The range of `fettle-gateway --memory`, in bytes.
inline constexpr std::uint64_t kMemoryBudgetMin = std::uint64_t{16} << 20U;
inline constexpr std::uint64_t kMemoryBudgetMax = std::uint64_t{1} << 40U;

enum class Admin : std::uint8_t { Ready, Drain, Maint };

/// When an engine refuses a foreign `Host`, against DNS rebinding.
enum class HostCheck : std::uint8_t {
  None,       // its address does not decide that
  Listener,   // only while it listens on loopback
  Connection  // only on a connection to a loopback address
};

/// PEM files that the gateway's user can read. An empty `ca` stands for the system's.
struct TlsConfig {
  std::string ca;
  std::string cert;
  std::string key;
  std::string server_name;  // empty: the server's host
  friend bool operator==(const TlsConfig&, const TlsConfig&) = default;
};

struct ServerConfig {
  static constexpr std::uint32_t kWeight = 100;

  std::string name;  // unique in its service
  std::string host;  // a name or a numeric address; empty: it has none now
  std::uint16_t port = 0;
  std::optional<TlsConfig> tls;
  /// A stream continues only at a server of the same version (is_same_version()).
  std::string version;
  Admin starts_as = Admin::Ready;  // only for a server that the gateway does not know yet
  /// The models, aliases and adapters that it lists, sorted. Empty: they are not known.
  std::vector<std::string> models;
  std::vector<std::string> remote_models;  // those that it relays to another host, in lower case
  /// Fettle has taken it out of traffic for a fault. Without fettled, it serves if no other can.
  bool last_resort = false;
  friend bool operator==(const ServerConfig&, const ServerConfig&) = default;
};

/// In a version, it stands before a part that may not be known yet.
inline constexpr char kServedMark = '\t';

inline bool is_same_version(std::string_view one, std::string_view other) {
  if (one.size() > other.size()) one.swap(other);
  if (!other.starts_with(one)) return false;
  if (one.size() == other.size() || other[one.size()] == kServedMark) return true;
  // A blank stands before the revision, which may not have been read.
  return other[one.size()] == ' ' && std::ranges::count(one, kServedMark) > 0;
}

struct ServiceConfig {
  std::string name;
  std::string listen;  // numeric `ip:port` or `[ip]:port`; services may share it
  /// Where services share a listener, a request goes to the one that lists its `model`, or else to
  /// the one that lists none.
  std::vector<std::string> models;
  /// A server is taken to live while a GET of it has a status below 500.
  std::string health_path = "/health";
  /// Paths that pass beside the inference paths, for any method. A final `*` matches any rest.
  std::vector<std::string> paths;
  Duration wait = std::chrono::minutes(2);           // of a request, while no server can take it
  std::uint64_t body_max = std::uint64_t{8} << 20U;  // a larger request gets no second attempt
  bool last_node = true;  // a request that may have ended a server may move to the last one
  Continuation continuation;
  bool proof_ended = false;  // so `continuation` will not grow; only for `fettle up` to show
  std::vector<ServerConfig> servers;
  bool wait_is_fixed = false;  // the operator wrote `wait`, so no repair extends it
  bool hold_back = true;       // tool calls until they are whole, and runs of equal tokens
  std::string engine;          // the name of its profile, which adds paths
  bool keep_alive = false;     // see rules/keep_alive.h
  /// It stands in its engine's place, and shares no listener. All paths pass, and uploads of any
  /// size.
  bool transparent = false;
  std::vector<std::string> also_listen;    // they stand for `listen`
  HostCheck host_check = HostCheck::None;  // of its engine
  bool posts_are_work = false;             // see as_work()
  /// The gateway's host is in maintenance until this Unix time (rules/departure.h); 0: it is not.
  std::uint64_t maintained_until_ms = 0;
  Duration leaves_within{0};  // then: how long the gateway waits for an idle moment
  friend bool operator==(const ServiceConfig&, const ServiceConfig&) = default;
};

/// Adds or replaces one service, and saves the list. Servers that stay keep their state and weight.
/// Requests at a server that has left run to their end. Nothing changes if it fails.
struct Configure {
  ServiceConfig service;
};

/// Removes all services but these. Their requests run to their end.
struct KeepOnly {
  std::vector<std::string> services;
};

/// Changes one server, and saves the list. It ends no request.
struct SetServer {
  std::string service;
  std::string server;
  std::optional<Admin> admin;
  std::optional<std::uint32_t> weight;  // 0: new requests go there only if no other server is left
  /// Its drain has reached the deadline. Until it is Ready again, its requests move to peers as far
  /// as they can without loss. This is not saved.
  bool vacate = false;
};

/// What fettled thinks of a service's servers. It replaces the previous one, and is forgotten after
/// kValidFor.
struct Suspicions {
  static constexpr Duration kValidFor = std::chrono::seconds(10);

  std::string service;
  std::vector<std::string> stalled;  // their silent requests are also started at a peer
  std::vector<std::string> dead;     // the same, and the hang is proven
  std::vector<std::string> slow;     // their requests are also started at a peer
  std::vector<std::string> failing;  // their error responses move to a peer
  std::vector<std::string> full;     // they have a queue, and are passed over while a peer has none
  std::vector<std::string> batching;   // memory limits them, and no number of slots
  std::vector<std::string> preparing;  // they compile or load, so their responses will go on
  std::vector<std::string> starting;   // their canary has not passed since they went away
  std::vector<std::string> asleep;     // they get no inference, which waits for an order to wake
  bool recovering = false;             // a restart, a start or a standby is on its way
  /// While `recovering`: how long the whole repair is expected to take. Nothing: it is not known.
  std::optional<Duration> repair_takes;
  bool stopped = false;               // on purpose, so no request waits for a server
  std::optional<Duration> starts_in;  // while `stopped`; nothing: it is not known
  /// By server, for those that load models on demand: the ones in memory, or on their way there.
  std::map<std::string, std::vector<std::string>> loaded;
  // While there is no leader to change the traffic:
  std::vector<std::string> avoided;  // they fail their probes, and come last
  std::vector<std::string> spare;    // if out of traffic, they serve while no other one can
  /// Each is a RunningAttempt::id. Its server has taken it, and works neither on it nor on anything
  /// ahead of it. Its request is sent again if that is safe, once.
  std::vector<std::uint64_t> dropped;
};

/// Closes the attempts at a server. Their requests move, or wait for a server, or fail.
struct EndAttempts {
  std::string service;
  std::string server;
};

struct Survey {
  std::string service;
  bool requests = false;  // with ServiceStatus::running
  bool config = false;    // with ServiceStatus::config
  bool traffic = false;   // with ServiceStatus::traffic and ServerStatus::traffic
};

/// For Reply::requests. An empty field matches all.
struct ListRequests {
  static constexpr std::size_t kLimitMax = 200;

  std::string id;
  std::string service;
  std::string server;                // of any attempt
  std::vector<std::string> results;  // by name_of(RequestResult). None: all but `running`
  std::size_t limit = kLimitMax;
};

/// Ends the open requests with this ID, which Reply::requests then lists.
struct EndRequest {
  std::string id;
};

/// From `fettle follow-unit`: the owner's unit decides where the service in its engine's place
/// listens. This is saved, and holds until a Configure has other addresses than the one before.
/// The reply has the service's status, with its `config`.
struct ListenAt {
  std::uint16_t engine_port = 0;  // of one of the service's servers
  /// Nothing: as configured. Empty: nowhere, because the engine runs without Fettle.
  std::optional<std::vector<std::string>> addresses;
};

/// The connection gets no reply. It gets a Report for each attempt and rescue from now on, of all
/// services. The gateway closes it if more than 8 MiB wait there.
struct Follow {
  /// Of an older process after an upgrade. It gets the list and then each order in the place of the
  /// reports, and sends its own reports.
  bool older = false;
  std::uint64_t pid = 0;  // of the older process; 0: it is not known
  /// The older process has no request left, only WebSockets. No drain waits for those.
  bool only_websockets = false;
};

using Order = std::variant<Configure, KeepOnly, SetServer, Suspicions, EndAttempts, Survey, Follow,
                           ListRequests, EndRequest, ListenAt>;

/// How one attempt at one server ended.
enum class AttemptEnd : std::uint8_t {
  Whole,         // a status below 400, to the end of the response
  NotConnected,  // the request was never sent
  Failed,        // no response, an invalid one, or a 5xx other than 503
  Cut,           // the response began, and then broke off or had an error event
  Refused,       // a 4xx or 503
  Left,          // the client left
  Overtaken,     // its server was stalled or slow, and a second attempt won
  Dropped        // the gateway closed it for a reason that says nothing of the server
};
inline constexpr std::size_t kAttemptEnds = 8;

struct ServerStatus {
  std::string name;
  Admin admin = Admin::Ready;
  std::uint32_t weight = ServerConfig::kWeight;
  std::string check_fails;    // why the gateway's own check keeps requests away; empty: it does not
  std::uint64_t running = 0;  // attempts
  std::map<std::string, std::uint64_t> ended;  // attempts since the start, by name_of(AttemptEnd)
  std::optional<ServerTraffic> traffic;
  std::map<std::string, std::uint64_t> ended_remote;  // of `ended`: see AttemptReport::remote
};

struct RunningAttempt {
  std::uint64_t id = 0;  // unique in the process
  std::string server;
  bool inference = false;
  std::uint64_t request_bytes = 0;  // of the body; for a continued stream with the text so far
  Duration age{0};
  /// Bytes of the response's body. Of an event stream only those of events with tokens, so neither
  /// keep-alive comments nor an opening event.
  std::uint64_t progress = 0;
  Duration first_token{0};    // from its start; zero: none yet
  bool client_paced = false;  // the client still sends, or does not read
  TokensDue due = TokensDue::Never;
  std::uint64_t model = 0;   // a hash of the name that it asks for
  bool prepares = false;     // RequestFacts::needs_preparing
  bool looks_wrong = false;  // its text is in a loop
  // Only after core::kUnservedAfter, which keeps the list short.
  std::optional<std::string> request;  // its X-Request-Id
  std::optional<std::string> client;
  /// A hash of its method and path, unless that is an API for text.
  std::optional<std::uint64_t> target;
  std::optional<std::string> load_options;  // RequestFacts::load_options
  bool stateful = false;                    // RequestFacts::stateful
};

struct ServiceStatus {
  std::string listen;
  /// Why nothing listens there, which the gateway tries again each second. Empty: it listens.
  std::string listen_fails;
  std::vector<ServerStatus> servers;
  std::optional<std::vector<RunningAttempt>> running;
  std::optional<ServiceConfig> config;  // of the last Configure, also one before a restart
  // Counts of users' requests since the start of the process.
  std::uint64_t requests = 0;                  // that have ended
  std::map<std::string, std::uint64_t> saved;  // by name_of(Saved)
  std::map<std::string, std::uint64_t> lost;   // by name_of(Lost), or as in `refused`
  std::uint64_t waiting = 0;                   // now, for a server
  /// By name_of(RefusalReason). Those for a shortage are also in `requests` and `lost`.
  std::map<std::string, std::uint64_t> refused;
  std::optional<ServiceTraffic> traffic;  // only if the Survey asks for it
  /// ServiceConfig::maintained_until_ms once the gateway has left its address, and else 0.
  std::uint64_t left_until_ms = 0;
  std::uint64_t open = 0;  // users' requests, now
  std::vector<core::HarmSpell> spells;
};

struct Reply {
  std::string error;         // empty: done
  bool not_found = false;    // the error is that there is no such service or server
  std::string process;       // differs after each start and upgrade
  std::string version;       // of the program
  bool older_runs = false;   // a process from before an upgrade still finishes its requests
  bool after_crash = false;  // the process before this one did not end in order
  std::string save_fails;    // why its list is not saved; empty: it is
  std::optional<ServiceStatus> status;  // of a Survey
  /// Each is a RequestRecord in JSON, which fettled passes on with the fields that it does not
  /// know.
  std::optional<std::vector<std::string>> requests;
};

/// A request as an operator would look it up. The texts are printable, and at most 200 bytes.
struct Origin {
  std::string client;  // its address
  std::string method;
  std::string path;  // without a query
  std::uint64_t bytes = 0;
  std::string agent;  // its `User-Agent`
};

/// Sent at once when an attempt ends. It does not say what the client got.
struct AttemptReport {
  std::string service;
  std::string server;
  AttemptEnd end = AttemptEnd::Whole;
  Origin origin;
  bool inference = false;
  std::uint16_t status = 0;  // 0: there was none
  bool streamed = false;     // the response was a stream of events
  Duration took{0};
  Duration first_token{0};     // zero: there was none
  std::uint64_t progress = 0;  // as in RunningAttempt, like the next two
  TokensDue due = TokensDue::Never;
  std::uint64_t model = 0;
  bool looks_wrong = false;  // its text ended in a loop, or its stream had none
  std::uint64_t tokens = 0;  // of a response that is no stream, by the engine; 0: not known
  core::TextKind text = core::TextKind::Unknown;
  /// The server only relayed it to another host, so its end says nothing about the server. Such an
  /// attempt is never `inference`.
  bool remote = false;
  std::optional<std::string> load_options;  // RequestFacts::load_options
};

enum class Saved : std::uint8_t {
  Moved,      // it began anew at another server, or at a restarted one
  Continued,  // its stream went on where it had stopped
  Waited      // no server could take it at first
};

enum class Lost : std::uint8_t {
  ServerError,     // the server's own error was passed on: it lives, and is not suspected
  NotRepeatable,   // it is no inference, refers to state at its server, or was too large to keep
  NotContinuable,  // a part was sent, and the rest cannot be asked for
  Unproven,        // the same, only because the engine has not passed the proof
  TwoDeaths,       // it ran at two servers when they died
  Fatal,           // the same, and it is held to be the cause, so its repeats are refused
  Refused,         // such a request came again
  Attempts,        // three attempts failed
  NoServer,        // it waited in vain, or too many wait
  ClientLeft,      // while it was being rescued
  Unserved,        // its client left with nothing after core::kUnservedAfter
  Ended,           // by an operator
  Shutdown         // the gateway was stopped or short of memory, or the request took too long
};

/// Sent when a request ends that had a failed attempt, waited, or was refused as fatal.
struct RescueReport {
  std::string service;
  std::string server;  // of its first failed attempt; empty: it had none
  Origin origin;
  std::variant<Saved, Lost> result;
  bool had_begun = false;  // the client had got tokens before the first failure
  Duration pause{0};       // the longest time between tokens that a rescue cost
  // Of a request that is lost:
  bool inference = true;
  std::uint64_t model = 0;     // as in RunningAttempt
  std::uint64_t identity = 0;  // a keyed hash of its body; 0: not known
  Duration took{0};
  std::uint16_t status = 0;  // of the newest error of a server; 0: there was none
  std::string error;         // its message, printable and short
  bool remote = false;       // its last attempt was, and it did not wait in vain for a server
};

using Report = std::variant<AttemptReport, RescueReport>;

/// The names in messages and metrics: `not_connected`, `continued`, `two_deaths`.
std::string_view name_of(Admin admin);
std::string_view name_of(AttemptEnd end);
std::string_view name_of(Saved how);
std::string_view name_of(Lost why);
std::string_view name_of(TokensDue due);

}  // namespace fettle::gateway
