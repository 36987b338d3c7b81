#include "tests/sim/world.h"

#include <algorithm>
#include <cstdio>

#include "base/bytes.h"
#include "core/driver/level_policy.h"
#include "core/model/declared.h"
#include "core/repair/limits.h"
#include "core/state/codec.h"
#include "tests/support/engine_story.h"

namespace fettle::sim {
namespace {

constexpr Instant kElectionTimeout = milliseconds(300);
constexpr Instant kProgressMax = 20 * kElectionTimeout;
constexpr Instant kConvergeMax = std::chrono::seconds(600);
constexpr std::uint64_t kEventsMax = 2'000'000;  // a quiet seed takes some ten thousand

raft::Configuration founders(const std::vector<std::string>& names) {
  raft::Configuration all;
  for (const std::string& name : names)
    all.servers.push_back({.id = name, .info = to_string(address_of(name))});
  return all;
}

std::vector<std::string> names_of(std::size_t members) {
  std::vector<std::string> names;
  for (std::size_t i = 1; i <= members; ++i) names.push_back("m" + std::to_string(i));
  return names;
}

}  // namespace

World::World(std::uint64_t seed, std::size_t members, const std::string& profile, bool tracing)
    : rng_((seed * 0x9e3779b97f4a7c15ULL + members) ^ stable_hash(profile)),
      tracing_(tracing),
      profile_(draw_profile(profile, members, rng_)),
      checks_(counts_),
      raft_checks_(founders(names_of(members)),
                   [this](const std::string& name, const raft::Entry& entry) {
                     return member_named(name)->holds_durably(entry);
                   }),
      actions_(core::story_actions()),
      names_(names_of(members)),
      kv_clients_(*this, rng_.split()),
      lease_clients_(*this, rng_.split()),
      spec_changes_(*this, rng_.split()) {
  raft_config_.trailing_entries = profile_.trailing_entries;
  raft_config_.chunk_bytes_max = profile_.chunk_bytes_max;
  if (profile_.user_traffic) user_traffic_ = std::make_unique<UserTraffic>(*this, rng_.split());
  if (profile_.leaderless) units_ = std::make_unique<Units>(*this, rng_.split());
  make_spec();
  for (const std::string& name : names_) add_member(name);
  for (std::size_t i = 1; i <= profile_.agents; ++i) {
    const std::string name = "a" + std::to_string(i);
    directors_[name] = std::make_unique<Director>(clock_, rng_.split(), checks_, name);
    agents_.push_back(std::make_unique<Agent>(*this, name, rng_.next()));
  }
  if (profile_.mixed_levels) draw_versions();
  if (profile_.real_log) members_[rng_.between(0, members_.size() - 1)]->store_for_real();
}

Member& World::add_member(const std::string& name) {
  directors_[name] = std::make_unique<Director>(clock_, rng_.split(), checks_, name);
  members_.push_back(std::make_unique<Member>(*this, name, rng_.next(), names_));
  members_.back()->group_disk().set_latency_max(profile_.disk_latency_max);
  members_.back()->host_disk().set_latency_max(profile_.disk_latency_max);
  return *members_.back();
}

Member* World::member_named(const std::string& name) const {
  const auto found =
      std::ranges::find_if(members_, [&](const auto& one) { return one->name() == name; });
  return found == members_.end() ? nullptr : found->get();
}

std::vector<Host*> World::hosts() const {
  std::vector<Host*> all;
  for (const auto& member : members_) all.push_back(member.get());
  for (const auto& agent : agents_) all.push_back(agent.get());
  return all;
}

Host* World::host_named(const std::string& name) const {
  for (Host* host : hosts()) {
    if (host->name() == name) return host;
  }
  return nullptr;
}

void World::make_spec() {
  std::vector<std::string> nodes;
  for (std::size_t i = 0; i < profile_.nodes; ++i) nodes.push_back("n" + std::to_string(i + 1));
  spec_ = core::story_spec(nodes);
  core::ServiceSpec& service = spec_.services.front();
  service.max_isolated = profile_.max_isolated;
  spec_.route.warn_after = spec_.route.group_wait = milliseconds(0);  // many messages
  service.probes.front().timeout = milliseconds(300);
  service.traffic.hosts.clear();
  for (std::size_t i = 0; i < profile_.directors; ++i) {
    service.traffic.hosts.push_back(names_[i]);
  }
  if (profile_.agents > 0 && rng_.chance(60)) service.traffic.hosts.back() = "a1";
  for (const std::string& node : nodes) health_[node] = Health::Up;
  if (user_traffic_) user_traffic_->prepare(service);
  if (units_) units_->prepare(service, {names_[0], profile_.agents > 0 ? "a1" : names_[1]});
  if (!profile_.programs && !profile_.witnesses) return;
  for (core::NodeSpec& node : service.nodes) {
    node.host = names_[rng_.between(0, names_.size() - 1)];
  }
  if (profile_.witnesses) add_witnesses(service);
  if (profile_.programs) spec_.playbooks.push_back(heal_playbook());
  core::declare(spec_, actions_);
}

/// Beside the port, which each observer tries.
void World::add_witnesses(core::ServiceSpec& service) {
  core::ProbeSpec process = service.probes.front();
  process.name = "process";
  process.from = core::From::Host;
  process.fall = 1;
  core::ProbeSpec canary = service.probes.front();
  canary.name = "canary";
  canary.from = core::From::Turn;
  canary.fault_class = core::FaultClass::Quality;
  core::ProbeSpec requests = service.probes.front();
  requests.name = "requests";
  requests.from = core::From::Director;
  requests.fault_class = core::FaultClass::Progress;
  service.probes.push_back(std::move(process));
  service.probes.push_back(std::move(requests));
  service.probes.push_back(std::move(canary));
}

void World::note(const std::string& who, const std::string& what) {
  hash_ = (hash_ ^ stable_hash(who + what)) * 0x100000001b3ULL;
  hash_ = (hash_ ^ static_cast<std::uint64_t>(clock_.now().count())) * 0x100000001b3ULL;
  trace(who, what);
}

void World::note(const std::string& who, const char* what, std::uint64_t a, std::uint64_t b) {
  hash_ = (hash_ ^ a ^ (b << 32U) ^ stable_hash(who)) * 0x100000001b3ULL;
  hash_ = (hash_ ^ static_cast<std::uint64_t>(clock_.now().count())) * 0x100000001b3ULL;
  if (tracing_) trace(who, std::string(what) + " " + std::to_string(a) + "^" + std::to_string(b));
}

void World::trace(const std::string& who, const std::string& what) {
  if (!tracing_) return;
  const auto us = std::chrono::duration_cast<std::chrono::microseconds>(clock_.now()).count();
  std::fprintf(stderr, "%4lld.%06lld %-6s %s\n", static_cast<long long>(us / 1'000'000),
               static_cast<long long>(us % 1'000'000), who.c_str(), what.c_str());
}

void World::send(const std::string& to, const Packet& packet) {
  const std::string& from = packet.from;
  if (cut_.contains({from, to})) return;
  if (!healed_ && rng_.chance(profile_.loss_percent)) {
    ++counts_[Count::MessagesLost];
    return;
  }
  Host* target = host_named(to);
  if (target == nullptr) return;
  const bool twice = !healed_ && rng_.chance(profile_.copies_percent);
  if (twice) ++counts_[Count::MessagesCopied];
  for (int i = 0; i < (twice ? 2 : 1); ++i) {
    const bool late = !healed_ && rng_.chance(profile_.late_percent);
    if (late) ++counts_[Count::MessagesLate];
    Instant arrives = clock_.now() + std::chrono::microseconds(rng_.between(200, 3000));
    if (late) arrives += by_chance(milliseconds(10), profile_.late_max);
    if (profile_.fifo) {
      Instant& free = link_free_[{from, to}];
      arrives = free = std::max(arrives, free + Instant{1});
    }
    clock_.at(arrives, [target, copy = packet]() mutable { target->deliver(std::move(copy)); });
  }
}

std::string World::violation() const {
  return raft_checks_.violation().empty() ? checks_.violation() : raft_checks_.violation();
}

void World::stream(const std::string& to, Packet packet) {
  const std::string from = packet.from;
  auto& waiting = streams_[{from, to}];
  waiting.push_back(std::move(packet));
  if (waiting.size() == 1) clock_.after(milliseconds(1), [=, this] { flow(from, to); });
}

/// What a cut or a loss holds up comes later, in order.
void World::flow(const std::string& from, const std::string& to) {
  if (cut_.contains({from, to}) || (!healed_ && rng_.chance(profile_.loss_percent))) {
    return clock_.after(milliseconds(20), [=, this] { flow(from, to); });
  }
  Host& target = *host_named(to);
  for (Packet& packet : std::exchange(streams_[{from, to}], {})) target.deliver(std::move(packet));
}

std::uint64_t World::connect(const std::string& from, const std::string& to) {
  const bool cut = cut_.contains({from, to}) || cut_.contains({to, from});
  return cut || !host_named(to)->alive() ? 0 : ++connections_;
}

Instant World::by_chance(Instant least, Instant most) {
  return Instant(static_cast<std::int64_t>(rng_.between(static_cast<std::uint64_t>(least.count()),
                                                        static_cast<std::uint64_t>(most.count()))));
}

/// What the committed configurations say of who came and went.
void World::count_members() {
  raft::Configuration before = raft_checks_.first();
  for (const auto& [index, now] : raft_checks_.configurations()) {
    const Term term = raft_checks_.entry_at(index).term;
    for (const raft::Server& server : now.servers) {
      const raft::Server* known = raft::find_server(before, server.id);
      if (known == nullptr) ++counts_[Count::MembersAdded];
      if (known != nullptr && server.voter && !known->voter) ++counts_[Count::MembersPromoted];
    }
    for (const raft::Server& server : before.servers) {
      if (raft::find_server(now, server.id) != nullptr) continue;
      ++counts_[Count::MembersRemoved];
      if (raft_checks_.leaders().at(term) == server.id) ++counts_[Count::LeadersRemoved];
    }
    before = now;
  }
}

/// False once a rule is broken.
bool World::wind(Instant until) {
  while (clock_.step(until)) {
    if (clock_.events() > kEventsMax) checks_.broken("it does not come to rest");
    if (!violation().empty()) return false;
  }
  return violation().empty();
}

Outcome World::run() {
  for (Host* host : hosts()) {
    start_later(*host, milliseconds(profile_.founding ? rng_.between(0, 1500) : 0));
  }
  clock_.after(milliseconds(profile_.founding ? 1 : rng_.between(300, 1200)), [this] { blow(); });
  if (profile_.recovers)
    clock_.after(milliseconds(rng_.between(1000, 4000)), [this] { take_copy(); });
  clock_.after(milliseconds(rng_.between(500, 1500)), [this] { ask_something(); });
  if (profile_.between_orders > Instant{0}) {
    clock_.after(milliseconds(rng_.between(500, 1500)), [this] { order_something(); });
  }
  kv_clients_.start(profile_.kv_clients);
  lease_clients_.start(profile_.lease_holders, profile_.drift_ppm);
  spec_changes_.start(profile_.between_specs);
  if (user_traffic_) user_traffic_->start();
  if (units_) plan_time_without_leader();
  if (wind(profile_.chaos)) {
    heal();
    await_convergence();
  }
  count_members();
  counts_[Count::Events] = clock_.events();
  counts_[Count::Entries] = raft_checks_.record().size();
  counts_[Count::KvOperations] = kv_clients_.operations();
  counts_[Count::Leases] = lease_clients_.grants();
  Outcome outcome{violation(), hash_, counts_};
  if (!outcome.violation.empty()) note("world", outcome.violation);
  return outcome;
}

void World::heal() {
  note("world", "heals");
  healed_ = true;
  cut_.clear();
  unreachable_.clear();
  for (auto& [node, health] : health_) health = Health::Up;
  if (rng_.chance(30)) health_["n1"] = Health::Dead;
  for (auto& [name, director] : directors_) director->set_troubled(false);
  if (user_traffic_) user_traffic_->heal();
  if (profile_.mixed_levels) upgrade_all();
  for (const auto& member : members_) {
    member->pause_until(Instant{0});
    member->group_disk().set_latency_max(milliseconds(5));
    member->host_disk().set_latency_max(milliseconds(5));
    member->group_disk().set_full(false);
    member->host_disk().set_full(false);
    if (dead_.contains(member->name())) member->crash();
    if (!member->alive() && !dead_.contains(member->name())) member->start();
  }
  for (const auto& agent : agents_) {
    agent->pause_until(Instant{0});
    if (!agent->alive()) agent->start();
  }
  let_stay_dead();
}

/// In every configuration that is in force somewhere, a majority lives without it, and of the
/// founders, too, even if an order on its way makes voters of the dead; and it is host of no
/// director. No removal is on its way: a leader takes who died this instant for alive.
bool World::may_stay_dead(const Member& member) {
  const std::string& name = member.name();
  if (removed_.contains(name) || name == names_[0] || name == names_[1]) return false;
  const auto too_many = [&](const raft::Configuration& configuration) {
    std::ptrdiff_t dead = 0;
    std::ptrdiff_t living = 0;
    for (const raft::Server& server : configuration.servers) {
      const bool empty = server.voter && !member_named(server.id)->has_log();
      const bool gone =
          empty || server.id == name || dead_.contains(server.id) || removed_.contains(server.id);
      if (gone) ++dead;
      if (!gone && server.voter) ++living;
    }
    return living <= dead;
  };
  if (too_many(founders(names_))) return false;
  return std::ranges::none_of(members_, [&](const auto& one) {
    if (one->removes_somebody()) return true;
    return one->alive() && !one->raft().configuration().servers.empty() &&
           too_many(one->raft().configuration());
  });
}

/// The last ones that may.
void World::let_stay_dead() {
  for (std::size_t i = members_.size(), left = profile_.stay_dead; i > 0 && left > 0; --i) {
    Member& member = *members_[i - 1];
    if (!member.alive() || !may_stay_dead(member)) continue;
    dead_.insert(member.name());
    ++counts_[Count::DeadForEver];
    --left;
    member.crash();
    note(member.name(), "stays dead");
  }
}

const Member* World::only_leader() const {
  const Member* leader = nullptr;
  for (const auto& member : members_) {
    if (!member->leads()) continue;
    if (leader != nullptr) return nullptr;
    leader = member.get();
  }
  return leader;
}

namespace {

/// The last run on the node failed or was cancelled: what its directors hold is for a person to
/// settle. A re-assertion is no new decision, and does not count as the last run.
bool left_to_a_person(const Decisions::Runs& runs, const std::string& node) {
  for (auto run = runs.rbegin(); run != runs.rend(); ++run) {
    if (run->second.node != node || run->second.origin == core::Origin::Reassertion) continue;
    return run->second.state == core::RunState::Failed || run->second.cancelled_by_person;
  }
  return false;
}

/// A person cancelled the newest re-assertion since the incident was opened, or opened again: no
/// other follows, whatever ran since.
bool reassertion_cancelled(const Decisions::Runs& runs, const core::Incident& incident) {
  for (auto id = incident.runs.rbegin(); id != incident.runs.rend(); ++id) {
    const auto run = runs.find(*id);
    if (run == runs.end() || run->second.origin != core::Origin::Reassertion) continue;
    return run->second.cancelled_by_person;
  }
  return false;
}

/// A person cancelled its return, and it has not been taken out anew since.
bool return_cancelled(const Decisions::Runs& runs, const std::string& node) {
  for (auto run = runs.rbegin(); run != runs.rend(); ++run) {
    if (run->second.node != node) continue;
    const bool returned = run->second.origin == core::Origin::Reflex &&
                          run->second.steps.front().means.does == core::Does::PutBack;
    if (returned && run->second.cancelled_by_person) return true;
    const bool took_out = std::ranges::any_of(run->second.steps, [](const auto& step) {
      return step.action == "traffic.isolate" && step.state == core::StepState::Succeeded;
    });
    if (took_out && run->second.origin != core::Origin::Reassertion) return false;
  }
  return false;
}

}  // namespace

/// The first thing that is not as it must be in the end; empty: all is well.
std::string World::not_converged() const {
  const Member* leader = only_leader();
  if (leader == nullptr) return "there is no leader";
  const core::State& state = leader->engine().state();
  for (const auto& member : members_) {
    if (!member->alive()) continue;
    if (profile_.recovers && !raft::is_voter(leader->raft().configuration(), member->name())) {
      return member->name() + " has not become a voter again";
    }
    if (raft::find_server(leader->raft().configuration(), member->name()) == nullptr) continue;
    if (member->raft().commit_index() != leader->raft().commit_index()) {
      return member->name() + " lags";
    }
    if (member->engine().digest() != leader->engine().digest()) {
      return member->name() + " holds another state";
    }
  }
  for (const auto& agent : agents_) {
    if (!leader->hears(agent->name(), agent->speaks_by())) {
      return agent->name() + " is linked to " + agent->speaks_by() + " and not heard";
    }
  }
  for (const auto& request : requests_) {
    if (!request->answered) return "the client's " + request->key + " has no answer";
  }
  if (kv_clients_.waits()) return "a client of the key-value store has no answer";
  if (state.revision == 0) return "there is no spec";
  for (const auto& [key, alert] : state.outbox) {
    const bool may_have_arrived = alert.unanswered > 0 || !alert.sender.empty();
    if (!may_have_arrived) return "the message " + key + " is not delivered";
  }
  if (core::level_to_raise(state, kNewerLevel)) return "the level is not raised";
  for (const auto& [name, node] : state.nodes) {
    if (std::string missing = not_converged(state, name); !missing.empty()) return missing;
  }
  for (const auto& [id, run] : state.runs) {
    if (!state.nodes.contains(run.node) && !core::is_over(run.state)) {
      return "a run on " + run.node + " is open, which no spec names";
    }
  }
  return user_traffic_ ? user_traffic_->not_converged(state) : "";
}

std::string World::not_converged(const core::State& state, const std::string& name) const {
  const core::NodeState& node = state.nodes.at(name);
  const bool up = health_of(name) == Health::Up;
  if (node.verdict != (up ? core::Verdict::Healthy : core::Verdict::Down)) {
    return name + " is called " + std::string(to_string(node.verdict));
  }
  for (const auto& [id, run] : state.runs) {
    if (run.node == name && !core::is_over(run.state)) return "a run on " + name + " is open";
  }
  const bool held = node.weigh_at != core::kNever;  // it is tried again then
  if (held || node.isolation_in_doubt || left_to_a_person(checks_.decisions().ended(), name))
    return "";
  const auto& hosts = core::find_service(state.spec, node.service)->traffic.hosts;
  // Adopted as a person's at one of them: changed by hand, or still held out there from a time when
  // the spec did not name the node or the director.
  const bool found_out = checks_.decisions().revision() > 1 && node.owner == core::Owner::Person;
  const bool apart = found_out || (hosts.size() > 1 && profile_.meddles);
  for (const std::string& host : hosts) {
    const bool out = directors_.at(host)->is_out(name);
    if (apart || out == (node.admin != core::Admin::InService)) continue;
    // It was out already when the spec named this director again: nobody knows who did that.
    const auto hold = node.holds.find(host);
    const bool before = hold != node.holds.end() && hold->second.found != core::ServerAdmin::Ready;
    if (out && before && checks_.decisions().revision() > 1) continue;
    // It missed a restore, and what is down is not put back.
    const bool pending = node.pending_hosts.contains(host);
    if (!up && out && pending) continue;
    if ((pending || node.restoration_in_doubt) && node.incident &&
        reassertion_cancelled(checks_.decisions().ended(), state.incidents.at(*node.incident))) {
      continue;
    }
    return name + " is " + std::string(to_string(node.admin)) + ", but the director of " + host +
           " has it " + (out ? "out" : "in");
  }
  const bool left_out = node.admin == core::Admin::Isolated && node.owner == core::Owner::Fettle;
  if (up && left_out && !return_cancelled(checks_.decisions().ended(), name)) {
    return name + " is healthy and still out";
  }
  return "";
}

bool World::await_convergence() {
  const Instant healed = clock_.now();
  const auto last = std::make_shared<Request>();
  last->key = "last";
  last->command = core::command::Unfreeze{.service = "chat", .by = "sim"};
  requests_.push_back(last);
  ask(last);
  std::string missing = "nothing looked yet";
  while (clock_.now() < healed + kConvergeMax) {
    if (!wind(clock_.now() + milliseconds(500))) return false;
    if (!last->answered && clock_.now() > healed + kProgressMax) {
      checks_.broken("no progress within 20 election timeouts after all healed");
      return false;
    }
    const Member* leader = only_leader();
    if (user_traffic_ && leader != nullptr) user_traffic_->call_operator(leader->engine().state());
    missing = not_converged();
    // Its state is compared only after so many entries.
    if (!checks_.odd().empty()) ask_for(core::command::Unfreeze{.service = "chat", .by = "sim"});
    if (missing.empty()) {
      checks_.at_end(only_leader()->engine());
      std::string wrong = kv_clients_.at_end(only_leader()->engine().state().kv);
      if (!wrong.empty()) checks_.broken(std::move(wrong));
      return checks_.violation().empty();
    }
  }
  checks_.broken("it does not converge after all healed: " + missing);
  return false;
}

}  // namespace fettle::sim
