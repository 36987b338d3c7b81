#include "core/health/serving.h"

#include <algorithm>

#include "core/health/liveness.h"
#include "core/health/verdicts.h"

namespace fettle::core {
namespace {

/// What the living directors of a service last showed. Asked for its nodes in the order of their
/// names it finds each without a search.
class Looks {
 public:
  Looks(const State& state, const std::string& service) {
    for (const auto& [host, views] : state.directors) {
      const auto view = views.find(service);
      const bool sees = view != views.end() && view->second.problem.empty();
      if (sees && is_live(state, host)) at_.emplace_back(&view->second, view->second.servers.end());
    }
  }

  /// One of them would send the node a request; without a look from after the node's last act, the
  /// log says so.
  bool send_to(const NodeRow& node) {
    const std::string& name = node.key;
    bool looked = false;
    bool sends = false;
    for (auto& [view, place] : at_) {
      const auto& servers = view->servers;
      if (place == servers.end() || place->first > name) place = servers.lower_bound(name);
      while (place != servers.end() && place->first < name) ++place;
      const bool shown = place != servers.end() && place->first == name;
      if (!shown || view->seen < node.traffic_index) continue;
      const ServerView& server = place->second;
      const bool in = server.admin == ServerAdmin::Ready || server.admin == ServerAdmin::Mixed;
      looked = true;
      sends = sends || (in && server.sends);
    }
    return sends || (!looked && node.admin == Admin::InService);
  }

 private:
  using Place = std::map<std::string, ServerView>::const_iterator;
  std::vector<std::pair<const DirectorView*, Place>> at_;
};

}  // namespace

bool gets_traffic(const State& state, const std::string& name) {
  const NodeRow& node = state.nodes.row(name);
  return Looks(state, node.service).send_to(node);
}

bool serves(const State& state, const std::string& name) {
  return state.nodes.row(name).verdict != Verdict::Down && gets_traffic(state, name);
}

bool somebody_serves(const State& state, const std::string& service) {
  const ServiceSpec* spec = find_service(state.spec, service);
  if (spec == nullptr) return false;
  Looks looks(state, service);
  const std::size_t staying = staying_of(*spec);
  return std::ranges::any_of(state.nodes.rows(), [&](const NodeRow& node) {
    return node.verdict != Verdict::Down && node.service == service && node.place < staying &&
           looks.send_to(node);
  });
}

Serving serving_of(const State& state, const std::string& service) {
  Serving found;
  const ServiceSpec* spec = find_service(state.spec, service);
  if (spec == nullptr) return found;
  Looks looks(state, service);
  const std::size_t staying = staying_of(*spec);
  for (const NodeRow& node : state.nodes.rows()) {
    if (node.service != service || node.place >= staying) continue;
    const bool traffic = looks.send_to(node);
    const bool down = node.verdict == Verdict::Down;
    if (traffic && !down) ++found.serving;
    if (!is_active(node, staying)) continue;
    ++found.active;
    if (node.timed && is_starting(state, node.value())) continue;
    if (down || !traffic) ++found.gone;
    const bool meant = node.timed && (kept_out_by_person(node.value()) ||
                                      is_planned_stop(node.value()) || node.value().intended_stop);
    if (down && !meant) ++found.down;
  }
  return found;
}

std::string share_in_words(const Serving& serving, const std::string& does,
                           const std::string& does_not) {
  if (serving.active == 1) return "its only node " + (serving.serving == 0 ? does_not : does);
  const std::string number = serving.serving == 0 ? "none" : std::to_string(serving.serving);
  return number + " of " + std::to_string(serving.active) + " nodes " + does;
}

std::string responding_in_words(const Serving& serving, bool again) {
  const char* recovered = serving.serving > 1 ? "respond again" : "responds again";
  return share_in_words(serving, again ? recovered : "responds", "does not respond");
}

}  // namespace fettle::core
