// Sentences: what `fettle up` prints about its services, events and rescued requests. Pure. All
// results are printable, and have no line break.
#pragma once

#include <map>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "cli/up/config.h"
#include "gateway/protocol/messages.h"
#include "gateway/protocol/refusal_reason.h"

namespace fettle::cli::up {

/// What it does and does not do about a fault, and how to stop it.
std::vector<std::string> about_limits(const Settings& settings, const core::Spec& spec);

/// The command that sets the same servers and listener up for good, quoted for a shell.
std::string setup_command(const Settings& settings);

/// Where clients and browsers find it.
std::vector<std::string> about_addresses(const Settings& settings, const Server& first);

/// Several lines: about_addresses(), further commands, and about_limits().
std::string greeting(const Settings& settings, const core::Spec& spec, const Server& first);

/// setup::coverage_of() each service, and which paths pass.
std::vector<std::string> about_coverage(const Settings& settings, const core::Spec& spec,
                                        const Server& first);

/// `gpu1 serves Qwen3-32B (vllm, http://gpu1:8000)`, and what the server lacks.
std::vector<std::string> about_server(const Server& server, bool has_key);

/// Warnings if the server, which came up last, cannot stand in for the others. It is in `services`.
std::vector<std::string> about_peers(const Server& server, const std::vector<Service>& services);

/// The address, and with a command also that and the model of `first`, for `status`.
std::string summary(const Settings& settings, const Server& first);

/// What the command runs that Fettle does not restart, and what to do. Empty: nothing.
std::string about_unwatched(const Server& engine, const std::vector<Server>& others);

/// Why the engine of --in-place must not listen at that address beyond loopback, and what to do.
std::string why_not_exposed(const core::Address& engine, const Settings& settings);

std::string about_replaced_program(const Settings& settings);

/// For an event of GET /v1/events. Empty: it is not worth a line.
std::string event_sentence(const nlohmann::ordered_json& event);

bool says_healthy(const nlohmann::ordered_json& event);

/// Counts rescues, so that the many requests of one fault share a line.
class RescueTally {
 public:
  void add(const gateway::RescueReport& report);
  /// Forgets what it returns.
  std::vector<std::string> take();

 private:
  struct Sum {
    std::size_t requests = 0;
    core::Duration pause{0};
  };
  std::map<std::pair<std::variant<gateway::Saved, gateway::Lost>, std::string>, Sum> sums_;
};

/// Counts the gateway's own refusals. The first of a reason gets a line at once, and the following
/// ones share a line each kEvery.
class RefusalTally {
 public:
  static constexpr core::Duration kEvery = std::chrono::seconds(30);

  /// `reply` is to a survey of `service`.
  void add(const std::string& service, const gateway::Reply& reply);
  /// The lines that are due. It forgets what it returns.
  std::vector<std::string> take(core::Time now);

 private:
  struct Sum {
    std::uint64_t requests = 0;
    core::Time due;
  };
  std::map<std::string, gateway::RefusalCounts> counts_;  // by service
  std::map<std::string, Sum> sums_;                       // by reason
};

/// In the response of GET /v1/doctor, the lack of a receiver becomes a remark: it is meant.
/// `warnings` are added.
void adapt_checks(nlohmann::ordered_json& doctor, const std::vector<std::string>& warnings = {});

}  // namespace fettle::cli::up
