#include "tests/sim/decisions.h"

#include <algorithm>

#include "core/health/director_hosts.h"
#include "core/health/hangs.h"
#include "core/health/standing.h"
#include "core/repair/runs.h"
#include "core/state/codec.h"
#include "core/state/run_facts.h"

namespace fettle::sim {
namespace {

std::string at(Index index) { return " at index " + std::to_string(index.value); }

std::uint64_t hash_of(const core::PlaybookSpec& playbook) { return stable_hash(encode(playbook)); }

bool is_out_by_log(const core::State& state, const std::string& name) {
  const auto node = state.nodes.find(name);
  if (node == state.nodes.end()) return false;
  return node->second.admin != core::Admin::InService || node->second.isolation_in_doubt;
}

/// Real requests say, too, that it serves nobody, or its hang or exit is proven: it may leave
/// beyond the limits.
bool proof_against(const core::State& state, const std::string& name) {
  const auto node = state.nodes.find(name);
  if (node == state.nodes.end()) return false;          // it left in the same entry
  const bool stalled = core::is_stalled(node->second);  // its canary is silent
  const core::NodeState& known = node->second;
  const core::Witness witness = core::witness_of(state, name);
  if (witness.against(stalled ? core::Standing::Silent : core::standing_of(known))) return true;
  if (state.level < core::kGateWhatIsLeft || witness.answers) return false;
  if (stalled) return known.convicted == core::Conviction::Stalled;
  return known.verdict == core::Verdict::Down &&
         (witness.avoids || known.cause == core::Outcome::Exited ||
          core::is_hung(state, *core::find_service(state.spec, known.service), name));
}

/// Or decided to be.
bool out_by_log(const core::State& state, const std::string& name) {
  if (is_out_by_log(state, name)) return true;
  return std::ranges::any_of(state.runs, [&](const auto& entry) {
    const core::Run& run = entry.second;
    if (run.node != name || core::is_over(run.state) || run.step >= run.steps.size()) return false;
    const core::StepProgress& step = run.steps[run.step];
    return step.action == "traffic.isolate" && step.attempt > 0;
  });
}

/// The task of this very key waits for its answer.
bool is_open(const core::State& state, const core::TaskKey& key) {
  const auto run = state.runs.find(key.run);
  if (run == state.runs.end() || core::is_over(run->second.state)) return false;
  if (run->second.step != key.step || key.step >= run->second.steps.size()) return false;
  return std::ranges::any_of(run->second.steps[key.step].tasks,
                             [&](const core::TaskProgress& part) {
                               return part.task.key == key && part.state == core::TaskState::Open;
                             });
}

}  // namespace

void Decisions::applied(Index index, const core::Engine& engine, const core::Applied& applied,
                        const core::LogEntry* entry, bool unlimited) {
  const core::State& state = engine.state();
  if (entry != nullptr) {
    if (const auto* heard = std::get_if<core::command::Heard>(&entry->command)) {
      for (const auto& answer : heard->answers) answered_.insert(answer.key);
    }
  }
  for (const core::Effect& effect : applied.effects) {
    if (const auto* happened = std::get_if<core::effect::Happened>(&effect)) {
      const core::Event& event = happened->event;
      if (event.kind == "spec.applied") takes_spec(index, state);
      if (event.kind == "run.started") began(index, state, state.runs.at(event.run.value()), entry);
      if (event.kind == "level.raised") raises_level(state);
      if (event.kind == "member.lost") ++counts_[Count::MembersLost];
      if (event.value == "late answer") ++counts_[Count::LateAnswers];
    } else if (const auto* perform = std::get_if<core::effect::Perform>(&effect)) {
      performs(index, state, perform->task);
      unlimited = unlimited || runs_.at(perform->task.key.run).forced;
    }
  }
  // Only now is it known which of them left with proof.
  for (const core::Effect& effect : applied.effects) {
    const auto* perform = std::get_if<core::effect::Perform>(&effect);
    if (perform != nullptr && !unlimited && violation_.empty()) {
      isolates(index, state, perform->task);
    }
  }
  closes_attempts(state);
  for (const auto& [id, run] : state.runs) {
    if (core::is_over(run.state)) ended_.try_emplace(id, run);
  }
  counts_[Count::RunsForgotten] = ended_.size() + state.open.size() - state.runs.size();
}

void Decisions::recovered(const core::State& state) {
  for (const core::TaskKey& key : std::exchange(open_, {})) attempts_.at(key).open = false;
  ended_.clear();
  takes_spec(state.applied, state);
}

void Decisions::takes_spec(Index index, const core::State& state) {
  new_directors_.clear();
  for (const core::ServiceSpec& service : state.spec.services) {
    for (const std::string& host : service.traffic.hosts) {
      if (!is_director(host)) new_directors_.insert(host);
    }
  }
  spec_ = state.spec;
  revision_ = state.revision;
  ++counts_[Count::SpecChanges];
  std::erase_if(joined_, [&](const auto& node) {  // one that waits to leave may be named again
    const core::NodeSpec* named = core::find_node(spec_, node.first);
    return named == nullptr || named->role == core::NodeRole::Leaving;
  });
  for (const core::ServiceSpec& service : spec_.services) {
    limits_[service.name][index] = {service.max_isolated, service.nodes.size()};
    for (const core::NodeSpec& node : service.nodes) {
      if (node.role != core::NodeRole::Leaving) joined_.try_emplace(node.name, index);
    }
  }
}

void Decisions::began(Index index, const core::State& state, const core::Run& run,
                      const core::LogEntry* entry) {
  std::set<std::string> out;
  for (const auto& [name, node] : state.nodes) {
    if (out_by_log(state, name)) out.insert(name);
  }
  runs_[run.id] = {.began = index,
                   .reasserts = run.origin == core::Origin::Reassertion,
                   .was_out = is_out_by_log(state, run.node),
                   .proof = proof_against(state, run.node),
                   .out = std::move(out),
                   .playbook = hash_of(core::playbook_of(state, run)),
                   .pinned = core::playbook_of(state, run)};
  // Who ordered the run is read from the entry, and not from what the engine says of it.
  if (entry == nullptr || !run.playbook.starts_with("operator-")) return;
  RunFacts& facts = runs_.at(run.id);
  const auto* isolate = std::get_if<core::command::Isolate>(&entry->command);
  const auto* retry = std::get_if<core::command::Retry>(&entry->command);
  // `fettle apply --force restore` orders the return of the nodes that leave the spec.
  const auto* apply = std::get_if<core::command::ApplySpec>(&entry->command);
  const bool sees_off = apply != nullptr && apply->removal == core::command::Removal::Restore &&
                        run.playbook == "operator-restore";
  facts.by_person = isolate != nullptr || retry != nullptr || sees_off ||
                    std::holds_alternative<core::command::Restore>(entry->command);
  facts.forced =
      retry != nullptr ? runs_.at(retry->run).forced : isolate != nullptr && isolate->force;
}

void Decisions::performs(Index index, const core::State& state, const core::Task& task) {
  const std::string key = core::to_string(task.key);
  const core::Run& run = state.runs.at(task.key.run);
  const RunFacts& facts = runs_.at(run.id);
  const auto deadline = run.steps.at(task.key.step).deadline;
  // A person's order is judged by what was known as it was given.
  const bool proof = (facts.by_person && facts.proof) || proof_against(state, run.node);
  const Attempt attempt{.decided = index,
                        .deadline = deadline,
                        .was_out = is_out_by_log(state, run.node),
                        .proof = proof};
  if (!attempts_.try_emplace(task.key, attempt).second) {
    broken(key + " is decided once more" + at(index) + ": an attempt has a key of its own");
  }
  open_.insert(task.key);
  if (task.action == "traffic.isolate") {
    if (attempt.proof)
      proven_.insert(run.node);
    else if (!attempt.was_out)
      proven_.erase(run.node);
  }
  if (hash_of(core::playbook_of(state, run)) != facts.playbook ||
      facts.pinned.steps.at(task.key.step).action != task.action) {
    broken(key + " is not what the playbook says that its run began with");
  }
  const core::ServiceSpec* service = core::find_service(state.spec, run.service);
  if (service == nullptr || core::find_node(state.spec, run.node) == nullptr) {
    return broken(key + " is for " + run.node + ", which no spec names" + at(index));
  }
  if (task.action.starts_with("traffic.") && !core::has_director(state, *service, task.key.host)) {
    broken(key + " is for " + task.key.host + ", where the spec in force has no director" +
           at(index));
  }
}

/// Of what was in service until now; a person's order holds the limits as they were then, for the
/// nodes that the spec named then. What somebody took out at a director since is nobody's decision.
void Decisions::isolates(Index index, const core::State& state, const core::Task& task) {
  if (task.action != "traffic.isolate" || task.key.attempt > 1) return;
  const core::Run& run = state.runs.at(task.key.run);
  const RunFacts& facts = runs_.at(run.id);
  if (facts.forced || facts.reasserts || attempts_.at(task.key).was_out) return;
  if (facts.by_person && facts.was_out) return;  // it was kept out; a restore under way came first
  const core::ServiceSpec& service = *core::find_service(state.spec, run.service);
  const auto counts = [&](const core::NodeSpec& one) {
    if (!out_by_log(state, one.name)) return false;
    if (one.name != run.node && one.role == core::NodeRole::Leaving) return false;
    if (one.name != run.node && left_with_proof(one.name)) return false;
    if (!facts.by_person || one.name == run.node || facts.out.contains(one.name)) return true;
    const bool taken_out_since = state.nodes.at(one.name).owner == core::Owner::Person;
    return in_spec_since(one.name, facts.began) && !taken_out_since;
  };
  const auto count = static_cast<std::size_t>(std::ranges::count_if(service.nodes, counts));
  const Limits limits = limits_since(service.name, facts.by_person ? facts.began : index);
  if (count > limits.max_isolated && !attempts_.at(task.key).proof) {
    broken("run " + std::to_string(run.id.value) + " isolates " + run.node + at(index) + ": " +
           std::to_string(count) + " are out then, at most " + std::to_string(limits.max_isolated) +
           " may be");
  }
  if (!facts.by_person && count >= limits.nodes) {
    broken("run " + std::to_string(run.id.value) + " isolates the last node" + at(index));
  }
}

void Decisions::raises_level(const core::State& state) {
  ++counts_[Count::LevelsRaised];
  for (const auto& [name, facts] : state.members) {
    const bool counts = facts.role == core::MemberRole::Voter;
    if (!counts || (facts.level >= state.level && !facts.incarnation.empty())) continue;
    broken("the level is raised to " + std::to_string(state.level) + ", but " + name +
           " has not said that it supports it");
  }
}

/// The task is a restart whose host is lost, and whose node is healthy.
static bool has_healed_at_lost_host(const core::State& state, const core::TaskKey& key) {
  if (!state.lost.contains(key.host) || !state.runs.contains(key.run)) return false;
  const core::StepProgress& step = state.runs.at(key.run).steps.at(key.step);
  return step.means.does == core::Does::Restart && state.nodes.contains(step.node) &&
         state.nodes.at(step.node).verdict == core::Verdict::Healthy;
}

/// A late answer to another attempt is none.
void Decisions::closes_attempts(const core::State& state) {
  for (auto key = open_.begin(); key != open_.end();) {
    if (is_open(state, *key)) {
      ++key;
      continue;
    }
    Attempt& attempt = attempts_.at(*key);
    attempt.open = false;
    if (!answered_.contains(*key) && state.now < attempt.deadline + core::kTaskMargin &&
        !has_healed_at_lost_host(state, *key)) {
      broken(core::to_string(*key) + " is closed without an answer of its own before its deadline");
    }
    key = open_.erase(key);
  }
}

bool Decisions::is_director(const std::string& host) const {
  return std::ranges::any_of(spec_.services, [&](const core::ServiceSpec& service) {
    const auto& hosts = service.traffic.hosts;
    return std::ranges::find(hosts, host) != hosts.end();
  });
}

bool Decisions::in_spec_since(const std::string& node, Index index) const {
  const auto found = joined_.find(node);
  return found != joined_.end() && found->second <= index;
}

Decisions::Limits Decisions::limits_since(const std::string& service, Index index) const {
  Limits widest;
  const auto found = limits_.find(service);
  if (found == limits_.end()) return widest;
  auto from = found->second.upper_bound(index);
  if (from != found->second.begin()) --from;
  for (; from != found->second.end(); ++from) {
    widest.max_isolated = std::max(widest.max_isolated, from->second.max_isolated);
    widest.nodes = std::max(widest.nodes, from->second.nodes);
  }
  return widest;
}

const Decisions::RunFacts* Decisions::run(RunId id) const {
  const auto found = runs_.find(id);
  return found == runs_.end() ? nullptr : &found->second;
}

const Decisions::Attempt* Decisions::attempt(const core::TaskKey& key) const {
  const auto found = attempts_.find(key);
  return found == attempts_.end() ? nullptr : &found->second;
}

}  // namespace fettle::sim
