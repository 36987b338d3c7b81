#include "daemon/work/leaderless/own_view.h"

#include <algorithm>

#include "base/text.h"
#include "core/repair/director_watches.h"
#include "core/repair/next/next_act.h"
#include "core/repair/next/restart_policy.h"
#include "core/repair/next/without_leader.h"

namespace fettle::daemon {

OwnView::OwnView(const std::vector<core::DirectorWatch>& watches,
                 const std::set<std::string>& spare, const core::State* own, const Sights& sights) {
  for (const core::DirectorWatch& watch : watches) {
    const auto sight = sights.find(watch.service);
    if (sight != sights.end()) add_service(watch, spare, own, sight->second);
  }
  if (own == nullptr) return;
  judged_ = core::director_watches(*own, own->on_its_own.value().host);
  add_repairs(*own);
}

/// A fault gets a new key, and so a new alert, once an operator is needed.
void OwnView::add_repairs(const core::State& own) {
  repairs_ = core::own_repairs_in_words(own);
  for (const auto& [name, node] : own.nodes) {
    if (core::spec_of(own, name)->host != own.on_its_own.value().host || !core::is_unfit(node) ||
        node.admin == core::Admin::Maintenance)
      continue;
    const core::NextAct next = core::next_act(own, name);
    if (next.at != core::kNever) returning_.insert(name);
    if (next.text.empty()) continue;
    std::string key = "node/" + name;
    if (faults_.erase(key) == 0 && node.verdict != core::Verdict::Down) continue;
    if (next.what == core::NextAct::What::Operator) {
      key += "/left";
    } else if (node.incident && core::keeps_trying(own, own.incidents.at(*node.incident))) {
      key += "/in_vain";
    }
    faults_[key] = name + " does not serve: " + std::string(core::in_plain_words(node.cause)) +
                   ". " + next.in_full();
  }
}

void OwnView::add_service(const core::DirectorWatch& watch, const std::set<std::string>& spare,
                          const core::State* own, const GatewaySight& sight) {
  static const core::NodeState kUnprobed;
  std::size_t serving = 0;
  std::vector<std::string> unprobed;
  std::vector<std::string> kept_out;
  for (const auto& [name, told] : watch.gateway.nodes) {
    const bool stalled = sight.stalled.contains(name);
    const core::NodeState& node =
        own != nullptr && own->nodes.contains(name) ? own->nodes.at(name) : kUnprobed;
    const bool down = node.verdict == core::Verdict::Down || (stalled && core::is_stalled(node));
    if (down) avoided_.insert(name);
    // The order that gave a node its traffic back may not have reached this host.
    const bool may_serve = !told.out || spare.contains(name);
    if (may_serve && node.verdict == core::Verdict::Healthy) spare_.insert(name);
    if (!may_serve) {
      kept_out.push_back(name);
    } else if (down || stalled) {
      const auto why = core::in_plain_words(down ? node.cause : core::Outcome::NoProgress);
      faults_["node/" + name] = name + " does not serve: " + std::string(why) + ".";
    } else if (node.verdict == core::Verdict::Unknown) {
      unprobed.push_back(name);
    } else if (!told.out || spare_.contains(name)) {
      ++serving;
    }
  }
  if (!sight.outage.empty()) {
    faults_["outage/" + watch.service] = watch.service + " is DOWN: " + sight.outage + ".";
  }
  if (!sight.responds) {
    faults_["gateway"] = "The gateway does not respond.";
    return;
  }
  std::string text = "Its gateway goes on with " + std::to_string(serving) + " of " +
                     std::to_string(watch.gateway.nodes.size()) + " nodes of " + watch.service;
  if (!unprobed.empty()) text += "; not known: " + few(unprobed);
  if (!kept_out.empty()) text += "; kept out of traffic: " + few(kept_out);
  capacity_.push_back(text + ".");
}

void OwnView::revise(core::DirectorWatch& watch) const {
  const auto found = std::ranges::find(judged_, watch.service, &core::DirectorWatch::service);
  const core::DirectorWatch judged = found == judged_.end() ? core::DirectorWatch{} : *found;
  watch.late = judged.late;
  watch.unfit = judged.unfit;
  watch.hung.clear();
  std::erase_if(watch.bad, [&](const auto& one) { return judged.servers.contains(one.first); });
  watch.bad.insert(judged.bad.begin(), judged.bad.end());
  for (const auto& [name, count] : judged.restarts) watch.restarts[name] = count;
  watch.closely = judged.closely || !watch.bad.empty();
  watch.gateway.recovering = false;
  for (auto& [name, told] : watch.gateway.nodes) {
    bool down = watch.bad.contains(name);
    if (const auto node = judged.gateway.nodes.find(name); node != judged.gateway.nodes.end()) {
      down = down && avoided_.contains(name);
      told.healthy = node->second.healthy;
      told.hangs = node->second.hangs;
      told.may_return = down && core::is_death(watch.bad.at(name));
    }
    const bool serves = (!told.out || spare_.contains(name)) && !down;
    watch.gateway.recovering = watch.gateway.recovering || serves || returning_.contains(name);
  }
}

}  // namespace fettle::daemon
