#include "daemon/work/leaderless/own_view.h"

#include "base/text.h"

namespace fettle::daemon {

OwnView::OwnView(const std::vector<core::DirectorWatch>& watches,
                 const std::set<std::string>& spare, const std::vector<core::Opinion>& opinions,
                 const Sights& sights) {
  std::map<std::string, const core::Opinion*> by_node;
  for (const core::Opinion& opinion : opinions) by_node[opinion.node] = &opinion;
  for (const core::DirectorWatch& watch : watches) {
    const auto sight = sights.find(watch.service);
    if (sight != sights.end()) add_service(watch, spare, by_node, sight->second);
  }
}

/// `may_be_working`: a probe may only wait there, behind one long response.
OwnView::Node OwnView::node_by(const core::Opinion& opinion, bool may_be_working) {
  Node node;
  for (const core::ClassOpinion& said : opinion.classes) {
    // A lost host's nodes all time out at once, which looks like a load that they share.
    const bool connects = said.question.fault_class != core::FaultClass::Reachability;
    const bool waits = connects && core::is_slowness(said.outcome) &&
                       (may_be_working || said.findings.queued || said.findings.preparing);
    const core::Verdict grade =
        said.grade == core::Verdict::Down && waits ? core::Verdict::Degraded : said.grade;
    if (grade > node.verdict) node = {grade, said.outcome};
  }
  return node;
}

void OwnView::add_service(const core::DirectorWatch& watch, const std::set<std::string>& spare,
                          const std::map<std::string, const core::Opinion*>& opinions,
                          const GatewaySight& sight) {
  std::size_t serving = 0;
  std::vector<std::string> unprobed;
  std::vector<std::string> kept_out;
  for (const auto& [name, told] : watch.gateway.nodes) {
    const bool stalled = sight.stalled.contains(name);
    const auto opinion = opinions.find(name);
    Node node;
    if (opinion != opinions.end()) {
      node = nodes_[name] = node_by(*opinion->second, sight.busy.contains(name) && !stalled);
    }
    const bool down = node.verdict == core::Verdict::Down;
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
  if (watch.kind != core::kGatewayKind) return;
  watch.late.clear();
  watch.unfit.clear();
  watch.hung.clear();
  watch.gateway.recovering = false;  // no repair will come
  for (auto& [name, told] : watch.gateway.nodes) {
    if (const auto node = nodes_.find(name); node != nodes_.end()) {
      const auto& [verdict, cause] = node->second;
      watch.bad.erase(name);
      if (verdict == core::Verdict::Down) watch.bad.emplace(name, cause);
      told.healthy = verdict == core::Verdict::Healthy;
      told.hangs = false;
      told.may_return = verdict == core::Verdict::Down && core::is_death(cause);
    }
    const bool serves = (!told.out || spare_.contains(name)) && !watch.bad.contains(name);
    watch.gateway.recovering = watch.gateway.recovering || serves;
  }
  watch.closely = !watch.bad.empty();
}

}  // namespace fettle::daemon
