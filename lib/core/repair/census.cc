#include "core/repair/census.h"

#include <algorithm>

#include "base/check.h"
#include "base/text.h"
#include "core/health/at_directors.h"
#include "core/health/liveness.h"
#include "core/health/serving.h"
#include "core/repair/limits.h"
#include "core/state/applying.h"
#include "core/state/run_facts.h"

namespace fettle::core {
namespace {

constexpr std::size_t kNamed = 4;  // as many as a text shows

/// In service, but a director in reach that missed the restore still has it out: until that is made
/// good, another one isolated there would be one too many. A look from before the node's last
/// act does not show that it is in.
bool held_out_at_a_director(const State& state, const std::string& name, const NodeState& node) {
  return std::ranges::any_of(node.pending_hosts, [&](const std::string& host) {
    const DirectorView* view = readable_view(state, host, node.service);
    if (view == nullptr || !is_live(state, host)) return false;
    const auto server = view->servers.find(name);
    if (server == view->servers.end()) return false;
    return server->second.admin != ServerAdmin::Ready || fresh_view(state, host, node) == nullptr;
  });
}

}  // namespace

bool is_out(const NodeBrief& node, bool leaves) {
  return node.admin != Admin::InService || node.isolation_in_doubt || leaves;
}

Census::Sum& Census::Sum::operator+=(const Counted& one) {
  out += one.out;
  in_service += one.in_service;
  healthy += one.healthy;
  able += one.able;
  return *this;
}

Census::Sum& Census::Sum::operator-=(const Counted& one) {
  out -= one.out;
  in_service -= one.in_service;
  healthy -= one.healthy;
  able -= one.able;
  return *this;
}

Census::Census(const State& state, const ServiceSpec& service,
               const std::set<std::string>& together)
    : state_(state),
      service_(service),
      staying_(staying_of(service)),
      leaving_(service.nodes.size()),
      counted_(service.nodes.size()) {
  Taken taken = taken_by_runs(state);
  by_itself_ = taken.only_their_own;
  taken.nodes.insert(taken.nodes.end(), together.begin(), together.end());
  for (const std::string_view view : taken.nodes) {
    const std::string name(view);
    if (!state.nodes.contains(name)) continue;
    const NodeRow& node = state.nodes.row(name);
    if (node.service == service.name) leaving_[node.place] = true;
  }
  std::set<std::string> replaced;  // by a standby that serves: they are missed by nobody
  for (const NodeRow& node : state.nodes.rows()) {
    if (node.service != service.name) continue;
    const bool serves = node.admin == Admin::InService && node.verdict == Verdict::Healthy;
    if (serves && node.stands_in) {
      replaced.insert(node.value().stands_for);
    }
    counted_[node.place] = count(node);
  }
  for (const std::string& name : replaced) {
    const auto node = state.nodes.find(name);
    if (node != state.nodes.end() && node->second.service == service.name) {
      counted_[node->second.place] = {};
    }
  }
  by_itself_ = by_itself_ && replaced.empty();
  for (const Counted& one : counted_) all_ += one;
}

bool Census::update(const std::string& name) {
  if (!by_itself_ || !state_.nodes.contains(name)) return false;
  const NodeRow& node = state_.nodes.row(name);
  bool leaves = false;
  for (const Run& run : runs_at(state_, name)) {
    if (!takes_capacity(run)) continue;
    const std::set<std::string> touched = touched_by(state_, run);
    // The events of a run name its own node only.
    if (touched.size() > 1 || !touched.contains(run.node)) return false;
    leaves = leaves || touched.contains(name);
  }
  if (node.service != service_.name) return true;
  if (node.stands_in) return false;
  leaving_[node.place] = leaves;
  all_ -= counted_[node.place];
  all_ += counted_[node.place] = count(node);
  return true;
}

Census::Counted Census::count(const NodeRow& node) const {
  if (!is_active(node, staying_)) return {};
  const bool held = node.pending && held_out_at_a_director(state_, node.key, node.value());
  if (held || is_out(node, leaving_[node.place])) {
    return {.out = !node.timed || !is_planned_stop(node.value())};
  }
  return {.in_service = true,
          .healthy = node.verdict == Verdict::Healthy,
          .able = node.verdict != Verdict::Down && !node.stalled};
}

Census::Others Census::without(const std::string& name) const {
  const std::uint32_t place = state_.nodes.at(name).place;
  Sum others = all_;
  others -= counted_[place];
  std::vector<std::string> named;
  for (std::uint32_t i = 0; i < counted_.size() && named.size() < kNamed; ++i) {
    if (counted_[i].out && i != place) named.push_back(service_.nodes[i].name);
  }
  return {.out = others.out,
          .who = few(named, others.out),
          .in_service = others.in_service,
          .healthy = others.healthy,
          .able = others.able};
}

const Census& Applying::census_of(const ServiceSpec& service) {
  Counted& kept = counted[service.name];
  bool as_now = kept.census != nullptr;
  for (; as_now && kept.events < changed.size(); ++kept.events) {
    as_now = kept.census->update(changed[kept.events]);
  }
  if (!as_now) kept = {changed.size(), std::make_shared<Census>(state, service)};
  FETTLE_ASSERT_MSG(!bounds.proves || *kept.census == Census(state, service),
                    "what is counted step by step is what a whole count gives");
  return *kept.census;
}

void Applying::count_again(const std::string& node) {
  const auto kept = counted.find(state.nodes.row(node).service);
  if (kept != counted.end() && !kept->second.census->update(node)) counted.erase(kept);
}

}  // namespace fettle::core
