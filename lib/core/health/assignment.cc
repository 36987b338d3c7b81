#include "core/health/assignment.h"

#include <algorithm>
#include <utility>

#include "core/health/agreement_hints.h"
#include "core/health/canaries.h"
#include "core/health/canary_hints.h"
#include "core/health/diagnoses.h"
#include "core/health/director_hosts.h"
#include "core/health/hangs.h"
#include "core/health/host_reports.h"
#include "core/health/liveness.h"
#include "core/health/part_reports.h"
#include "core/health/shared_work.h"
#include "core/health/standing.h"
#include "core/health/starts.h"
#include "core/health/verdicts.h"
#include "core/health/votes.h"
#include "core/model/host_probes.h"
#include "core/model/playbook_traits.h"
#include "core/state/ring.h"

namespace fettle::core {
namespace {

std::size_t observer_count(const State& state, const ServiceSpec& service) {
  const std::size_t wanted = service.observers == 0 ? 3 : service.observers;
  return std::min(wanted, live_count(state));
}

std::vector<std::string> live_ones(const State& state, std::vector<std::string> members) {
  std::erase_if(members, [&](const std::string& member) { return !is_live(state, member); });
  return members;
}

bool asks_from(const ServiceSpec& service, From from) {
  return std::ranges::find(service.probes, from, &ProbeSpec::from) != service.probes.end();
}

/// Who looks from where.
struct Lookers {
  std::vector<std::string> observers;
  std::map<From, std::vector<std::string>> on_site;

  /// By member: all places that it looks from.
  std::map<std::string, std::set<From>> places() const {
    std::map<std::string, std::set<From>> all;
    for (const std::string& observer : observers) all[observer].insert(From::Each);
    for (const auto& [from, members] : on_site) {
      for (const std::string& member : members) all[member].insert(from);
    }
    return all;
  }
};

/// Those who stay where they were keep their opinions. One who joins, or looks from elsewhere too,
/// counts from its own rise or fall on, and the verdict stands until then. False: nobody has looked
/// yet.
bool replace_lookers(Applying& ap, const ServiceSpec& service, const std::string& name,
                     Lookers now) {
  NodeState& node = ap.state.nodes.at(name);
  const auto before = Lookers{node.observers, node.on_site}.places();
  const auto after = now.places();
  node.observers = std::move(now.observers);
  node.on_site = std::move(now.on_site);
  if (node.watch_revision == 0) {
    node.watch_revision = ap.index.value;
    node.opinions.clear();
    ap.state.joined.erase(name);
    take_turns(ap, service, name);
    return false;
  }
  auto& joined = ap.state.joined[name];
  for (const auto& [member, places] : before) {
    if (after.contains(member)) continue;
    node.opinions.erase(member);
    joined.erase(member);
  }
  for (const auto& [member, places] : after) {
    const auto old = before.find(member);
    if (old != before.end() && old->second == places) continue;
    joined[member] = ap.index.value;
    node.opinions.erase(member);
  }
  if (joined.empty()) ap.state.joined.erase(name);
  ap.touched.insert(node.service);
  return true;
}

/// Its verdict may change because a load balancer has left the spec, or its host the group.
bool depends_on_views(const Applying& ap, const std::string& name, const NodeState& node) {
  if (ap.state.level < kGateNoDeadEnd) return false;
  return is_stalled(node) ||
         conviction_of(ap.state, *ap.service(node.service), name) != node.convicted;
}

}  // namespace

void assign(Applying& ap) {
  std::vector<RingMember> members;
  for (const auto& [name, facts] : ap.state.members) {
    if (is_live(ap.state, name)) members.push_back({name, facts.zone});
  }
  const Ring& ring = ap.ring.of(std::move(members));
  std::set<std::string> changed;
  for (const ServiceSpec& service : ap.state.spec.services) {
    const auto hosts = director_hosts(ap.state, service);
    const auto directors = live_ones(ap.state, hosts);
    const bool at_director_known =
        asks_from(service, From::Director) && std::ranges::any_of(hosts, [&](const auto& host) {
          return ap.state.members.contains(host);
        });
    const std::string at_director = directors.empty() ? "" : directors.front();
    const std::size_t count = observer_count(ap.state, service);
    for (const NodeSpec& spec : service.nodes) {
      // Only the node's own host can read its counters beside its processes.
      const bool observes = ap.state.level >= kGateOwnObserver && ap.bounds.own_host_observes;
      const std::string own_host = observes ? spec.host : "";
      Lookers now{ring.observers(spec.name, count, at_director, own_host), {}};
      // No other host reaches a container's own address.
      if (spec.follows_container) now.observers = live_ones(ap.state, {spec.host});
      if (at_director_known) now.on_site[From::Director] = directors;
      if (auto own = probing_hosts(ap.state, service, spec); !own.empty()) {
        now.on_site[From::Host] = live_ones(ap.state, std::move(own));
      }
      const NodeState& node = ap.state.nodes.at(spec.name);
      const bool same = now.observers == node.observers && now.on_site == node.on_site;
      if (same && node.watch_revision != 0) continue;
      if (replace_lookers(ap, service, spec.name, std::move(now))) changed.insert(spec.name);
    }
  }
  // Only now is it known who counts: to weigh one node may mean to weigh its peers.
  recount_canaries(ap.state);
  for (const auto& [name, node] : ap.state.nodes) {
    if (changed.contains(name) || node.canary.how > CanaryStand::How::Called ||
        depends_on_views(ap, name, node)) {
      update_verdict(ap, name);
    }
  }
  ap.watches_changed = true;
}

void reassign(Applying& ap) {
  assign(ap);
  for (const ServiceSpec& service : ap.state.spec.services) ap.touched.insert(service.name);
}

const std::vector<std::string>& lookers_from(const NodeState& node, From from) {
  static const std::vector<std::string> kNobody;
  if (!is_on_site(from)) return node.observers;
  const auto found = node.on_site.find(from);
  return found == node.on_site.end() ? kNobody : found->second;
}

bool is_nobodys(const NodeState& node, From from) {
  return is_on_site(from) && !node.on_site.contains(from);
}

std::vector<std::string> lookers_of(const NodeState& node) {
  std::vector<std::string> all = node.observers;
  for (const auto& [from, members] : node.on_site) {
    for (const std::string& member : members) {
      if (std::ranges::find(all, member) == all.end()) all.push_back(member);
    }
  }
  return all;
}

bool looks_at(const NodeState& node, const std::string& member) {
  const auto is_one = [&member](const std::vector<std::string>& members) {
    return std::ranges::find(members, member) != members.end();
  };
  return is_one(node.observers) ||
         std::ranges::any_of(node.on_site, [&](const auto& place) { return is_one(place.second); });
}

namespace {

/// What the observer says of all that it is asked in its turn.
bool finds_it_well(const ServiceSpec& service, const NodeState& node, const std::string& observer) {
  const auto held = node.opinions.find(observer);
  if (held == node.opinions.end()) return false;
  return std::ranges::all_of(service.probes, [&](const ProbeSpec& probe) {
    if (probe.from != From::Turn || probe.affects == Affects::None) return true;
    const ClassOpinion* said = find_answer(held->second, probe.question());
    if (said == nullptr || is_bad(said->grade)) return false;
    const bool well = said->grade == Verdict::Healthy || said->outcome == Outcome::Nothing;
    return (well || said->blind) && !said->calls;
  });
}

bool says_of_others(const ClassOpinion& said) {
  if (said.question == kHardware && said.grade == Verdict::Degraded) return false;  // it may last
  return said.question.from != From::Turn && (is_bad(said.grade) || said.calls);
}

bool is_suspected(const NodeState& node) {
  return std::ranges::any_of(node.opinions, [](const auto& held) {
    return std::ranges::any_of(held.second.classes, says_of_others);
  });
}

}  // namespace

void take_turns(Applying& ap, const ServiceSpec& service, const std::string& name) {
  if (!asks_from(service, From::Turn)) return;
  NodeState& node = ap.state.nodes.at(name);
  const bool suspected = is_suspected(node);
  const bool in_turn =
      !suspected && std::ranges::all_of(node.observers, [&](const std::string& observer) {
        return finds_it_well(service, node, observer);
      });
  if (std::exchange(node.in_turn, in_turn) != in_turn) ap.watches_changed = true;
}

Turn turn_of(const State& state, const NodeState& node, const std::string& member) {
  const bool called = !node.in_turn || any_canary_fails(state, node.service);
  const auto place = std::ranges::find(node.observers, member);
  if (!node.in_turn || place == node.observers.end()) return {.called = called};
  return {static_cast<std::uint32_t>(place - node.observers.begin()),
          static_cast<std::uint32_t>(node.observers.size()), called};
}

const std::string& trigger_reader(const State& state, const NodeSpec& spec) {
  const NodeState& node = state.nodes.at(spec.name);
  return spec.host.empty() && !node.observers.empty() ? node.observers.front() : spec.host;
}

/// Each member that probes the node evaluates its schedules.
static TriggerWatches triggers_at(const State& state, const NodeSpec& spec,
                                  const std::string& member) {
  const NodeState& node = state.nodes.at(spec.name);
  const bool reads = member == trigger_reader(state, spec);
  TriggerWatches watches;
  for (const PlaybookSpec& playbook : state.spec.playbooks) {
    const Trigger kind = playbook.trigger.verdict;
    if (!is_event(kind) || kind == Trigger::Started || !is_for_service(playbook, node.service))
      continue;
    if (reads || kind == Trigger::Schedule)
      watches[playbook.name] = {playbook.trigger, std::ranges::any_of(playbook.steps, stops_node)};
  }
  return watches;
}

std::map<std::string, std::vector<Watch>> watches_of(const State& state,
                                                     const std::set<std::string>& members) {
  std::map<std::string, std::vector<Watch>> all;
  const bool host_reports = state.level >= kGateHostReports;
  for (const ServiceSpec& service : state.spec.services) {
    const std::vector<ProbeSpec> probes = host_reports ? with_host_probes(service) : service.probes;
    ServiceResults results(state, service);
    const std::vector<std::string> balancers = director_hosts(state, service);
    const WallTime outage_at = outage_began(state, service.name);
    for (const NodeSpec& spec : service.nodes) {
      const NodeState& node = state.nodes.at(spec.name);
      const std::optional<StartLimits> start_limits = start_limits_of(state, spec);
      for (const std::string& member : lookers_of(node)) {
        if (!members.contains(member)) continue;
        Watch watch{.service = service.name,
                    .node = spec.name,
                    .address = spec.address,
                    .model = service.model,
                    .access = service.access,
                    .revision = watch_revision_of(state, spec.name, member),
                    .confirm_gap = service.confirm_gap};
        for (const ProbeSpec& probe : probes) {
          if (probe.from == From::Host && probe.affects == Affects::None && host_reports &&
              probe.kind != "exec")
            continue;
          const auto& lookers = lookers_from(node, probe.from);
          if (std::ranges::find(lookers, member) != lookers.end()) watch.probes.push_back(probe);
        }
        if (host_reports && std::ranges::count(lookers_from(node, From::Host), member) > 0) {
          watch.parts = head_first(spec);
          watch.other_parts = parts_watch(state, spec, member);
        }
        watch.errors = service.errors;
        watch.hangs = {hang_after_of(service), has_canary(service), service.judges_work,
                       service.hang_after > Duration{0}, start_limits};
        watch.elsewhere = work_elsewhere(state, balancers, spec.name, member);
        watch.triggers = triggers_at(state, spec, member);
        watch.follows_container = spec.follows_container;
        watch.version = version_of(state, service, spec);
        watch.turn = turn_of(state, node, member);
        if (has_canary(service)) watch.hints = hints_for(state, spec.name);
        if (needs_start_reports(node)) watch.hints.must_prove = true;
        watch.has_fault = needs_diagnosis(state, node);
        watch.outage_at = outage_at;
        watch.hints.in_outage = outage_at.ms != 0;
        if (std::ranges::count(node.observers, member) > 0) {
          watch.agreement = results.hints(spec.name);
        }
        all[member].push_back(std::move(watch));
      }
    }
  }
  return all;
}

}  // namespace fettle::core
