#include "api/traffic/traffic_metrics.h"

namespace fettle::api {
namespace {

using TrafficByService = std::map<std::string, TrafficMetrics>;

void add_node_counts(Exposition& out, const TrafficByService& services, auto count) {
  for (const auto& [service, traffic] : services) {
    for (const auto& [name, node] : traffic.nodes) {
      const std::optional<std::uint64_t> value = node.*count;
      if (value) out.add({{"service", service}, {"node", name}}, *value);
    }
  }
}

void add_gateway_nodes(Exposition& out, const TrafficByService& services) {
  using Node = TrafficMetrics::Node;
  out.family("fettle_gateway_running", Exposition::Type::Gauge,
             "Requests that the gateway has at the node.");
  add_node_counts(out, services, &Node::running);
  out.family("fettle_gateway_attempts_total", Exposition::Type::Counter,
             "Attempts of the gateway that have ended at the node.");
  for (const auto& [service, traffic] : services) {
    for (const auto& [name, node] : traffic.nodes) {
      for (const auto& [end, count] : node.attempts) {
        out.add({{"service", service}, {"node", name}, {"end", end}}, count);
      }
    }
  }
  out.family("fettle_gateway_output_tokens_estimated_total", Exposition::Type::Counter,
             "An estimate of the tokens that the node has written for users.");
  add_node_counts(out, services, &Node::output_tokens);
  out.family("fettle_gateway_prompt_tokens_total", Exposition::Type::Counter,
             "Tokens of prompts, of the responses that report them.");
  add_node_counts(out, services, &Node::prompt_tokens);
  out.family("fettle_gateway_cached_tokens_total", Exposition::Type::Counter,
             "Of those, the ones that the node reports as cached.");
  add_node_counts(out, services, &Node::cached_tokens);
}

void add_times_of_successes(Exposition& out, const TrafficByService& services,
                            Exposition::Buckets TrafficMetrics::Times::* buckets) {
  for (const auto& [service, traffic] : services) {
    for (const TrafficMetrics::Times& times : traffic.times) {
      if (!times.error.empty()) continue;
      out.add({{"service", service},
               {"gen_ai_operation_name", times.operation},
               {"gen_ai_request_model", times.model}},
              times.*buckets);
    }
  }
}

}  // namespace

void add_traffic_metrics(Exposition& out, const TrafficByService& services) {
  out.family("fettle_gateway_up", Exposition::Type::Gauge,
             "1 while the gateway on this host responds and listens for the service, else 0.");
  for (const auto& [service, one] : services) out.add({{"service", service}}, one.up ? 1U : 0U);
  add_gateway_nodes(out, services);
  out.family("gen_ai_server_request_duration_seconds", Exposition::Type::Histogram,
             "From the arrival of an inference request at the gateway to its end.");
  for (const auto& [service, traffic] : services) {
    for (const TrafficMetrics::Times& times : traffic.times) {
      out.add({{"service", service},
               {"gen_ai_operation_name", times.operation},
               {"gen_ai_request_model", times.model},
               {"error_type", times.error}},
              times.duration);
    }
  }
  out.family("gen_ai_server_time_to_first_token_seconds", Exposition::Type::Histogram,
             "From its arrival to its first token, of streams that succeeded.");
  add_times_of_successes(out, services, &TrafficMetrics::Times::first_token);
  out.family("gen_ai_server_time_per_output_token_seconds", Exposition::Type::Histogram,
             "The mean time of their further tokens. An estimate for a stream without a usage.");
  add_times_of_successes(out, services, &TrafficMetrics::Times::per_token);
}

}  // namespace fettle::api
