// Engines: tells from a server's answers which inference engine it is. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "cli/setup/signs.h"

namespace fettle::cli::setup {

/// LiteLLM's /health sends a request to each of its models, paid ones too. This path does not.
inline constexpr const char* kLiteLlmHealth = "/health/liveliness";

inline constexpr const char* kOnlyKnownPaths =
    "Beyond loopback the gateway passes only known inference paths, since others may control the "
    "server. Add yours with --path.";

/// The paths of which a server may get a GET, in their order. `is_asked` chooses among them.
Words questions(const spec::Engines& engines = spec::builtin_engines());

/// How to reach a server that speaks TLS.
struct Tls {
  std::string ca;           // HAProxy's `ca-file`, or a file that verified it; empty: none is known
  std::string server_name;  // empty: the host of its address
  std::string problem;      // why its certificate was not verified; empty: there is none
  bool needs_client_cert = false;
};

/// Why a server gave no response.
enum class NoResponse : std::uint8_t {
  Silent,   // or cannot be reached
  Refused,  // nothing listens
  HangsUp,  // it accepts a connection, and closes it
  NotTls    // it replies to a TLS handshake with something else, or refuses it
};

struct Identity {
  bool answers = false;  // it speaks HTTP
  std::string engine;    // a profile of etc/engines; empty: not a model server that we know
  std::string evidence;  // for the engine, as a clause: "/metrics has its counters"
  std::string model;     // empty: not known, or the engine has no fixed one
  bool needs_key = false;
  std::string health_path = "/health";  // of a generic server; empty: it has none
  bool is_litellm = false;
  std::string refusal;          // why it needs a key: "status 401 at /props"
  bool hidden_by_key = false;   // it refuses requests as engines do, and does not tell which it is
  bool lacks_metrics = false;   // its engine's metrics are turned off
  bool lacks_progress = false;  // and it has no /slots either
  bool several_models = false;
  std::optional<Tls> tls;    // absent: plain HTTP
  std::string key_source;    // where the server got its key: "VLLM_API_KEY of the container chat"
  std::string listed_model;  // the only one in /v1/models, also of an unknown engine
  bool starting = false;     // its list of models or its health path says so
  bool is_gateway = false;   // it is fettle-gateway, which passes on its servers' responses
  std::set<std::string> listed_ids;             // all in /v1/models
  NoResponse no_response = NoResponse::Silent;  // only without `answers`
  bool has_own_api = false;                     // it is no chat engine, and has its own paths
  bool only_metrics = false;                    // it seems to be a Prometheus exporter
  bool judges_work = false;                     // its service gets `judge_by_work`
  std::uint64_t model_bytes = 0;                // of its only model; 0: not known
};

/// False if, by the responses so far, the request could wake a model or make it compute, or would
/// tell nothing new.
bool is_asked(const std::string& path, const Answers& answers,
              const spec::Engines& engines = spec::builtin_engines());

/// True if the response says that plain HTTP was sent to a TLS port, as those of nginx and Go do.
bool asks_for_tls(const Answer& answer);

Identity identify(const Answers& answers, const spec::Engines& engines = spec::builtin_engines());

/// Where a key hides the engine, the command that started the server may name it.
void identify_by_command(const std::string& command, Identity& identity);

}  // namespace fettle::cli::setup
