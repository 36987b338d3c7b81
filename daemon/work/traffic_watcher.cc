#include "daemon/work/traffic_watcher.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "base/text.h"
#include "directors/gateway/gateway_director.h"

namespace fettle::daemon {
namespace traffic_readings {

using enum api::Quantity;
using Servers = std::map<std::string, std::string>;  // by node

std::uint64_t sum_of(const std::map<std::string, std::uint64_t>& counts) {
  std::uint64_t sum = 0;
  for (const auto& [name, count] : counts) sum += count;
  return sum;
}

/// Calls `visit(node, server)` for the nodes that the gateway has.
void each_node(const Servers& servers, const gateway::ServiceStatus& status, const auto& visit) {
  std::map<std::string_view, const gateway::ServerStatus*> by_name;
  for (const gateway::ServerStatus& server : status.servers) by_name[server.name] = &server;
  for (const auto& [node, name] : servers) {
    if (const auto found = by_name.find(name); found != by_name.end()) visit(node, *found->second);
  }
}

void add_tokens(api::Quantities& into, const gateway::TokenTotals& tokens) {
  into.add(Tokens, tokens.output);
  into.add(PromptTokens, tokens.prompt);
  if (tokens.cached) into.add(CachedTokens, *tokens.cached);
}

api::Quantities of_server(const gateway::ServerStatus& server) {
  using gateway::AttemptEnd;
  api::Quantities node;
  node.add(Requests, sum_of(server.ended));
  for (const AttemptEnd end : {AttemptEnd::NotConnected, AttemptEnd::Failed, AttemptEnd::Cut}) {
    const auto count = server.ended.find(std::string(name_of(end)));
    if (count != server.ended.end()) node.add(Failed, count->second);
  }
  node.add(Running, server.running);
  if (!server.traffic) return node;
  add_tokens(node, server.traffic->tokens);
  node.add(Saved, server.traffic->saved);
  node.add(Lost, server.traffic->lost);
  node.add(AwaitingToken, server.traffic->waiting);
  node.add(FirstTokens, server.traffic->first_tokens);
  node.add(FirstTokenMs, static_cast<double>(server.traffic->first_token_us) / 1000);
  return node;
}

api::ServiceReading of_gateway(const Servers& servers, const gateway::Reply& reply) {
  const gateway::ServiceStatus& status = reply.status.value();
  api::ServiceReading reading{.process = reply.process};
  api::Quantities& all = reading.all;
  all.add(Requests, status.requests);
  all.add(Saved, sum_of(status.saved));
  all.add(Lost, sum_of(status.lost));
  all.add(Waiting, status.waiting);
  all.add(Running, 0);
  each_node(servers, status, [&](const std::string& node, const gateway::ServerStatus& server) {
    reading.nodes[node] = of_server(server);
    all.add(Running, server.running);
    if (server.traffic) all.add(AwaitingToken, server.traffic->waiting);
  });
  if (!status.traffic) return reading;
  // The gateway counts a request that only waited at no node, but it waited for the only one.
  if (reading.nodes.size() == 1) {
    for (const api::Quantity which : {Saved, Lost})
      reading.nodes.begin()->second.set(which, all[which].value_or(0));
  }
  all.add(Refused, sum_of(status.refused));
  add_tokens(all, status.traffic->tokens);
  all.add(Rescuing, status.traffic->rescuing);
  double bucket = 0;
  for (const std::uint64_t count : status.traffic->first_tokens) {
    const double ms = std::exp2(bucket++ / gateway::kBucketsPerDoubling);
    if (count > 0) all.first_tokens[ms] = static_cast<double>(count);
  }
  return reading;
}

/// HAProxy in TCP mode has counters, which stay at zero. So they count from the first request on.
api::ServiceReading of_other(const Servers& servers, const directors::Survey& survey,
                             bool has_counters) {
  api::ServiceReading reading;
  const bool counts = has_counters && survey.asked > 0;
  if (counts) reading.all.add(Requests, survey.asked);
  if (counts) reading.all.add(Failed, survey.unanswered);
  bool knows_running = survey.counts_running;
  std::uint64_t running = 0;
  for (const auto& [name, server] : servers) {
    api::Quantities& node = reading.nodes[name];
    const auto found = survey.servers.find(server);
    if (found == survey.servers.end()) continue;
    const core::ServerLook& look = found->second;
    running += look.running;
    knows_running = knows_running && !look.may_run;
    if (survey.counts_running && !look.may_run) node.add(Running, look.running);
    if (!counts) continue;
    const core::ServerCounts& ended = look.counts;
    const std::uint64_t no_response =
        ended.not_connected + ended.not_answered - std::min(ended.not_answered, ended.broken_off);
    node.add(Requests, ended.answers + ended.refusals + no_response);
    node.add(Failed, ended.errors + ended.broken_off + no_response);
  }
  if (knows_running) reading.all.add(Running, running);
  return reading;
}

api::Exposition::Buckets in_seconds(std::span<const double> bounds, const gateway::Buckets& from) {
  return {bounds, from.counts, static_cast<double>(from.sum_us) / 1e6};
}

api::TrafficMetrics metrics_of(const Servers& servers, const gateway::ServiceStatus& status) {
  api::TrafficMetrics metrics{.up = status.listen_fails.empty()};
  each_node(servers, status, [&](const std::string& name, const gateway::ServerStatus& server) {
    api::TrafficMetrics::Node& node = metrics.nodes[name];
    node = {.running = server.running, .attempts = server.ended};
    if (!server.traffic) return;
    node.output_tokens = server.traffic->tokens.output;
    node.prompt_tokens = server.traffic->tokens.prompt;
    node.cached_tokens = server.traffic->tokens.cached;
  });
  if (!status.traffic) return metrics;
  for (const gateway::RequestTimes& times : status.traffic->times) {
    metrics.times.push_back({times.operation, times.model, times.error,
                             in_seconds(gateway::kDurationBounds, times.duration),
                             in_seconds(gateway::kFirstTokenBounds, times.first_token),
                             in_seconds(gateway::kPerTokenBounds, times.per_token)});
  }
  return metrics;
}

Result<std::vector<std::string>> records_in(Result<gateway::Reply> reply) {
  if (!reply) return std::unexpected(reply.error());
  if (reply->requests) return std::move(*reply->requests);
  return fail(Code::Refused, "the gateway (version " + printable(reply->version) +
                                 ") is too old for this. To upgrade it without cutting a "
                                 "stream: systemctl reload fettle-gateway");
}

}  // namespace traffic_readings

TrafficWatcher::TrafficWatcher(const directors::DirectorContext& context, std::string member)
    : loop_(context.loop), client_(context), book_{.member = std::move(member)} {}

void TrafficWatcher::watch(const std::vector<core::DirectorWatch>& watches) {
  std::map<std::string_view, std::string_view> kinds;
  for (const core::DirectorWatch& watch : watches) kinds[watch.service] = watch.kind;
  std::erase_if(book_.services, [&](const auto& one) {
    if (kinds[one.first] == one.second.kind) return false;
    metrics_.erase(one.first);
    at_gateway_.erase(one.first);
    return true;
  });
}

void TrafficWatcher::polled(const core::DirectorWatch& watch, const directors::Director& director,
                            const Result<directors::Survey>& survey, bool is_logged) {
  if (watch.service.starts_with(' ')) return;  // it has left the spec
  const core::KindSpec& kind = *directors::find_kind(watch.kind);
  const auto* own = dynamic_cast<const directors::GatewayDirector*>(&director);
  api::ServiceHistory& history = book_.services[watch.service];
  history.kind = watch.kind;
  history.title = kind.title;
  history.problem = survey ? "" : survey.error().what;
  if (own != nullptr) {
    metrics_[watch.service] = {};
    at_gateway_[watch.service] = {own->name(), watch.servers};
  }
  if (!survey) return;
  if (own == nullptr) {
    return history.read(
        traffic_readings::of_other(watch.servers, *survey, kind.can.counters || is_logged),
        io::Loop::now());
  }
  const gateway::Reply& reply = own->last_reply();
  if (!reply.status) return;
  history.read(traffic_readings::of_gateway(watch.servers, reply), io::Loop::now());
  metrics_[watch.service] = traffic_readings::metrics_of(watch.servers, *reply.status);
}

Result<gateway::Order> TrafficWatcher::order_for(const api::RequestQuery& query) const {
  if (at_gateway_.empty()) {
    return fail(Code::NotFound, "only Fettle's own gateway lists requests, and " + book_.member +
                                    " has none. Ask the member on the gateway's host");
  }
  if (query.ends) return gateway::EndRequest{query.id};
  gateway::ListRequests order{.id = query.id, .results = query.results, .limit = query.limit};
  for (const auto& [service, names] : at_gateway_) {
    const auto server = names.servers.find(query.node);
    if (server != names.servers.end()) order.server = server->second;
    if (service == query.service || (query.service.empty() && server != names.servers.end())) {
      order.service = names.service;
    }
  }
  const std::string has_no = "the gateway of " + book_.member + " has no ";
  if (order.server.empty() && !query.node.empty()) {
    return fail(Code::NotFound, has_no + "node " + printable(query.node));
  }
  if (order.service.empty() && !query.service.empty()) {
    return fail(Code::NotFound, has_no + "service " + printable(query.service));
  }
  return order;
}

void TrafficWatcher::list_requests(const api::RequestQuery& query, Listed done) {
  Result<gateway::Order> order = order_for(query);
  if (queries_.size() == kQueriesMax) order = fail(Code::Busy, "too many ask for the requests");
  if (!order) {
    return loop_.post_always(
        [error = order.error(), done = std::move(done)] { done(std::unexpected(error)); });
  }
  queries_.emplace_back(std::move(*order), std::move(done));
  if (queries_.size() == 1) ask_gateway();
}

/// A gateway that does not respond fails all that wait, so none waits for the others' timeouts.
void TrafficWatcher::ask_gateway() {
  client_.ask(queries_.front().first, kQueryTimeout, [this](Result<gateway::Reply> reply) {
    std::vector<Listed> ended;
    do {
      ended.push_back(std::move(queries_.front().second));
      queries_.pop_front();
    } while (!reply && !queries_.empty());
    if (!queries_.empty()) ask_gateway();
    const auto records = traffic_readings::records_in(std::move(reply));
    for (const Listed& done : ended) done(records);
  });
}

}  // namespace fettle::daemon
