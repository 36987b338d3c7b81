// The metrics of the gateway's nodes, tokens and times. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "api/exposition.h"

namespace fettle::api {

/// Of one service at the gateway on this host, since that started.
struct TrafficMetrics {
  struct Node {
    std::uint64_t running = 0;
    std::map<std::string, std::uint64_t> attempts;  // by their end
    std::optional<std::uint64_t> output_tokens;     // nothing: the gateway does not count them
    std::optional<std::uint64_t> prompt_tokens;
    std::optional<std::uint64_t> cached_tokens;
  };
  struct Times {
    std::string operation;
    std::string model;
    std::string error;  // empty: they succeeded
    Exposition::Buckets duration;
    Exposition::Buckets first_token;
    Exposition::Buckets per_token;
  };

  bool up = false;
  std::map<std::string, Node> nodes;
  std::vector<Times> times;
};

/// `services`: by name.
void add_traffic_metrics(Exposition& out, const std::map<std::string, TrafficMetrics>& services);

}  // namespace fettle::api
