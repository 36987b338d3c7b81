#include "core/detect/ends/death_witness.h"

#include <algorithm>
#include <functional>

namespace fettle::core {
namespace {

/// Where the log does not say so, a refused connection shows by how soon it failed.
bool was_at_server(const EndedRequest& request) {
  constexpr Duration kRefusalTakes = std::chrono::milliseconds(2);
  return request.origin.reached.value_or(request.ending == Ending::Cut ||
                                         request.took >= kRefusalTakes);
}

/// Its connection ended without a whole response. Traefik logs a cut stream without a status.
bool has_broken_off(const EndedRequest& request) {
  constexpr std::uint16_t kBadGateway = 502;
  const bool no_response = request.status == 0 || request.status == kBadGateway;
  return request.killed || request.ending == Ending::Cut ||
         (no_response && (request.ending == Ending::Failed || request.ending == Ending::NoWord));
}

/// A dead engine's web server may still give errors, and a forwarded port accepts and closes.
bool shows_living_server(const EndedRequest& request) {
  constexpr Duration kClosingTakes = std::chrono::milliseconds(50);
  if (request.ending == Ending::Whole) return request.speaks;
  return has_broken_off(request) && was_at_server(request) &&
         (request.ending == Ending::Cut || request.took >= kClosingTakes);
}

/// Only the gateway can tell.
bool had_no_token(const EndedRequest& request) {
  return request.is_attempt && request.speaks && request.first_token == Duration{0};
}

/// `POST /v1/completions from 10.0.0.7, 48213 bytes`
std::string origin_text(const RequestOrigin& origin) {
  std::string text = origin.target.empty() ? "an unknown path" : origin.target;
  text += " from " + (origin.client.empty() ? "an unknown client" : origin.client);
  return text + (origin.bytes ? ", " + std::to_string(*origin.bytes) + " bytes" : ", size unknown");
}

}  // namespace

std::pair<bool, Time> DeathWitness::Running::rank() const { return {had_no_token(request), began}; }

void DeathWitness::watch(const DirectorWatch& watch, Time at) {
  std::erase_if(nodes_, [&](const auto& entry) {
    const auto stays = watch.servers.find(entry.second.name);
    return stays == watch.servers.end() || stays->second != entry.first;
  });
  for (const auto& [name, server] : watch.servers) {
    Node& node = nodes_[server];
    node.name = name;
    const auto bad = watch.bad.find(name);
    const bool dead = bad != watch.bad.end() && is_death(bad->second);
    if (dead && !node.dead && !node.report_at) node.report_at = at + kLogArrivesWithin;
    node.dead = dead;
    if (bad != watch.bad.end()) node.bad_at = at;
  }
}

void DeathWitness::heard(const EndedRequest& request, Time at) {
  const auto node = nodes_.find(request.server);
  if (node == nodes_.end()) return;
  Burst& burst = node->second.burst;
  const Time began = at - request.took;
  const bool later = burst.count > 0 && request.took > Duration{0} && began > burst.first;
  const bool failed =
      (has_broken_off(request) || request.ending == Ending::Failed) && was_at_server(request);
  const bool lived_on = later && shows_living_server(request) && !node->second.report_at;
  if (lived_on || (failed && at - burst.last > kBurstGap)) burst = {};
  if (!failed) return;
  if (burst.count == 0) burst.first = at;
  burst.last = at;
  if (later && burst.count > 0) return;
  ++burst.count;
  Running one{.request = request, .began = began};
  const auto place =
      std::ranges::upper_bound(burst.newest, one.rank(), std::ranges::greater{}, &Running::rank);
  burst.newest.insert(place, std::move(one));
  if (burst.newest.size() > kListed) burst.newest.pop_back();
}

void DeathWitness::rescued(const RescuedRequest& request, Time at) {
  const auto found = nodes_.find(request.server);
  if (request.result != Rescue::Fatal || found == nodes_.end()) return;
  Node& node = found->second;
  node.fatal.push_front(origin_text(request.origin) + "\n");
  if (node.fatal.size() > kListed) node.fatal.pop_back();
  node.fatal_at = at;
  node.fatal_is_news = true;
}

std::map<std::string, DeathReport> DeathWitness::reports(Time now) {
  std::erase_if(reported_, [now](const auto& entry) { return now >= entry.second.until; });
  std::erase_if(earlier_, [now](const Earlier& one) { return now - one.at > kRememberedFor; });
  for (auto& [server, node] : nodes_) {
    const bool recent = node.burst.count > 0 && now - node.burst.last <= kVerdictWithin;
    const bool due = node.report_at && now >= *node.report_at;
    if (due && recent) report(node, now);
    if (due) node.report_at.reset();
    if (due || !recent) node.burst = {};
    if (now - node.fatal_at > kFatalWithin) node.fatal.clear();
    const bool has_incident = node.bad_at && now - *node.bad_at <= kFatalWithin;
    if (node.fatal_is_news && !node.fatal.empty() && has_incident && !node.report_at)
      report_fatal(node, now);
  }
  std::map<std::string, DeathReport> reports;
  for (const auto& [name, one] : reported_) reports.emplace(name, one.report);
  return reports;
}

void DeathWitness::report(const Node& node, Time now) {
  if (reported_.size() >= kRequestReportsMax && !reported_.contains(node.name)) return;
  const Burst& burst = node.burst;
  std::string text;
  for (const Running& one : burst.newest) text += line_of(one.request, burst.first) + "\n";
  if (burst.count > burst.newest.size()) {
    text += "and " + std::to_string(burst.count - burst.newest.size());
    text += burst.newest.front().request.is_attempt ? " more\n" : " that began earlier\n";
  }
  const Duration early =
      std::chrono::floor<std::chrono::seconds>(now - kLogArrivesWithin - burst.first);
  if (early > kBurstGap) {
    text += "The first failed " + to_string(early) + " before the node was found dead.\n";
  }
  for (const Running& one : burst.newest) {
    earlier_.push_front({.client = one.request.client,
                         .kind = one.request.kind,
                         .node = node.name,
                         .at = burst.first});
  }
  if (earlier_.size() > kRemembered) earlier_.resize(kRemembered);
  const auto id = static_cast<std::uint64_t>(burst.first.ns);
  Reported& reported = reported_[node.name];
  reported.report.id = id;
  reported.report.count = burst.count;
  reported.report.text = std::move(text);
  reported.report.attempts = burst.newest.front().request.is_attempt;
  reported.until = now + kVerdictWithin;
}

void DeathWitness::report_fatal(Node& node, Time now) {
  if (reported_.size() >= kRequestReportsMax && !reported_.contains(node.name)) return;
  node.fatal_is_news = false;
  Reported& reported = reported_[node.name];
  reported.report.fatal.clear();
  for (const std::string& line : node.fatal) reported.report.fatal += line;
  reported.until = now + kVerdictWithin;
}

/// `POST /v1/completions from 10.0.0.7, 48213 bytes, ran for 2s`
std::string DeathWitness::line_of(const EndedRequest& request, Time died) const {
  const RequestOrigin& origin = request.origin;
  std::string line = origin_text(origin);
  const Duration took = std::chrono::floor<std::chrono::milliseconds>(request.took);
  if (took > Duration{0}) line += ", ran for " + to_string(took);
  if (had_no_token(request)) line += ", had no token";
  const auto same = std::ranges::find_if(earlier_, [&](const Earlier& one) {
    return one.client == request.client && one.kind == request.kind && one.at <= died;
  });
  if (same == earlier_.end() || origin.client.empty() || origin.target.empty()) return line;
  const Duration ago = std::chrono::ceil<std::chrono::seconds>(died - same->at);
  return line + "; same client and path as when " + same->node + " died " + to_string(ago) +
         " earlier";
}

}  // namespace fettle::core
