// Applying: what one apply() of the engine carries from step to step: the state it changes, the
// effects it collects, the entry's index. Internal to the engine's files; nobody keeps one.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/state/bounds.h"
#include "core/state/effect.h"
#include "core/state/ring.h"
#include "core/state/state.h"

namespace fettle::core {

class Census;

/// What an entry tells something new of: nodes that are calm may have to move all the same
/// (core/health/calm.h).
struct News {
  std::set<std::string> services;  // of all of its nodes
  std::set<std::string> nodes;

  bool empty() const { return services.empty() && nodes.empty(); }
};

struct Applying {
  State& state;
  Index index;
  std::vector<Effect>& effects;
  RingCache& ring;
  Bounds bounds{};
  std::set<std::string> touched;  // services whose nodes are weighed anew at the end
  News news;
  bool goes_on = false;  // it changes nothing, and is there for nodes that wait for their turn
  struct Counted {
    std::size_t events = 0;  // that it has taken in
    std::shared_ptr<Census> census;
  };
  std::map<std::string, Counted> counted;  // by service
  std::vector<std::string> changed;        // the node that each event is about; empty: none
  bool watches_changed = false;            // told once, at the end

  /// Appends an event of this entry; `fill` names what it is about.
  void happened(Event event) {
    event.index = index;
    event.n = static_cast<std::uint32_t>(changed.size());
    event.at = state.wall;
    changed.push_back(event.node);
    if (!event.node.empty()) {
      news.nodes.insert(event.node);
    } else if (!event.service.empty()) {
      news.services.insert(event.service);
    }
    effects.emplace_back(effect::Happened{std::move(event)});
  }
  /// Of a service that the spec names, as it is now: what it counts of a node changes with an event
  /// about that node.
  const Census& census_of(const ServiceSpec& service);
  auto census() {
    return [this](const ServiceSpec& of) -> const Census& { return census_of(of); };
  }
  /// What a census counts of the node has changed, and no event says so.
  void count_again(const std::string& node);
  const ServiceSpec* service(const std::string& name) const;
  const NodeSpec* node_spec(const std::string& name) const;
};

/// Every service is weighed anew, and what Fettle has to say of itself.
void touch_all(Applying& ap);
/// The same, with its calm nodes: the spec, or who is there, has changed.
void renew_all(Applying& ap);

/// Adds a line to the incident's timeline, which keeps the newest kTimelineMax.
void note(Applying& ap, IncidentId id, std::string what, std::string reason);

}  // namespace fettle::core
