// Scenario: all that a seed draws. It is plain data, so all plays get the same users and faults.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/clockwork.h"

namespace fettle::sim::fleets {

using std::chrono::minutes;
using std::chrono::seconds;

inline Instant from_seconds(double time) { return Instant(static_cast<std::int64_t>(time * 1e9)); }
inline double in_seconds(Instant time) { return static_cast<double>(time.count()) / 1e9; }

/// The `start_period` of the engines' profiles.
inline constexpr Instant kStartPeriod = minutes(15);

/// Before Fault::SpinningStart, an operator restarts the unit at this time.
inline constexpr Instant kGoodStartAt = seconds(20);

/// The lengths of a canary's prompt and response, in tokens.
inline constexpr std::uint32_t kCanaryPrompt = 30, kCanaryTokens = 8;

enum class EngineKind : std::uint8_t {
  Vllm,
  Blocking,   // a vLLM that prepares videos in its web server's only thread
  Llama,      // llama.cpp with `--metrics`
  LlamaBare,  // without
  Ollama
};
inline constexpr std::array kEngineNames{"vllm", "blocking", "llamacpp", "llamacpp_bare", "ollama"};

enum class Traffic : std::uint8_t { Chat, Agents, Batches, Pictures, Embeddings };
inline constexpr std::array kTrafficNames{"chat", "agents", "batches", "pictures", "embeddings"};

enum class Fault : std::uint8_t {
  None,
  Kill,
  DeadEngine,  // behind a living web server
  Hang,        // the same
  Freeze,      // of the whole process; the kernel still accepts connections
  RunnerDeath,
  Slow,
  Errors,
  FatalCrash,  // one request ends each node that reads it
  FatalHang,
  Spin,            // a hang with busy processes, which only a restart ends
  StaysSlow,       // until a restart
  FailingStarts,   // a crash, after which no start works for `trouble_lasts`
  HungStart,       // a crash, after which the next start does nothing
  SlowStart,       // a crash, after which a start works for `trouble_lasts`
  SharedGpu,       // all nodes crash, and a start fails if another is under way
  Restart,         // by an operator
  SpinningStart,   // a good start, later a crash, and then a start that is busy and never ends
  LongDownload,    // a crash, after which a start downloads for `trouble_lasts`
  DroppedRequest,  // a node takes one request and never begins it; its counters leave it out
  DeadModel,       // the same for all requests of one model or path, until a restart
  StuckLoad        // the next load of a model never ends, and all requests wait behind it
};
inline constexpr std::array kFaultNames{
    "none",         "kill",       "dead_engine",    "hang",          "freeze",
    "runner_death", "slow",       "errors",         "fatal_crash",   "fatal_hang",
    "spin",         "stays_slow", "failing_starts", "hung_start",    "slow_start",
    "shared_gpu",   "restart",    "spinning_start", "long_download", "dropped_request",
    "dead_model",   "stuck_load"};

/// Where all nodes of a fleet run.
enum class HostKind : std::uint8_t {
  NoGpu,
  Gpu,
  Desktop,         // an idle display server is on the GPU
  HostPids,        // a container, in which the driver lists the host's pids
  NoProcessList,   // the driver lists no processes
  UnreadableLoad,  // of the GPU
  SharedGpu,       // with a program that always computes; the Machine's speed is what it leaves
  BusyCpus         // for a spell; it has no GPU
};
inline constexpr std::array kHostNames{
    "no_gpu",          "gpu",        "desktop",  "host_pids", "no_process_list",
    "unreadable_load", "shared_gpu", "busy_cpus"};

/// Other programs take the CPUs.
struct BusySpell {
  Instant from{0};
  Instant until{0};
  double slowdown = 1;
};

/// Within the engine's process: its CPU works, its GPU rests, and its memory grows in bursts.
struct Compilation {
  enum class Health : std::uint8_t { Passes, Unavailable, TimesOut };

  Instant takes{0};
  Instant grows_every{0};
  double burst_mebibytes = 0;
  double peak_mebibytes = 0;       // a burst needs so much more for a moment
  Health health = Health::Passes;  // meanwhile
};

/// What resembles a fault in a healthy fleet.
enum class LookAlike : std::uint8_t {
  None,
  LongPrompt,   // it takes up to ten minutes
  Neighbour,    // another program slows the first node down
  Compilation,  // in the first node's next step from `fault_at` on
  SlowDisk,     // the next load of a model takes `trouble_lasts`, and needs no CPU
  SilentCall,   // the engine sends a tool call only when it is whole, after minutes
  ServerTool,   // the server runs a tool for minutes, while its engine is idle
  LongQueue     // so many requests come at once that the last ones wait for minutes
};

/// A variant of a fault that no probe shows.
enum class Unseen : std::uint8_t {
  No,
  RareUsers,  // Fault::Errors spares the canary, and users are few
  OneModel,   // it hits only the users of the second model
  Playbook    // in Fault::Restart, a playbook keeps the only node out for 6 minutes
};

/// The member on whose host all nodes run.
inline constexpr std::size_t kNodesHost = 0;

/// At which members' proxies the users enter.
enum class Entry : std::uint8_t {
  Fixed,   // all at one; if there are several, not at the nodes' host
  Spread,  // each conversation at a drawn one
  Moves    // all at one and later at another, as behind keepalived; running requests stay
};

/// How a faulty node comes back. ByItself: its fault ends, or its unit has `Restart=`.
enum class Return : std::uint8_t { ByItself, ByRestart, Never };

/// When llama-server, alone or as Ollama's runner, responds at /slots.
enum class Slots : std::uint8_t { Never, BetweenSteps, AtOnce };

enum class Api : std::uint8_t { Chat, OllamaChat, Responses, Embeddings };

/// What the agents of one fleet have in common.
enum class Sharing : std::uint8_t {
  Nothing,
  Instructions,
  FirstMessage,  // too; a second one has the task
  FirstTurn      // they differ from the first response on
};

enum class Client : std::uint8_t {
  Waits,
  GivesUp,  // after `patience` without a token
  Sdk,      // twice more after an error or `patience` without a byte, unless its stream has begun
  Agent     // the same, also then
};

/// What one user, or a canary, asks for. Lengths are in tokens. The output is reasoning, text and a
/// tool call, in this order.
struct Request {
  static constexpr std::uint32_t kOfCanary = UINT32_MAX;

  std::uint32_t id = kOfCanary;  // its place in Scenario::requests
  Instant at{0};                 // or later, if the turn before it ends late
  Api api = Api::Chat;
  bool stream = true;
  int model = 0;
  std::optional<std::uint32_t> conversation;  // the id of its first turn
  std::optional<std::uint32_t> previous;      // the turn whose prompt it repeats
  std::optional<std::uint32_t> next;
  Instant pause{0};  // from its end to the next turn, at least
  std::uint32_t prompt = 0;
  std::uint32_t shared = 0;  // the start of the prompt that all agents have in common
  std::uint32_t reasoning = 0;
  std::uint32_t text = 0;
  std::uint32_t call = 0;
  bool has_tools = false;
  Instant server_tool{0};  // the server runs a tool for so long, after the reasoning
  std::uint32_t picture_bytes = 0;
  Instant preparation{0};  // of its picture or video
  bool fatal = false;
  bool is_dropped = false;  // by the first node that gets it
  Client client = Client::Waits;
  Instant patience{0};

  [[nodiscard]] std::uint32_t output() const { return reasoning + text + call; }
  [[nodiscard]] bool is_of_user() const { return id != kOfCanary; }
  /// Prompts of the same origin differ only in their length.
  [[nodiscard]] std::uint32_t origin() const { return conversation.value_or(id); }
  /// A stream of text without tools, whose silence can show a stall.
  [[nodiscard]] bool is_plain_stream() const { return stream && !has_tools; }
};

struct Machine {
  double reads = 0;  // tokens of prompts a second
  double step = 0;   // seconds for one token of a lone response
  double knee = 0;   // a step takes twice as long for so many responses
  std::uint32_t slots = 1;
  std::uint32_t chunk = 0;       // tokens of prompts in one step
  std::uint32_t memory = 0;      // tokens in the KV cache; 0: each slot has its own
  std::uint32_t host_cache = 0;  // tokens of overwritten slots that llama.cpp keeps in RAM

  [[nodiscard]] double step_for(std::size_t writers) const {
    return step * (1 + (static_cast<double>(writers) - 1) / knee);
  }
  /// The seconds that this work takes of a machine whose slots are full.
  [[nodiscard]] double cost(double read, double written) const {
    return read / reads + written * step_for(slots) / slots;
  }
};

/// The member on whose host the worker of a node in two parts runs.
inline constexpr std::size_t kWorkersHost = 1;

/// The only node has a head and a worker. Those of llama.cpp are its server and an RPC server.
struct TwoParts {
  enum class Loss : std::uint8_t {
    None,
    Fettled,  // on the worker's host, at `fault_at`; the model works on
    Power     // of that host, with Fault::Kill
  };

  bool worker_first = false;   // in `parts`
  bool worker_fails = false;   // the scenario's fault hits it, and not the head
  Instant worker_is_ready{0};  // after its start
  Loss loss = Loss::None;
  Instant lost_for{0};
  bool starts_at_boot = true;  // the worker's unit is enabled
};

struct Scenario {
  /// `in_parts`: for the profile `parts`.
  Scenario(std::uint64_t drawn_from, bool in_parts);

  std::uint64_t seed;
  EngineKind engine = EngineKind::Vllm;
  std::vector<Machine> machines;
  Instant start_takes{0};
  Instant load_takes{0};           // Ollama
  bool starts_cold = false;        // the same: no model is loaded
  bool buffers_calls = false;      // a tool call leaves when it is whole
  std::size_t waiting_max = 0;     // a longer queue gets 503; 0: it has no bound
  bool proven = true;              // the engine has passed the gateway's proof
  bool sees_processes = false;     // the nodes' host can read their processes
  bool runs_llama_server = false;  // llama.cpp, and Ollama since 0.30
  Slots slots = Slots::Never;

  Traffic traffic = Traffic::Chat;
  double load = 0;  // times what the fleet can do
  Sharing sharing = Sharing::Nothing;
  std::vector<Request> requests;
  Instant last_request_at{0};

  HostKind host = HostKind::NoGpu;
  BusySpell busy_host;

  std::size_t members = 1;  // each has a proxy
  Entry entry = Entry::Fixed;
  std::size_t enters_at = kNodesHost;
  std::size_t moves_to = kNodesHost;
  Instant moves_after{0};  // from `fault_at`

  LookAlike look_alike = LookAlike::None;
  BusySpell busy_first_node;
  Compilation compilation;
  Fault fault = Fault::None;
  Unseen unseen = Unseen::No;
  Instant fault_at{0};
  std::vector<std::size_t> faulty;  // none for a fatal request
  Return returns = Return::ByItself;
  Instant returns_after{0};
  Instant trouble_lasts{0};
  Instant start_fails_after{0};
  bool ignores_stop = false;           // a hung process ends only by SIGKILL
  double severity = 0;                 // times as slow, or the share of errors
  bool spins = false;                  // a hung engine keeps its processor busy
  bool spins_without_gpu = false;      // and its GPU rests meanwhile
  bool lost_member = false;            // the cluster has a further member, which is lost
  std::optional<std::size_t> drained;  // an operator keeps this sound node out of traffic
  std::optional<TwoParts> parts;

  [[nodiscard]] bool loses_power() const { return parts && parts->loss == TwoParts::Loss::Power; }
  [[nodiscard]] bool is_vllm() const {
    return engine == EngineKind::Vllm || engine == EngineKind::Blocking;
  }
  [[nodiscard]] bool is_ollama() const { return engine == EngineKind::Ollama; }
  [[nodiscard]] bool has_gpu() const {
    return host != HostKind::NoGpu && host != HostKind::BusyCpus;
  }
  [[nodiscard]] bool hides_gpu_owner() const {
    return host == HostKind::HostPids || host == HostKind::NoProcessList;
  }
  [[nodiscard]] bool has_counters() const { return is_vllm() || engine == EngineKind::Llama; }
  [[nodiscard]] bool shows_progress() const { return has_counters() || slots != Slots::Never; }
  [[nodiscard]] bool has_pictures() const {
    return traffic == Traffic::Pictures || engine == EngineKind::Blocking;
  }
  [[nodiscard]] bool has_fatal_request() const {
    return fault == Fault::FatalCrash || fault == Fault::FatalHang;
  }
  /// The fault begins with the end of the process. A fatal request ends only Ollama's runner.
  [[nodiscard]] bool crashes() const {
    return fault == Fault::Kill || (fault == Fault::FatalCrash && !is_ollama()) ||
           fault == Fault::FailingStarts || fault == Fault::HungStart ||
           fault == Fault::SlowStart || fault == Fault::SharedGpu ||
           fault == Fault::SpinningStart || fault == Fault::LongDownload;
  }
  /// Fault::Errors leaves this request alone.
  [[nodiscard]] bool spares(const Request& request) const {
    return unseen != Unseen::No &&
           (!request.is_of_user() || (unseen == Unseen::OneModel && request.model == 0));
  }
  /// Fault::DeadModel hits this request: Ollama's second model, or elsewhere the rarer path.
  [[nodiscard]] bool is_for_dead_model(const Request& request) const {
    if (is_ollama()) return request.model == 1;
    return (request.api == Api::Embeddings) != (traffic == Traffic::Embeddings);
  }
  /// The member whose proxy gets a try that begins at `now`.
  [[nodiscard]] std::size_t entry_of(const Request& request, Instant now) const;
  /// The tokens of its prompt that the turn before it had too.
  [[nodiscard]] std::uint32_t repeated(const Request& request) const {
    return request.previous ? requests.at(*request.previous).prompt : 0;
  }
  /// One measure for work, wherever it is done.
  [[nodiscard]] double cost(double read, double written) const {
    return machines.front().cost(read, written);
  }
};

/// Replaces the fault and the users of some scenarios with one node.
void draw_unseen_fault(Scenario& scenario);
/// Gives some other scenarios requests that wait for minutes, with a fault or for a good reason.
void draw_long_wait(Scenario& scenario);

std::string to_string(const Request& request);
std::string to_string(const Scenario& scenario);

}  // namespace fettle::sim::fleets
