#include "group/told_watches.h"

#include <utility>

#include "base/bytes.h"
#include "core/driver/host_extract.h"
#include "core/health/agreement_hints.h"
#include "core/health/assignment.h"
#include "core/health/canary_hints.h"
#include "core/health/director_hosts.h"
#include "core/health/part_reports.h"
#include "core/health/shared_work.h"
#include "core/health/starts.h"
#include "core/repair/director_watches.h"
#include "core/state/codec.h"
#include "group/fallback.h"

namespace fettle::group {
namespace {

std::vector<std::string> hosts_with_director_watch(const core::State& state,
                                                   const core::ServiceSpec& service) {
  std::vector<std::string> hosts = core::director_hosts(state, service);
  if (!service.discover.host.empty()) hosts.push_back(service.discover.host);
  return hosts;
}

using Digests = std::map<std::string, std::uint64_t>;  // by agent

void mix(std::uint64_t& digest, std::uint64_t more) {
  constexpr std::uint64_t kPrime = 0x100000001b3ULL;
  digest = (digest ^ more) * kPrime;
}

/// Of what each linked agent is to look at; the revisions stand for all that a watch says.
Digests node_digests(const core::State& state, const ToldWatches::Agents& agents) {
  Digests digests;
  for (const auto& [agent, facts] : agents) digests[agent] = 1;
  for (const core::ServiceSpec& service : state.spec.services) {
    core::ServiceResults results(state, service);
    const std::vector<std::string> balancers = core::director_hosts(state, service);
    for (const core::NodeSpec& spec : service.nodes) {
      const core::NodeState& node = state.nodes.at(spec.name);
      const auto hints =
          core::has_canary(service) ? core::hints_for(state, spec.name) : core::CanaryHints{};
      const std::uint64_t told = stable_hash(encode(hints) + encode(results.hints(spec.name)) +
                                             encode(core::start_limits_of(state, spec)));
      for (const std::string& observer : core::lookers_of(node)) {
        const auto digest = digests.find(observer);
        if (digest == digests.end()) continue;
        mix(digest->second, stable_hash(spec.name));
        mix(digest->second, core::watch_revision_of(state, spec.name, observer));
        const core::Turn turn = core::turn_of(state, node, observer);
        mix(digest->second, turn.number);
        mix(digest->second, turn.of);
        mix(digest->second, turn.called ? 1 : 0);
        mix(digest->second, told);
        mix(digest->second, stable_hash(encode(core::parts_watch(state, spec, observer))));
        mix(digest->second,
            stable_hash(encode(core::work_elsewhere(state, balancers, spec.name, observer))));
      }
    }
    for (const std::string& host : hosts_with_director_watch(state, service)) {
      const auto digest = digests.find(host);
      if (digest == digests.end()) continue;
      mix(digest->second, stable_hash(service.name));
      mix(digest->second, state.revision);
    }
  }
  return digests;
}

Digests director_digests(const core::State& state, const ToldWatches::Agents& agents) {
  Digests digests;
  for (const core::ServiceSpec& service : state.spec.services) {
    for (const std::string& host : hosts_with_director_watch(state, service)) {
      if (!agents.contains(host) || digests.contains(host)) continue;
      digests[host] = stable_hash(encode(core::director_watches(state, host)) +
                                  encode(fallback_of(state, host)));
    }
  }
  return digests;
}

}  // namespace

void ToldWatches::forget(const std::string& agent) {
  nodes_.erase(agent);
  directors_.erase(agent);
  extracts_.erase(agent);
  extracted_ = Index{};
  changed_ = true;
}

std::set<std::string> ToldWatches::take_new_extracts(const core::State& state, const Agents& agents,
                                                     const std::string& self) {
  // The comparison walks all nodes, so a large cluster makes it only in every few calls.
  constexpr std::size_t kNodesPerCall = 256;
  constexpr std::size_t kSkippedMax = 8;
  if (skipped_++ < std::min(state.nodes.size() / kNodesPerCall, kSkippedMax)) return {};
  if (std::exchange(extracted_, state.applied) == state.applied) return {};
  skipped_ = 0;
  std::set<std::string> hosts{self};
  for (const auto& [agent, facts] : agents) hosts.insert(agent);
  Digests before = std::exchange(extracts_, core::extract_digests(state, hosts));
  std::erase_if(hosts, [&](const std::string& host) { return before[host] == extracts_.at(host); });
  return hosts;
}

std::set<std::string> ToldWatches::take_due(const core::State& state, const Agents& agents) {
  std::set<std::string> due;
  if (agents.empty()) return due;
  const auto compare = [&](Digests& told, const Digests& now) {
    for (const auto& [agent, digest] : now) {
      if (std::exchange(told[agent], digest) != digest) due.insert(agent);
    }
  };
  // Another voter may have told of a short state that this one never saw, and then died.
  if (++rounds_ % kRoundsUntilToldAgain == 0) directors_.clear();
  compare(directors_, director_digests(state, agents));
  if (std::exchange(changed_, false)) compare(nodes_, node_digests(state, agents));
  return due;
}

}  // namespace fettle::group
