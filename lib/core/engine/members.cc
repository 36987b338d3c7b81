#include "core/engine/members.h"

#include <algorithm>

#include "core/cluster/lease.h"
#include "core/cluster/member_keys.h"
#include "core/cluster/state_hashes.h"
#include "core/cluster/tokens.h"
#include "core/engine/apply_spec.h"
#include "core/engine/recovery.h"
#include "core/health/assignment.h"
#include "core/health/dropped_jobs.h"
#include "core/health/gateway_traffic.h"
#include "core/health/liveness.h"
#include "core/health/troubles.h"
#include "core/paging/gateway_crashes.h"
#include "core/paging/outbox.h"
#include "core/paging/page_text.h"
#include "core/repair/at_hand.h"
#include "core/repair/drift.h"
#include "core/repair/next/without_leader.h"
#include "core/repair/spec_files.h"
#include "core/state/skipped.h"

namespace fettle::core {
namespace {

/// What of it is new, by name.
struct LivenessNews {
  std::vector<std::string> lost;
  std::vector<std::string> back;
  bool empty() const { return lost.empty() && back.empty(); }
};

/// Marks who is lost and who is back, and nothing else: the caller has observers assigned anew
/// (reassign()), then tells (tell_liveness()). The last live member is never marked as lost.
LivenessNews take_liveness(State& state, const std::vector<command::MemberLost>& lost,
                           const std::vector<std::string>& back) {
  LivenessNews news;
  for (const std::string& name : back) {
    if (state.lost.erase(name) > 0) news.back.push_back(name);
  }
  for (const command::MemberLost& one : lost) {
    if (!is_live(state, one.name) || live_count(state) <= 1) continue;
    state.lost.emplace(one.name, LostMember{state.now, state.wall, one.reason});
    news.lost.push_back(one.name);
  }
  return news;
}

void tell_liveness(Applying& ap, const LivenessNews& news) {
  if (!news.empty()) renew_all(ap);
  for (const std::string& name : news.lost) {
    const std::string reason = lost_host_text(ap.state, name);
    ap.happened({.kind = "member.lost", .value = name, .reason = reason});
    open_trouble(ap, about_member(name), reason);
  }
  for (const std::string& name : news.back) {
    const std::string reason = "member " + name + " is back";
    ap.happened({.kind = "member.back", .value = name, .reason = reason});
    const auto lost = ap.state.troubles.find(about_member(name));
    if (lost != ap.state.troubles.end()) {
      directors_back(ap, name, ap.state.incidents.at(lost->second).opened);
    }
    close_trouble(ap, about_member(name), reason);
  }
}

std::size_t agent_count(const State& state) {
  return static_cast<std::size_t>(std::ranges::count_if(
      state.members, [](const auto& member) { return member.second.role == MemberRole::Agent; }));
}

bool may_take(const State& state, const MemberFacts& facts) {
  const auto known = state.members.find(facts.name);
  if (known == state.members.end()) {
    return facts.role == MemberRole::Agent && agent_count(state) < kAgentsMax;
  }
  const std::string& before = known->second.incarnation;
  return known->second.role == facts.role && (before.empty() || before == facts.incarnation);
}

/// Each restart that the host reports for the first time becomes a resolved incident and a notice.
void record_own_restarts(Applying& ap, const MemberFacts& facts) {
  if (ap.state.level < kGateOwnRepair) return;
  const auto known = ap.state.members.find(facts.name);
  for (const auto& [restart, text] : facts.report.own_restarts) {
    if (known != ap.state.members.end() && known->second.report.own_restarts.contains(restart))
      continue;
    const IncidentId id = open_service_incident(ap, kOwnService, "restarted", text, Severity::Info);
    close_service_incident(ap, id, facts.name + " has a leader again");
    queue_alert(ap,
                {.key = ap.state.cluster + "/" + std::to_string(id.value) + "-restarted/firing/1",
                 .receiver = ap.state.spec.route.receiver,
                 .severity = Severity::Info,
                 .incidents = {id},
                 .text = notice_text(text)});
  }
}

/// True: something changed.
bool keep_facts(State& state, const MemberFacts& facts) {
  MemberFacts& kept = state.members[facts.name];
  if (kept == facts) return false;
  if (kept.key != facts.key) {
    std::erase_if(state.former_keys, [&](const KnownKey& one) { return one.key == facts.key; });
    remember_key(state, facts.name, kept.key);
  }
  kept = facts;
  return true;
}

/// Nothing stays of hosts that are none any more, and the others watch.
void members_changed(Applying& ap) {
  renew_all(ap);
  forget_what_left(ap);
  update_file_troubles(ap);
  tell_lacks(ap);
  reassign(ap);
}

void remove_member(Applying& ap, const std::string& name) {
  tell_liveness(ap, take_liveness(ap.state, {}, {name}));  // closes the incident of its loss
  forget_hashes(ap, name);
  remember_key(ap.state, name, ap.state.members.at(name).key);
  end_invitations(ap, name);
  ap.state.members.erase(name);
  ap.state.directors.erase(name);
  ap.happened({.kind = "member.removed",
               .value = name,
               .reason = "member " + name + " was removed from the cluster"});
}

void add_member(Applying& ap, const std::string& name) {
  MemberFacts facts;
  facts.name = name;
  ap.state.members.emplace(name, std::move(facts));
  ap.happened({.kind = "member.added",
               .value = name,
               .reason = "member " + name + " was added to the cluster"});
}

/// The host keeps its nodes and its load balancer. Its log is new, and so is its incarnation.
void promote_agent(Applying& ap, MemberFacts& facts) {
  facts.role = MemberRole::Voter;
  facts.incarnation.clear();
  facts.version.clear();
  ap.happened({.kind = "member.changed",
               .value = facts.name,
               .reason = "the agent " + facts.name + " becomes a voter"});
}

}  // namespace

void configure_members(Applying& ap, const std::vector<std::string>& servers) {
  if (servers.size() > 1) ap.state.had_peers = true;
  std::vector<std::string> gone;
  for (const auto& [name, facts] : ap.state.members) {
    const bool holds_log = facts.role == MemberRole::Voter;
    if (holds_log && std::ranges::find(servers, name) == servers.end()) gone.push_back(name);
  }
  bool changed = !gone.empty();
  for (const std::string& name : gone) remove_member(ap, name);
  for (const std::string& name : servers) {
    const auto known = ap.state.members.find(name);
    if (known == ap.state.members.end()) {
      add_member(ap, name);
      changed = true;
    } else if (known->second.role == MemberRole::Agent && ap.state.level >= kGateRoleChanges) {
      promote_agent(ap, known->second);
      changed = true;
    }
  }
  if (changed) members_changed(ap);
}

ClientAnswer remove_agent(Applying& ap, const command::RemoveAgent& command) {
  const auto found = ap.state.members.find(command.name);
  if (found == ap.state.members.end() || found->second.role != MemberRole::Agent) {
    return {.ok = false,
            .code = Code::NotFound,
            .text = command.name + " is not an agent of this cluster"};
  }
  remove_member(ap, command.name);
  members_changed(ap);
  return {.text = command.name + " is removed: stop its daemon, or it joins again"};
}

void update_members(Applying& ap, const command::UpdateMembers& command) {
  std::vector<std::string> said;
  for (const MemberFacts& facts : command.facts) {
    if (!may_take(ap.state, facts)) continue;
    record_own_restarts(ap, facts);
    record_dropped_jobs(ap, facts);
    record_gateway_crashes(ap, facts);
    if (keep_facts(ap.state, facts)) said.push_back(facts.name);
  }
  const LivenessNews news = take_liveness(ap.state, command.lost, command.back);
  if (said.empty() && news.empty()) return;
  if (said.empty()) {
    reassign(ap);
  } else {
    members_changed(ap);
  }
  for (const std::string& name : said) {
    ap.happened({.kind = "member.changed",
                 .value = name,
                 .reason = name + " reported its version and settings"});
  }
  tell_liveness(ap, news);
  if (!news.lost.empty()) recount_hashes(ap);
}

std::uint64_t generations_ahead(const State& state, const Survival& said) {
  return std::max(state.generation, said.generation_seen) + 1 - state.generation;
}

void keep_only(Applying& ap, const Survival& said) {
  State& state = ap.state;
  const std::string& survivor = said.survivor;
  const std::uint64_t ahead = generations_ahead(state, said);
  state.generation += ahead;
  const std::uint64_t skipped = kNumbersSkipped * ahead;
  const bool kept = !state.revisions.empty() && state.revisions.back().number == state.revision;
  for (std::uint64_t* number : {&state.next_run, &state.next_incident, &state.revision}) {
    *number += skipped;
  }
  if (kept) state.revisions.back().number = state.revision;  // it is in force
  state.kv.revision += skipped == 0 ? 0 : kWritesSkipped * ahead;
  forget_leases(state, said.no_holders);
  catch_up_with(state, said.wall);
  if (said.from_copy) end_work_of_copy(ap);
  state.learners.clear();
  MemberFacts facts;
  facts.name = survivor;
  std::vector<std::string> lost;
  for (const auto& [name, since] : state.lost) lost.push_back(name);
  tell_liveness(ap, take_liveness(state, {}, lost));
  for (const auto& [name, given_up] : state.members) {
    forget_hashes(ap, name);
    remember_key(state, name, given_up.key);
  }
  state.members = {{survivor, std::move(facts)}};
  std::erase_if(state.directors, [&](const auto& host) { return host.first != survivor; });
  // An attempt under way keeps its key: the host that has done it says so and does nothing again.
  for (auto& [id, run] : state.runs.to_change()) {
    for (StepProgress& step : run.steps) {
      for (TaskProgress& task : step.tasks) task.task.fence.generation = state.generation;
    }
  }
  members_changed(ap);
  // The first entries of the new group weigh every node.
  for (const auto& [name, node] : state.nodes) state.queues[node.service].told.insert(name);
  state.overdue = true;
  ap.happened({.kind = "member.alone",
               .value = survivor,
               .reason = survivor + " goes on alone, as generation " +
                         std::to_string(state.generation) + ": all others are given up"});
}

}  // namespace fettle::core
