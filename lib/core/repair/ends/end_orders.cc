#include "core/repair/ends/end_orders.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "core/health/at_directors.h"
#include "core/health/hangs.h"
#include "core/health/panic.h"
#include "core/health/quiet.h"
#include "core/model/spec/gateway_watch.h"
#include "core/repair/limits.h"
#include "core/repair/next/runner_repair.h"

namespace fettle::core {
namespace {

bool may_end_requests(const State& state, const ServiceSpec& service) {
  return state.level >= kGateEndRequests && service.traffic.end_hung_requests &&
         service.builtin != BuiltIn::Off && !freeze_hold(state, service.name) &&
         !panic_hold(state, service.name);
}

/// The order whose limit holds now, or null. A record of observe mode limits only other records.
const EndOrder* end_order_in_force(const State& state, const ServiceSpec& service) {
  const auto found = state.end_orders.find(service.name);
  if (found == state.end_orders.end()) return nullptr;
  const EndOrder& order = found->second;
  return order.until > state.now && order.observed == service.observes ? &order : nullptr;
}

/// How the load balancer on `host` shows the node, if its hang is proven, requests may wait there,
/// and no rule protects them. Else null.
const ServerView* hung_server_at(const State& state, const ServiceSpec& service,
                                 const std::string& name, const std::string& host) {
  const NodeState& node = state.nodes.at(name);
  if (node.verdict != Verdict::Down || is_gone(node) || node.owner == Owner::Person) return nullptr;
  const EndOrder* order = end_order_in_force(state, service);
  if (order != nullptr && (order->node != name || order->finished.contains(host))) return nullptr;
  const DirectorView* view = fresh_view(state, host, node);
  if (view == nullptr || !view->servers.contains(name)) return nullptr;
  const ServerView& server = view->servers.at(name);
  if (server.idle || server.pending == Pending::None) return nullptr;
  if (stale_hold(state, name) || window_hold(state, name)) return nullptr;
  return is_hung(state, service, name) && !spares_other_models(state, name) ? &server : nullptr;
}

/// A client that tries again must not come back to the node, unless waiting would not change that.
bool has_left_or_must_stay(const State& state, const ServiceSpec& service, const std::string& name,
                           const ServerView& server) {
  if (!server.sends || server.diverted || service.observes) return true;
  if (is_out(state, name)) return false;  // this load balancer is about to follow
  return std::ranges::any_of(why_not_isolate(state, name),
                             [](const Hold& hold) { return hold.until == kNever; });
}

void announce_end(Applying& ap, const std::string& name, Event event) {
  const NodeState& node = std::as_const(ap.state.nodes).at(name);
  event.service = node.service;
  event.node = name;
  event.incident = node.last_incident;
  if (event.incident) note(ap, *event.incident, event.kind, event.reason);
  ap.happened(std::move(event));
}

/// `3 requests that waited at chat-a (HAProxy on gpu1)`
std::string hung_requests_text(const ServiceSpec& service, const std::string& name,
                               const std::string& host, std::uint64_t count) {
  return std::to_string(count) + (count == 1 ? " request" : " requests") + " that waited at " +
         name + " (" + service.traffic.title + " on " + host + ")";
}

void accept_end_offer(Applying& ap, const ServiceSpec& service, const std::string& host,
                      const std::string& name, const HungRequests& offer) {
  const State& state = ap.state;
  if (!may_end_requests(state, service)) return;
  const ServerView* server = hung_server_at(state, service, name, host);
  if (server == nullptr || !has_left_or_must_stay(state, service, name, *server)) return;
  if (end_order_in_force(state, service) == nullptr) {
    std::erase_if(ap.state.end_orders,
                  [&](const auto& entry) { return entry.second.until <= state.now; });
    ap.state.end_orders[service.name] = {.node = name, .observed = service.observes};
  }
  EndOrder& order = ap.state.end_orders.at(service.name);
  order.until = state.now + kEndsRequestsEvery;
  ap.watches_changed = true;
  if (!service.observes) {
    order.tickets[host] = offer.ticket;
    return;
  }
  order.finished.insert(host);
  announce_end(
      ap, name,
      {.kind = "node.would_end_requests",
       .value = std::to_string(offer.count),
       .reason = "would have ended " + hung_requests_text(service, name, host, offer.count)});
}

void record_end_result(Applying& ap, const ServiceSpec& service, const std::string& host,
                       const std::string& name, const HungRequests& result) {
  const auto found = ap.state.end_orders.find(service.name);
  if (found == ap.state.end_orders.end() || found->second.node != name) return;
  EndOrder& order = found->second;
  const auto ticket = order.tickets.find(host);
  if (ticket == order.tickets.end() || ticket->second != result.ticket) return;
  order.tickets.erase(ticket);
  order.finished.insert(host);
  ap.watches_changed = true;
  const std::string requests = hung_requests_text(service, name, host, result.count);
  if (result.problem.empty()) {
    const bool rescues = ap.state.level >= kGateLongStarts && service.traffic.kind == kGatewayKind;
    announce_end(ap, name,
                 {.kind = "node.requests_ended",
                  .value = std::to_string(result.count),
                  .reason = rescues ? "took back " + requests + ", to repeat or continue them"
                                    : "ended " + requests + ", so that clients can try again"});
  } else {
    announce_end(ap, name,
                 {.kind = "node.end_requests_failed",
                  .reason = "failed to end " + requests + ": " + printable(result.problem)});
  }
}

}  // namespace

std::map<std::string, std::uint64_t> hung_nodes_at(const State& state, const ServiceSpec& service,
                                                   const std::string& host) {
  std::map<std::string, std::uint64_t> hung;
  if (!may_end_requests(state, service)) return hung;
  const EndOrder* order = end_order_in_force(state, service);
  const bool ordered = order != nullptr && order->tickets.contains(host);
  std::size_t tried = 0;  // each may cost a census of the service
  for (const NodeSpec& node : service.nodes) {
    const ServerView* server = hung_server_at(state, service, node.name, host);
    if (server == nullptr) continue;
    if (has_left_or_must_stay(state, service, node.name, *server)) {
      hung[node.name] = ordered ? order->tickets.at(host) : 0;
    }
    if (++tried == kRequestReportsMax) break;
  }
  return hung;
}

void take_hung_requests(Applying& ap, const ServiceSpec& service, const std::string& host,
                        const DirectorView& view) {
  for (const auto& [name, hung] : view.hung) {
    if (hung.finished) {
      record_end_result(ap, service, host, name, hung);
    } else {
      accept_end_offer(ap, service, host, name, hung);
    }
  }
}

Time end_orders_due(const State& state) {
  Time due = kNever;
  for (const auto& [service, order] : state.end_orders) {
    if (order.until > state.now) due = std::min(due, order.until);
  }
  return due;
}

}  // namespace fettle::core
