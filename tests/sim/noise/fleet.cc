// Happy path: users and observers ask the servers → what they see is judged → an opinion → the
// engine. Nothing else ever comes: a verdict `down` or an act ends the seed.
#include "tests/sim/noise/fleet.h"

#include <algorithm>
#include <cstdio>

#include "base/bytes.h"
#include "base/check.h"
#include "core/driver/outage_facts.h"
#include "core/repair/drift.h"
#include "directors/haproxy_log.h"
#include "spec/parse.h"
#include "tests/sim/noise/llm_demand.h"

namespace fettle::sim::noise {
namespace {

constexpr core::Duration kReportTakes = milliseconds(3);
constexpr core::Duration kLookEvery = std::chrono::seconds(1);
constexpr core::Duration kLookCloselyEvery = milliseconds(200);
/// Until the first request: Fettle comes to know its nodes.
constexpr core::Duration kCalm = std::chrono::minutes(1);
constexpr std::array kLoads{0.5, 1.0, 2.0};
/// Where no user gets any answer for about a minute, people must be told, and a node is no worse
/// for being called down: clients that give up while they wait can bring a whole fleet to that.
constexpr Instant kOutage = std::chrono::seconds(55);
/// One fleet in so many has no log of its requests.
constexpr std::uint64_t kUnlogged = 4;

std::string fixed(double number) {
  std::array<char, 32> text{};
  std::snprintf(text.data(), text.size(), "%.2f", number);
  return text.data();
}

}  // namespace

Fleet::Fleet(std::uint64_t seed, const Order& order)
    : order_(order),
      rng_(seed * 0x9e3779b97f4a7c15ULL ^ stable_hash("noise")),
      logged_(seed % kUnlogged != 0) {
  if (order_.llm_case.empty()) {
    if (order_.load == 0) order_.load = kLoads.at(seed % kLoads.size());
    draw_fleet();
  } else {
    if (order_.load == 0) order_.load = 1;
    set_up(llm_case(order_.llm_case));
  }
  for (std::size_t i = 0; i < servers_.size(); ++i)
    servers_by_name_.emplace("s" + std::to_string(i), i);
  for (const char* name : {kAtDirector, "m2", "m3"}) {
    const auto records = observers_.empty() ? records_ : std::make_shared<core::WorkRecords>();
    observers_.push_back(std::make_unique<Observer>(*this, name, records, rng_.split()));
  }
}

void Fleet::draw_fleet() {
  const std::size_t nodes = rng_.between(3, 8);
  draw_engine();
  for (std::size_t i = 0; i < nodes; ++i) {
    const Flaws flaws = flaws_of_next(0.9 + 0.2 * chance_of(rng_));  // no two are equally fast
    servers_.push_back(std::make_unique<ModelServer>(clock_, rng_.split(), engine_kind_, flaws));
  }
  const UsersKind users = draw_users();
  add_users(std::make_unique<DailyDemand>(clock_, rng_.split(), users), users.least_connections);
  lasts_ = std::chrono::hours(24) / nodes;
}

void Fleet::set_up(const LlmCase& llm) {
  rng_ = Rng(rng_.next() ^ stable_hash(llm.name));
  for (const double speed : llm.speeds) {
    const Flaws flaws = flaws_of_next(1 / speed);
    servers_.push_back(std::make_unique<BatchingServer>(clock_, rng_.split(), llm.machine, flaws));
  }
  add_users(std::make_unique<LlmDemand>(clock_, rng_.split(), llm, order_.load), true);
  lasts_ = kCalm + std::chrono::minutes(order_.minutes);
  if (order_.fault == Fault::None) return;
  const Instant fails_at = kCalm + milliseconds(rng_.between(40'000, 55'000));
  clock_.at(fails_at, [this] { fail(); });
  lasts_ = fails_at + std::chrono::minutes(1);
}

void Fleet::fail() {
  servers_.front()->fail(order_.fault, clock_.now());
  requests_at_fault_ = servers_.front()->requests();
  trace("s0", "fails");
}

bool Fleet::is_faulty(const std::string& node) const {
  return node == "s0" && servers_.front()->fault() != Fault::None;
}

/// A hang with many requests is found at once, and no fault takes many more of them.
void Fleet::check_found() {
  constexpr std::size_t kMany = 25;
  constexpr std::uint64_t kMisledMax = 40;
  const Instant took = found_at_.value_or(clock_.now()) - servers_.front()->failed_at();
  counts_[Count::FoundMs] += std::uint64_t(took / milliseconds(1));
  counts_[Count::Misled] += users_->misled();
  const bool hangs = order_.fault == Fault::Hang || order_.fault == Fault::KeepAlive;
  const auto [from, until] = last_pause_;
  const Instant paused =
      std::max(until - std::max(from, servers_.front()->failed_at()), Instant{0});
  if (hangs && requests_at_fault_ >= kMany && took - paused > std::chrono::seconds(3)) {
    violation_ = "a hang with many requests kept its traffic for " + core::to_string(took);
  } else if (users_->misled() > kMisledMax) {
    violation_ = std::to_string(users_->misled()) + " requests went to the faulty node";
  }
}

/// The first server also has the flaws of the order.
Flaws Fleet::flaws_of_next(double slower) const {
  if (!servers_.empty()) return {.slower = slower};
  return {.slower = slower * order_.slower, .errors = order_.errors};
}

void Fleet::add_users(std::unique_ptr<Demand> demand, bool least_connections) {
  users_ = std::make_unique<Users>(clock_, std::move(demand), least_connections, servers_,
                                   [this](std::string_view line) { heard(line); });
}

/// Half of the fleets run what was recorded: one request after the other, and whoever asks for its
/// health waits with them. The others write many answers at once, as vLLM does.
void Fleet::draw_engine() {
  const double alone = double(median_of(recorded_alone().whole).count()) / 1e9;
  double lasts = 0.5 + 2 * chance_of(rng_);  // seconds of a usual answer
  engine_kind_.steps = rng_.chance(50);
  if (engine_kind_.steps) {
    lasts = 5 + 25 * chance_of(rng_);
    engine_kind_.slots = rng_.between(4, 12);
  }
  engine_kind_.waiting_max = rng_.chance(50) ? rng_.between(8, 64) : 100'000;
  engine_kind_.stretch = lasts / alone;
  const bool beside = engine_kind_.steps || rng_.chance(50);
  engine_kind_.beside = beside ? 0.1 + 2 * chance_of(rng_) : engine_kind_.stretch;
}

UsersKind Fleet::draw_users() {
  UsersKind users;
  const double lasts =
      double(median_of(recorded_alone().whole).count()) / 1e9 * engine_kind_.stretch;
  const double each = double(engine_kind_.slots) / lasts;
  users.per_second = order_.load * double(servers_.size()) * each;
  users.least_connections = rng_.chance(50);
  users.clients = rng_.between(5, 50);
  users.patience =
      Instant(static_cast<std::int64_t>((10 + lasts * (2 + 3 * chance_of(rng_))) * 1e9));
  users.sizes = engine_kind_.steps ? 0.8 : 0.3;
  users.errors = rng_.chance(50) ? 0.01 * chance_of(rng_) : 0;
  users.poison = rng_.chance(25) ? chance_of(rng_) : 0;
  return users;
}

core::Spec Fleet::spec() const {
  std::string text = "version: 1\nservices:\n  - name: chat\n    engine: vllm\n    nodes:\n";
  for (const auto& [name, i] : servers_by_name_) {
    text +=
        "      - {name: " + name + ", address: \"10.0.0." + std::to_string(i + 11) + ":8000\"}\n";
  }
  text +=
      "    traffic: {kind: haproxy, hosts: [m1], socket: /run/haproxy/admin.sock, "
      "backend: be_chat, requests: /var/lib/haproxy/fettle.sock}\n";
  if (!order_.divert) text += "    divert: false\n";
  if (!order_.llm_case.empty()) {
    text +=
        "receivers: [{name: oncall, kind: webhook, url: \"http://127.0.0.1/hook\"}]\n"
        "route: {receiver: oncall}\n";
  }
  const spec::Parsed parsed = spec::parse({{"chat.yaml", text}}, spec::Strictness::Apply);
  FETTLE_ASSERT(parsed.spec);
  return *parsed.spec;
}

void Fleet::found() {
  core::command::Found found{"noise", {}};
  for (const auto& observer : observers_) {
    core::MemberFacts facts;
    facts.name = observer->name();
    facts.incarnation = "i-" + observer->name();
    facts.level = core::kEngineLevel;
    found.voters.push_back(std::move(facts));
  }
  apply(std::move(found));
  apply(core::command::RaiseLevel{core::kEngineLevel});
  apply(core::command::ApplySpec{.spec = spec(), .by = "noise"});
}

Outcome Fleet::run() {
  found();
  clock_.after(kCalm, [this] { users_->start(); });
  look_at_director();
  while (violation_.empty() && !outage_ && !isolated_ && clock_.step(lasts_)) {
  }
  if (order_.fault != Fault::None && violation_.empty()) check_found();
  divert({});
  counts_[Count::Events] += clock_.events();
  counts_[Count::Entries] += index_;
  counts_[Count::NodeMinutes] +=
      static_cast<std::uint64_t>(clock_.now() * servers_.size() / std::chrono::minutes(1));
  counts_[Count::Requests] += users_->asked();
  counts_[Count::Refused] += users_->refused();
  counts_[Count::GivenUp] += users_->given_up();
  counts_[Count::RequestMs] += std::uint64_t(users_->waited() / milliseconds(1));
  return {order_.measures ? "" : violation_, hash_, counts_};
}

core::Time Fleet::time_of(Instant when) const { return core::Time{when.count() + 1'000'000'000}; }

void Fleet::apply(core::Command command) {
  const core::Time now = time_of(clock_.now());
  core::LogEntry entry{
      .stamp = now, .wall = core::WallTime{now.ns / 1'000'000}, .command = std::move(command)};
  entry.level = engine_.state().level;
  const core::Applied applied = engine_.apply(Index{++index_}, entry);
  bool again = false;
  for (const core::Effect& effect : applied.effects) {
    if (const auto* told = std::get_if<core::effect::Happened>(&effect)) take(told->event);
    if (std::holds_alternative<core::effect::WatchesChanged>(effect)) again = true;
    if (const auto* due = std::get_if<core::effect::Deliver>(&effect)) {
      clock_.after(kReportTakes, [this, key = due->key] { deliver(key); });
    }
    const auto* perform = std::get_if<core::effect::Perform>(&effect);
    if (perform != nullptr && is_faulty("s0") && is_bad(engine_.state().nodes.at("s0").verdict)) {
      found_at_ = found_at_.value_or(clock_.now());
      isolated_ = true;
    } else if (perform != nullptr && violation_.empty() && !outage_) {
      ++counts_[Count::FalseActs];
      violation_ = "acts on a node that works: " + perform->task.action;
    }
  }
  if (again && !std::exchange(watches_changed_, true)) {
    clock_.after(kReportTakes, [this] { watch(); });
  }
  wake();
}

void Fleet::take(const core::Event& event) {
  note(event.node, event.kind + " " + event.value + " " + event.reason);
  if (event.kind != "verdict.changed" || is_faulty(event.node)) return;
  if (event.value == to_string(core::Verdict::Degraded)) ++counts_[Count::Degraded];
  if (event.value != to_string(core::Verdict::Down)) return;
  if (users_->silence() >= kOutage) {
    ++counts_[Count::Outages];
    outage_ = true;
    return;
  }
  ++counts_[Count::FalseDowns];
  const std::string setting =
      order_.llm_case.empty() ? std::to_string(engine_kind_.slots) + " at once" : order_.llm_case;
  violation_ = event.node + " works and is called down: " + event.reason + "; load " +
               fixed(order_.load) + ", " + setting + ", requests:" + busy_nodes();
}

/// The receiver takes every message.
void Fleet::deliver(const std::string& key) {
  const auto alert = engine_.state().outbox.find(key);
  if (alert == engine_.state().outbox.end()) return;
  if (alert->second.status == core::AlertStatus::Firing) ++counts_[Count::Alerts];
  trace("", "alert: " + alert->second.text);
  apply(core::command::AlertFinished{.key = key, .by = kAtDirector, .reason = ""});
}

std::string Fleet::busy_nodes() const {
  std::string text;
  for (const auto& [name, i] : servers_by_name_) {
    text += " " + name + ":" + std::to_string(servers_[i]->requests());
  }
  return text;
}

void Fleet::wake() {
  const core::Time due = engine_.next_wake();
  if (due == core::kNever || due >= woken_at_) return;
  woken_at_ = due;
  clock_.at(instant_of(due), [this, due] {
    if (woken_at_ != due) return;
    woken_at_ = core::kNever;
    apply(core::command::Wake{});
  });
}

void Fleet::watch() {
  watches_changed_ = false;
  for (const auto& observer : observers_) observer->watch(engine_.watches(observer->name()));
  look_at_director();
}

core::UsersSay Fleet::users_say(const std::string& node) const {
  return requests_.say(node, time_of(clock_.now()));
}

void Fleet::heard(std::string_view line) {
  if (!logged_) return;
  const auto request = directors::haproxy::read_log_line(line, 1);
  FETTLE_ASSERT(request);
  if (requests_.heard(*request, time_of(clock_.now()))) {
    clock_.after(Instant{0}, [this] { look_at_director(); });
  }
  call_probes();
}

void Fleet::probed(const std::string& observer, const core::Sample& sample, core::Outcome counted) {
  if (observer != kAtDirector) return;
  if (requests_.probed(sample, counted)) look_at_director();
}

void Fleet::report(const std::string& observer, core::Opinion opinion) {
  count_bad(observer, opinion);
  clock_.after(kReportTakes, [this, observer, opinion = std::move(opinion)] {
    apply(core::command::Heard({observer, "i-" + observer, {opinion}}));
  });
}

/// The whole host does, and the director with it.
void Fleet::stands_still(const std::string& observer, Instant until) {
  if (observer != kAtDirector) return;
  users_->pause(until);
  if (!found_at_) last_pause_ = {clock_.now(), until};
}

/// Which probe finds something, each time that it begins to.
void Fleet::count_bad(const std::string& observer, const core::Opinion& opinion) {
  std::string all;
  for (const core::ClassOpinion& said : opinion.classes) {
    const Asked asked{{observer, opinion.node}, said.question};
    all += " " + std::string(to_string(said.question.fault_class)) + "=" +
           std::string(to_string(said.grade)) + "/" + std::string(to_string(said.outcome));
    if (!is_bad(said.grade)) {
      bad_.erase(asked);
      continue;
    }
    if (!bad_.insert(asked).second) continue;
    const bool by_users = said.question.from == core::From::Director;
    using core::FaultClass;
    const FaultClass of = said.question.fault_class;
    ++counts_[of == FaultClass::Reachability ? Count::BadPort
              : of == FaultClass::Service    ? Count::BadLive
              : of == FaultClass::Progress   ? Count::BadProgress
              : by_users                     ? Count::BadTraffic
                                             : Count::BadCanary];
  }
  note(observer, opinion.node + all);
}

void Fleet::look_at_director() {
  const std::uint64_t look = ++looks_;
  const auto again = [this, look] {
    if (look == looks_) look_at_director();
  };
  if (observers_.front()->stands_still()) return clock_.after(kLookCloselyEvery, again);
  const core::Time now = time_of(clock_.now());
  if (std::exchange(watched_index_, index_) != index_) {
    watch_ = engine_.director_watches(kAtDirector).at(0);
  }
  const core::DirectorWatch& watch = watch_;
  requests_.watch(watch, now);
  const core::UserRequests::Log log{.path = logged_ ? "requests.sock" : "", .problem = {}};
  divert(watch.diverted);
  const core::DirectorLook seen = users_->look(requests_.needs_requests(now));
  core::DirectorView view = requests_.take(seen, log, now, now);
  if (!order_.llm_case.empty()) judge_outage(watch.service);
  call_probes();
  view.seen = Index{index_};
  auto news = core::news_of(engine_.state(), {kAtDirector, {{watch.service, std::move(view)}}});
  if (!news.views.empty()) {
    for (const auto& [name, server] : news.views.begin()->second.servers) {
      if (server.evidence == core::Evidence::None) continue;
      trace(kAtDirector, "requests to " + name + ": " + std::string(to_string(server.evidence)));
    }
    apply(core::command::Heard(std::move(news)));
  }
  const bool closely = watch.closely || requests_.suspects();
  const core::Time due = now + (closely ? kLookCloselyEvery : kLookEvery);
  clock_.at(instant_of(std::min(due, requests_.poll_due(now))), again);
}

/// Only for LLM traffic: a fleet that the seed draws may really turn most requests away.
void Fleet::judge_outage(const std::string& service) {
  const core::Time now = time_of(clock_.now());
  core::MemberFacts facts = engine_.state().members.at(kAtDirector);
  outage_judge_.judge(requests_.record(), now);
  core::MemberReport found = observers_.front()->warnings();
  found.merge(core::outage_facts(service, requests_.record(), outage_judge_, {}, now));
  if (std::exchange(facts.report, found) == found) return;
  apply(core::command::UpdateMembers{.facts = {std::move(facts)}});
}

void Fleet::divert(const std::set<std::string>& nodes) {
  std::erase_if(diverted_, [&](const auto& one) {
    if (nodes.contains(one.first)) return false;
    const Instant healthy_until =
        is_faulty(one.first) ? servers_.front()->failed_at() : clock_.now();
    counts_[Count::DivertedMs] +=
        std::uint64_t(std::max(healthy_until - one.second, Instant{0}) / milliseconds(1));
    users_->divert(servers_by_name_.at(one.first), false);
    return true;
  });
  for (const std::string& node : nodes) {
    if (is_faulty(node)) found_at_ = found_at_.value_or(clock_.now());
    if (!diverted_.try_emplace(node, clock_.now()).second) continue;
    if (!is_faulty(node)) ++counts_[Count::Diversions];
    users_->divert(servers_by_name_.at(node), true);
  }
}

void Fleet::call_probes() {
  for (const auto& [probe, gap] : requests_.take_calls()) {
    observers_.front()->hurry(probe.first, gap, probe.second);
  }
}

void Fleet::note(const std::string& who, const std::string& what) {
  hash_ = (hash_ ^ stable_hash(who + what)) * 0x100000001b3ULL;
  hash_ = (hash_ ^ static_cast<std::uint64_t>(clock_.now().count())) * 0x100000001b3ULL;
  trace(who, what);
}

void Fleet::trace(const std::string& who, const std::string& what) const {
  if (!order_.tracing) return;
  const double seconds = double(clock_.now().count()) / 1e9;
  std::fprintf(stderr, "%12.3f %-4s %s; requests:%s\n", seconds, who.c_str(), what.c_str(),
               busy_nodes().c_str());
}

}  // namespace fettle::sim::noise
