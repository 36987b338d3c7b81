#include "tests/sim/checks.h"

#include <algorithm>

namespace fettle::sim {
namespace {

constexpr std::array kNumberNames{
    "generation", "index", "run", "incident", "revision of the spec", "revision of the store"};
std::array<std::uint64_t, kNumberNames.size()> numbers_of(const core::State& state) {
  return {state.generation,    state.applied.value, state.next_run,
          state.next_incident, state.revision,      state.kv.revision};
}

}  // namespace

/// What the lost group had acknowledged after the copy is gone; what it did to the world is not.
void Checks::recovered(const core::Engine& engine) {
  const core::State& state = engine.state();
  const auto before = std::exchange(numbers_, numbers_of(state));
  for (std::size_t i = 0; i < before.size(); ++i) {
    if (numbers_[i] > before[i]) continue;
    broken(std::string("after the recovery a number repeats: ") + kNumberNames[i] + " " +
           std::to_string(numbers_[i]));
  }
  generation_ = state.generation;
  used_ids_ = alerts_;
  for (const auto& [key, alert] : state.outbox) {
    used_ids_.erase(key);
    alerts_.insert(key);
  }
  answers_.clear();
  pages_.clear();
  lost_.clear();
  meddled();
  decisions_.recovered(state);
}

void Checks::acts(const std::string& host, const core::Task& task) {
  ++counts_[Count::Acts];
  const std::string key = core::to_string(task.key);
  const Decisions::Attempt* attempt = decisions_.attempt(task.key);
  if (attempt == nullptr) return broken("acted for " + key + ", which no log holds");
  const bool of_lost_group = task.fence.generation < generation_;  // the fence alone stops it
  if (!attempt->open && !of_lost_group)
    broken("acted for " + key + " after the group had given it up");
  if (acted_.contains(task.key) && undone_.erase(task.key) == 0) {
    broken("acted twice for " + key + " with no inspection in between that found it undone");
  }
  acted_.insert(task.key);
  if (std::pair(task.fence.generation, task.fence.term) < fences_[host]) {
    broken("acted for " + key + " with term " + std::to_string(task.fence.term.value) +
           " after the host had persisted " + std::to_string(fences_[host].second.value));
  }
  if (!acting_.try_emplace({host, task.resource}, task.key).second) {
    broken("two acts at once on " + task.resource + " at " + host);
  }
}

void Checks::ended(const std::string& host, const core::Task& task) {
  acting_.erase({host, task.resource});
}

void Checks::isolates(const std::string& host, const std::string& node, const core::TaskKey& key) {
  out_[node].insert(host);
  const Decisions::RunFacts* run = decisions_.run(key.run);
  const Decisions::Attempt* attempt = decisions_.attempt(key);
  if (run == nullptr || attempt == nullptr) return;  // told by acts()
  if (run->forced) forced_ = true;
  if (run->forced || !decisions_.is_director(host)) return;
  if (!decisions_.in_spec_since(node, attempt->decided)) return;
  out_freely_.insert(node);
  // What the log holds as out already was decided before, by the limits of then.
  const bool kept_out = attempt->was_out || (run->by_person && run->was_out);
  const bool counted = run->reasserts || kept_out;
  if (!forced_ && !counted) counts_as_out(node, *run, *attempt);
}

/// By what was known as it was decided: a node that joined since may have been found out.
void Checks::counts_as_out(const std::string& node, const Decisions::RunFacts& run,
                           const Decisions::Attempt& attempt) {
  const Index since = run.by_person ? run.began : attempt.decided;
  for (const core::ServiceSpec& service : decisions_.spec().services) {
    const auto in = [&](const core::NodeSpec& n) { return n.name == node; };
    if (std::ranges::none_of(service.nodes, in)) continue;
    const auto out = [&](const core::NodeSpec& n) {
      if (n.name != node && decisions_.left_with_proof(n.name)) return false;
      if (n.name != node && n.role == core::NodeRole::Leaving) return false;
      return decisions_.in_spec_since(n.name, since) && out_freely_.contains(n.name);
    };
    const auto count = static_cast<std::size_t>(std::ranges::count_if(service.nodes, out));
    const Decisions::Limits limits = decisions_.limits_since(service.name, since);
    if (count > limits.max_isolated && !attempt.proof) {
      broken(std::to_string(count) + " nodes of " + service.name + " are out, at most " +
             std::to_string(limits.max_isolated) + " may be");
    }
    if (!run.by_person && count >= limits.nodes) {
      broken("Fettle took out " + node + ", the last node of " + service.name + ": " +
             std::to_string(count) + " of " + std::to_string(limits.nodes) + " are out");
    }
  }
}

void Checks::restores(const std::string& host, const std::string& node) {
  out_[node].erase(host);
  no_longer_out();
}

void Checks::no_longer_out() {
  std::erase_if(out_freely_, [this](const std::string& node) {
    const bool there = core::find_node(decisions_.spec(), node) != nullptr;
    return !there || std::ranges::all_of(out_[node], [this](const std::string& host) {
      return lost_.contains(host) || !decisions_.is_director(host);
    });
  });
}

/// What is tried again goes on from where a person or a failure stopped it.
void Checks::run_started(Index index, const core::Event& event, const core::Engine& engine) {
  const core::Run& run = engine.state().runs.at(event.run.value());
  const bool restores = run.steps.front().action == "traffic.restore";
  if (!restores || event.reason.find(" tried again ") != std::string::npos) return;
  const auto node = engine.state().nodes.find(run.node);
  if (node == engine.state().nodes.end()) return;  // it left in the same entry
  const core::Verdict verdict = node->second.verdict;
  if (verdict == core::Verdict::Healthy) return;
  // The rule `only_healthy`: an only node returns also if it is degraded, since no other can serve.
  const bool only_node = find_service(engine.state().spec, node->second.service)->nodes.size() == 1;
  if (only_node && verdict == core::Verdict::Degraded) return;
  broken("run " + std::to_string(run.id.value) + " restores " + run.node + " at index " +
         std::to_string(index.value) + ", which is " + std::string(to_string(verdict)));
}

/// A restore that the hosts out of reach missed is done, and the log knows that they have it
/// pending.
void Checks::happened(Index index, const core::Event& event, const core::Engine& engine) {
  if (event.kind == "verdict.changed" && event.value == "down" &&
      engine.state().nodes.at(event.node).verdict == core::Verdict::Down) {
    verdict_down(index, event.node, engine);
  } else if (event.kind == "run.started") {
    run_started(index, event, engine);
  } else if (event.kind == "spec.applied") {
    // What is out at a director that comes into the spec is not Fettle's: it is taken as found.
    for (auto& [node, hosts] : out_) {
      for (const std::string& host : decisions_.new_directors()) hosts.erase(host);
    }
    no_longer_out();
  } else if (event.kind == "member.lost") {
    lost_.insert(event.value);
    no_longer_out();
  } else if (event.kind == "member.back") {
    lost_.erase(event.value);
  } else if (event.kind == "node.admin_changed" && event.value == "in_service") {
    const auto node = engine.state().nodes.find(event.node);
    if (node == engine.state().nodes.end()) return;  // that was what it waited for to leave
    std::set<std::string> missed = node->second.pending_hosts;
    missed.insert(lost_.begin(), lost_.end());
    if (std::ranges::includes(missed, out_[event.node])) out_freely_.erase(event.node);
  }
}

void Checks::program_ran(const core::TaskKey& key) {
  const auto [before, first] = ran_.try_emplace({key.run, key.step}, key);
  if (first) return;
  broken("a program ran for " + core::to_string(key) + ", and may have done its work for " +
         core::to_string(before->second));
}

void Checks::program_said_no(const core::TaskKey& key) { ran_.erase({key.run, key.step}); }

void Checks::fence_persisted(const std::string& host, std::uint64_t generation, Term term) {
  if (std::pair(generation, term) < fences_[host])
    broken("the durable fence of " + host + " went back");
  fences_[host] = {generation, term};
}

void Checks::looked(const Asked& asked, bool failed) {
  std::uint32_t& count = failures_[asked];
  count = failed ? count + 1 : 0;
}

void Checks::forgot(const std::string& observer) {
  const auto its = [&](const auto& entry) { return entry.first.observer == observer; };
  std::erase_if(failures_, its);
  std::erase_if(called_, its);
}

void Checks::rewatched(const std::string& observer, const std::string& node) {
  const auto its = [&](const auto& entry) {
    return entry.first.observer == observer && entry.first.node == node;
  };
  std::erase_if(failures_, its);
  std::erase_if(called_, its);
}

void Checks::says(const std::string& observer, const core::Opinion& opinion,
                  const std::vector<core::ProbeSpec>& probes) {
  for (const core::ClassOpinion& said : opinion.classes) {
    const Asked asked{observer, opinion.node, said.question};
    const std::pair now{said.grade, said.late};
    const bool news = std::exchange(called_[asked], now) != now;
    const bool down = said.grade == core::Verdict::Down;
    if (!down && !said.late) continue;
    const auto probe = std::ranges::find(probes, said.question, &core::ProbeSpec::question);
    const std::uint32_t fall = down ? probe->fall : 1;
    if (news && failures_[asked] < fall) {
      return broken(observer + " calls " + opinion.node + (down ? " down" : " late") + " without " +
                    std::to_string(fall) + " failed looks in a row");
    }
    backed_[{observer, opinion.sequence}] = opinion.watch_revision;
  }
}

namespace {

/// Who can tell.
std::vector<std::string> lookers(const core::State& state, const std::string& node,
                                 core::From from) {
  if (from == core::From::Host) return {core::find_node(state.spec, node)->host};
  if (from == core::From::Director) {  // the lost ones cannot tell
    auto hosts = state.spec.services.front().traffic.hosts;
    std::erase_if(hosts, [&](const std::string& host) { return state.lost.contains(host); });
    return hosts;
  }
  return state.nodes.at(node).observers;
}

}  // namespace

std::pair<std::size_t, std::size_t> Checks::witnesses(const std::string& node,
                                                      const core::Engine& engine) {
  const core::NodeState& state = engine.state().nodes.at(node);
  const bool waits = std::ranges::any_of(engine.state().directors, [&](const auto& host) {
    return std::ranges::any_of(host.second, [&](const auto& view) {
      const auto server = view.second.servers.find(node);
      return server != view.second.servers.end() &&
             server->second.evidence == core::Evidence::Waits;
    });
  });
  const auto fails_in = [&](const Opinions& opinions, const std::string& observer) {
    const auto held = opinions.find(observer);
    if (held == opinions.end()) return false;
    const bool down = std::ranges::any_of(held->second.classes, [&](const core::ClassOpinion& c) {
      return c.question == state.cause_of && (c.grade == core::Verdict::Down || (c.late && waits));
    });
    const auto backed = backed_.find({observer, held->second.sequence});
    return down && backed != backed_.end() &&
           backed->second == core::watch_revision_of(engine.state(), node, observer);
  };
  // The same entry may go on to bring an observer's next opinion.
  const std::vector<std::string> all = lookers(engine.state(), node, state.cause_of.from);
  const auto saw = std::size_t(std::ranges::count_if(all, [&](const std::string& observer) {
    return fails_in(state.opinions, observer) || fails_in(opinions_[node], observer);
  }));
  return {saw, all.size()};
}

/// A node that a quorum found stalled is down once its hang is proven, whoever observes it then.
void Checks::note_stalls(const core::Engine& engine) {
  std::set<std::string> stalled;
  for (const auto& [name, node] : engine.state().nodes) {
    if (!core::is_stalled(node)) continue;
    const auto [saw, all] = witnesses(name, engine);
    if (saw * 2 > all || stalled_by_quorum_.contains(name)) stalled.insert(name);
  }
  stalled_by_quorum_ = std::move(stalled);
}

void Checks::verdict_down(Index index, const std::string& node, const core::Engine& engine) {
  const core::Question cause = engine.state().nodes.at(node).cause_of;
  if (cause == core::kUsers) return;  // RequestChecks asks for its conviction
  const bool blocks = cause.from == core::From::Each &&
                      engine.state().nodes.at(node).cause == core::Outcome::Timeout;
  if ((cause == core::kCanary || blocks) && stalled_by_quorum_.contains(node)) return;
  const auto [saw, all] = witnesses(node, engine);
  if (saw * 2 > all) return;
  broken(node + " is down at index " + std::to_string(index.value) + ", but only " +
         std::to_string(saw) + " of " + std::to_string(all) + " observers saw it fail");
}

bool Checks::applied(const std::string& member, Index index, const core::Engine& engine,
                     const core::Applied& applied, const core::LogEntry* entry,
                     core::Duration real) {
  // The odd one decides as the others do, and may act before any of them has applied the entry.
  const bool first = decided_.insert(index).second;
  if (first) first_applied(index, engine, applied, entry, real);
  if (member != odd_) holds(member, index, engine);
  return first;
}

void Checks::first_applied(Index index, const core::Engine& engine, const core::Applied& applied,
                           const core::LogEntry* entry, core::Duration real) {
  numbers_ = numbers_of(engine.state());
  decisions_.applied(index, engine, applied, entry, forced_);
  for (const core::Effect& effect : applied.effects) {
    const auto* perform = std::get_if<core::effect::Perform>(&effect);
    if (perform != nullptr) performs(index, engine, perform->task);
  }
  requests_.applied(engine, applied, entry);
  if (!requests_.violation().empty()) broken(requests_.violation());
  if (const std::string dead_end = dead_ends_.check(engine); !dead_end.empty()) {
    broken(dead_end + " At index " + std::to_string(index.value));
  }
  for (const core::Effect& effect : applied.effects) {
    if (const auto* told = std::get_if<core::effect::Happened>(&effect)) {
      happened(index, told->event, engine);
    } else if (const auto* deliver = std::get_if<core::effect::Deliver>(&effect)) {
      delivers(engine, deliver->key);
    }
  }
  note_stalls(engine);
  for (const auto& [name, node] : engine.state().nodes) opinions_[name] = node.opinions;
  if (entry == nullptr) return;
  constexpr std::int64_t kDriftMaxPercent = 5;
  if (engine.state().now.ns > (real + real * kDriftMaxPercent / 100).count()) {
    broken("engine time runs ahead of real time, at index " + std::to_string(index.value));
  }
}

void Checks::performs(Index index, const core::Engine& engine, const core::Task& task) {
  const core::Run& run = engine.state().runs.at(task.key.run);
  const auto& freezes = engine.state().freezes;
  const Decisions::RunFacts& facts = *decisions_.run(run.id);
  if (!facts.by_person && std::ranges::any_of(freezes, [&](const core::FreezeState& freeze) {
        return freeze.service.empty() || freeze.service == run.service;
      })) {
    broken("run " + std::to_string(run.id.value) + " goes on in a freeze, at index " +
           std::to_string(index.value));
  }
  // Even if it comes to nothing: its node may be out, and counts as out from then on.
  if (facts.forced) forced_ = true;
}

void Checks::delivers(const core::Engine& engine, const std::string& key) {
  const auto found = engine.state().outbox.find(key);
  if (found == engine.state().outbox.end()) return;
  if (used_ids_.contains(key)) broken("the lost group had used the delivery id " + key);
  alerts_.insert(key);
  if (found->second.page) pages_[*found->second.page] = key;
}

void Checks::holds(const std::string& member, Index index, const core::Engine& engine) {
  const std::uint64_t mine = engine.digest();
  const auto [digest, first] = digests_.try_emplace(index, mine, member);
  if (!first && digest->second.first != mine) {
    broken("at index " + std::to_string(index.value) + " the states of " + digest->second.second +
           " and " + member + " differ");
  }
}

void Checks::received(const std::string& key) {
  if (!alerts_.contains(key)) broken("the receiver got " + key + ", which nobody queued");
  received_.insert(key);
}

void Checks::answered(const std::string& client, const core::ClientAnswer& answer) {
  const auto [kept, first] = answers_.try_emplace(client, answer);
  const core::ClientAnswer& before = kept->second;
  if (!first && (before.text != answer.text || before.ok != answer.ok)) {
    broken("the client " + client + " got two different answers for one key");
  }
}

bool Checks::all_pages_told(const core::State& state) const {
  return std::ranges::all_of(pages_, [&](const auto& page) {
    return received_.contains(page.second) || state.outbox.contains(page.second);
  });
}

void Checks::at_end(const core::Engine& leader) {
  for (const auto& [client, answer] : answers_) {
    const auto kept = leader.state().clients.find(client);
    if (kept == leader.state().clients.end() || kept->second.text != answer.text) {
      broken("the acknowledged command of " + client + " is lost");
    }
  }
  if (!all_pages_told(leader.state())) broken("the newest message of a page was never delivered");
}

}  // namespace fettle::sim
