// Sentences: what `fettle up` prints about its services, events and rescued requests. Pure. All
// results are printable, and have no line break.
#pragma once

#include <map>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "cli/up/config.h"
#include "gateway/protocol/messages.h"

namespace fettle::cli::up {

/// What it cannot do. It is printed once, and `fettle doctor` has it too.
inline constexpr const char* kLimits =
    "`fettle up` restarts no server and sends no alert. For that, run: sudo fettle setup --gateway";

/// `gpu1 serves Qwen3-32B (vllm, http://gpu1:8000)`, and what the server lacks.
std::vector<std::string> about_server(const Server& server, bool has_key);

/// Warnings if the server, which came up last, cannot stand in for the others. It is in `services`.
std::vector<std::string> about_peers(const Server& server, const std::vector<Service>& services);

/// For an event of GET /v1/events. Empty: it is not worth a line.
std::string event_sentence(const nlohmann::ordered_json& event);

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

/// In the response of GET /v1/doctor, the lack of a receiver becomes a remark: it is meant.
void adapt_checks(nlohmann::ordered_json& doctor);

}  // namespace fettle::cli::up
