#include "core/driver/duties.h"

#include <algorithm>
#include <span>

#include "base/check.h"
#include "core/cluster/state_hashes.h"
#include "core/driver/level_policy.h"
#include "core/engine/discovery.h"
#include "core/engine/usable.h"
#include "core/health/verdicts.h"
#include "core/paging/outbox.h"
#include "core/repair/attempts.h"
#include "core/repair/drift.h"

namespace fettle::core {
namespace {

void append(Duties::Effects& to, Duties::Effects more) {
  std::ranges::move(more, std::back_inserter(to));
}

Duties::Effects proposing(Command command) { return {duties::Propose{std::move(command)}}; }

const TaskKey* key_of(const Effect& effect) {
  if (const auto* perform = std::get_if<effect::Perform>(&effect)) return &perform->task.key;
  if (const auto* cancel = std::get_if<effect::Cancel>(&effect)) return &cancel->key;
  return nullptr;
}

std::span<const TaskProgress> tasks_of(const Run& run) {
  const StepProgress* step = step_of(run);
  if (step == nullptr) return {};
  return step->tasks;
}

/// No task that was decided before this index is still open.
Index oldest_open(const State& state) {
  Index oldest{state.applied.value + 1};
  for (const Run& run : open_runs(state)) {
    for (const TaskProgress& part : tasks_of(run)) {
      if (part.state == TaskState::Open) oldest = std::min(oldest, part.task.fence.index);
    }
  }
  return oldest;
}

bool is_open(const State& state, const TaskKey& key) {
  if (!state.open.contains(key.run)) return false;
  return std::ranges::any_of(tasks_of(state.runs.at(key.run)), [&](const TaskProgress& part) {
    return part.state == TaskState::Open && part.task.key == key;
  });
}

}  // namespace

Duties::Duties(const Engine& engine, std::string self, Contact contact)
    : engine_(engine), self_(std::move(self)), contact_(std::move(contact)) {}

void Duties::elected(Time now, Term term) {
  end();
  elected_ = true;
  term_ = term;
  for (const auto& [agent, facts] : reach_.facts()) contact_.down(agent, now);
  reach_.begin(term);
  proposed_facts_.clear();
}

Duties::Effects Duties::begin(Time now) {
  FETTLE_ASSERT(elected_);
  leads_ = true;
  contact_.begin_to_lead(now);
  sent_ = now;
  Effects out = wake();  // the first stamp of its own: from then on it knows how late it is
  append(out, confirm(engine_.outstanding(), false));
  for (auto& [observer, told] : std::exchange(early_, {})) {
    command::ReportOpinions report{observer, told.incarnation, {}};
    for (auto& [node, opinion] : told.opinions) report.opinions.push_back(std::move(opinion));
    hears(report);
  }
  for (auto& [key, result] : std::exchange(early_answers_, {})) {
    hears(command::TaskFinished{key, result});
  }
  append(out, propose_heard());
  for (const auto& [voter, said] : std::exchange(early_hashes_, {})) append(out, hears(said));
  if (const auto own = engine_.newest_hash()) {
    append(out, hears(command::StateHash{self_, own->index, own->hash}));
  }
  return out;
}

void Duties::end() {
  if (!elected_) return;
  elected_ = leads_ = wake_ = raise_ = refused_ = heard_refused_ = false;
  confirming_.clear();
  early_.clear();
  early_answers_.clear();
  early_hashes_.clear();
  asked_.clear();
  hearing_.clear();
}

/// The same may be proposed anew.
void Duties::applied(const Command& command) {
  if (std::holds_alternative<command::Wake>(command)) {
    wake_ = false;
  } else if (std::holds_alternative<command::RaiseLevel>(command)) {
    raise_ = false;  // it is refused if a voter has gone back to an older version meanwhile
  } else if (const auto* heard = std::get_if<command::Heard>(&command)) {
    hearing_.applied();
    heard_refused_ = false;
    for (const command::TaskFinished& done : heard->answers) answered_.insert(done.key);
    while (answered_.size() > kAnsweredMax) answered_.erase(answered_.begin());  // oldest runs
  }
}

void Duties::refused(bool heard) {
  refused_ = true;
  heard_refused_ = heard_refused_ || heard;
}

Duties::Effects Duties::decided(const std::vector<Effect>& effects) {
  if (!leads_) return {};
  Effects out;
  std::vector<Effect> orders;
  for (const Effect& effect : effects) {
    if (key_of(effect) != nullptr) orders.push_back(effect);
    if (const auto* hash = std::get_if<effect::HashDue>(&effect)) {
      append(out, proposing(command::StateHash{self_, hash->index, hash->hash}));
    } else if (const auto* due = std::get_if<effect::Deliver>(&effect)) {
      append(out, find_sender(due->key));
    }
  }
  append(out, confirm(std::move(orders), false));
  append(out, propose_heard());
  return out;
}

/// Who sends the message is committed before it is sent: nobody else does it then, or only knowing
/// that it may have arrived.
Duties::Effects Duties::find_sender(const std::string& key) const {
  const auto alert = engine_.state().outbox.find(key);
  if (alert == engine_.state().outbox.end()) return {};
  return proposing(command::AlertBegun{key, sender_of(engine_.state(), alert->second, self_)});
}

Duties::Effects Duties::confirm(std::vector<Effect> orders, bool again) {
  std::erase_if(orders, [](const Effect& effect) { return key_of(effect) == nullptr; });
  if (orders.empty()) return {};
  confirming_.emplace(++token_, Orders{std::move(orders), again ? ++turn_ : 0});
  return {duties::Confirm{token_}};
}

/// What is not confirmed is sent again by the next tick, or by the next leader.
Duties::Effects Duties::confirmed(std::uint64_t token, bool ok) {
  const auto found = confirming_.extract(token);
  if (found.empty() || !ok || !leads_) return {};
  const std::size_t turn = found.mapped().turn;
  const Index below = oldest_open(engine_.state());
  Effects out;
  for (Effect& effect : found.mapped().decided) {
    const TaskKey key = *key_of(effect);
    const std::string via = is_open(engine_.state(), key) ? way_to(key.host, turn) : "";
    if (via.empty()) continue;  // it was answered meanwhile, or nobody reaches the host now
    if (auto* perform = std::get_if<effect::Perform>(&effect)) {
      perform->task.fence.term = term_;
      out.emplace_back(duties::Order{std::move(perform->task), below, via, turn > 0});
    } else if (auto* cancel = std::get_if<effect::Cancel>(&effect)) {
      cancel->fence.term = term_;
      out.emplace_back(duties::Recall{key, cancel->fence, std::move(cancel->reason), via});
    }
  }
  return out;
}

std::string Duties::way_to(const std::string& host, std::size_t turn) const {
  const auto known = engine_.state().members.find(host);
  const bool agent =
      known != engine_.state().members.end() && known->second.role == MemberRole::Agent;
  return agent ? reach_.via(host, self_, turn) : self_;
}

/// Only differences are proposed: what the engine holds, or was proposed already, is left out.
bool Duties::hears(const command::ReportOpinions& report) {
  if (!engine_.check(command::Heard(report), "")) return false;
  if (!leads_) {
    if (elected_) keep_early(report);
    return false;
  }
  hearing_.take(news_of(engine_.state(), report));
  return hearing_.is_due();
}

/// Whoever heard of the election tells its table once.
void Duties::keep_early(const command::ReportOpinions& report) {
  Told& told = early_[report.observer];
  if (told.incarnation != report.incarnation) told = {report.incarnation, {}};
  for (const Opinion& opinion : report.opinions) {
    if (told.opinions.size() >= kEarlyMax && !told.opinions.contains(opinion.node)) return;
    Opinion& newest = told.opinions[opinion.node];
    if (opinion.sequence >= newest.sequence) newest = opinion;
  }
}

Duties::Effects Duties::propose_heard() {
  auto heard = leads_ ? hearing_.next() : std::nullopt;
  return heard ? proposing(*std::move(heard)) : Effects{};
}

bool Duties::hears(const command::ReportDirectors& report) {
  if (!leads_ || !engine_.check(command::Heard(report), "")) return false;
  command::ReportDirectors news = news_of(engine_.state(), report);
  std::erase_if(news.views, [&](const auto& view) {
    return view.second.seen > engine_.state().applied;  // no host can know that yet
  });
  for (const auto& [service, asked] : news.asked) {
    // A new process counts from zero, so the last counts of the one before cannot wait.
    const Asked before = std::exchange(asked_[report.host][service], asked);
    if (before.process != 0 && before.process != asked.process)
      hearing_.take(command::ReportDirectors{report.host, {}, {{service, before}}});
  }
  news.asked.clear();
  news.replicas = new_replicas(engine_.state(), report);
  hearing_.take(news);
  return hearing_.is_due();
}

/// The counts of all hosts share one entry. A lost leader takes at most this time's with it.
void Duties::tell_asked(Time now) {
  constexpr Duration kAskedEvery = std::chrono::seconds(1);
  if (asked_.empty() || now - asked_told_ < kAskedEvery) return;
  asked_told_ = now;
  for (auto& [host, asked] : std::exchange(asked_, {})) {
    hearing_.take(command::ReportDirectors{host, {}, std::move(asked)});
  }
}

bool Duties::hears(const command::TaskFinished& answer) {
  if (!elected_ || !engine_.check(command::Heard(answer), "")) return false;
  if (!leads_) {
    if (early_answers_.size() < kEarlyMax) early_answers_[answer.key] = answer.result;
    return false;
  }
  const bool news = was_asked(engine_.state(), answer.key) && !answered_.contains(answer.key);
  if (news) hearing_.take(answer);
  return hearing_.is_due();
}

/// Only what the group does not know yet.
Duties::Effects Duties::hears(std::vector<MemberFacts> said) {
  if (!leads_) return {};
  const auto& members = engine_.state().members;
  std::erase_if(said, [&](const MemberFacts& facts) {
    const auto known = members.find(facts.name);
    return !check_facts(facts) || (known != members.end() && known->second == facts);
  });
  return said.empty() ? Effects{} : proposing(command::UpdateMembers{.facts = std::move(said)});
}

Duties::Effects Duties::hears(const command::StateHash& said) {
  if (elected_ && !leads_ && early_hashes_.size() < kEarlyMax) early_hashes_[said.voter] = said;
  const bool news = leads_ && is_news(engine_.state(), said);
  return news ? proposing(said) : Effects{};
}

Duties::Effects Duties::up(Time now, const std::string& member) {
  contact_.up(member, now);
  return leads_ ? confirm(open_at({member}), true) : Effects{};
}

Duties::Effects Duties::down(Time now, const std::string& member) {
  contact_.down(member, now);
  return moved(now, reach_.lost(member));
}

Duties::Effects Duties::hears(Time now, const std::string& voter, const AgentLinks& links) {
  if (!elected_ || links.term != term_) return {};
  std::vector<MemberFacts> linked = links.up;
  std::erase_if(linked, [](const MemberFacts& facts) {
    return facts.role != MemberRole::Agent || !check_facts(facts);
  });
  Effects out = moved(now, reach_.linked(voter, linked, links.whole));
  append(out, moved(now, reach_.unlinked(voter, links.down)));
  return out;
}

/// An order may have gone by the way that is no more.
Duties::Effects Duties::moved(Time now, const Reach::News& news) {
  for (const std::string& agent : news.up) contact_.up(agent, now);
  const auto& members = engine_.state().members;
  for (const std::string& agent : news.down) {
    // The end of a promoted agent's old link may be reported after its new link is up.
    const bool promoted = members.contains(agent) && members.at(agent).role == MemberRole::Voter;
    if (!promoted) contact_.down(agent, now);
  }
  std::set<std::string> asked(news.up.begin(), news.up.end());
  asked.insert(news.moved.begin(), news.moved.end());
  return leads_ && !asked.empty() ? confirm(open_at(asked), true) : Effects{};
}

std::vector<Effect> Duties::open_at(const std::set<std::string>& hosts) const {
  std::vector<Effect> open = engine_.outstanding();
  std::erase_if(open, [&](const Effect& effect) {
    const TaskKey* key = key_of(effect);
    return key == nullptr || !hosts.contains(key->host);
  });
  return open;
}

/// What agents say of themselves and the group does not know; of each not again for a while.
std::vector<MemberFacts> Duties::agents_news(Time now) {
  const State& state = engine_.state();
  std::vector<MemberFacts> news;
  std::erase_if(proposed_facts_,
                [&](const auto& one) { return now - one.second.at >= kNewFactsEvery; });
  for (const auto& [name, facts] : reach_.facts()) {
    const auto known = state.members.find(name);
    if (known != state.members.end() && known->second == facts) continue;
    const auto before = proposed_facts_.find(name);
    const bool again = before != proposed_facts_.end() && before->second.facts == facts;
    const bool waits =
        before != proposed_facts_.end() && (!again || now - before->second.at < kFactsAgainAfter);
    if (waits) continue;
    if (news.size() >= kFactsPerEntry) break;
    proposed_facts_[name] = {facts, now};
    news.push_back(facts);
  }
  return news;
}

Duties::Effects Duties::keep_windows(WallTime now,
                                     const std::map<std::string, Duration>& left) const {
  using std::chrono::seconds;
  constexpr auto kSame = seconds(5);  // clocks differ a little from one leader to the next
  if (!leads_) return {};
  Effects out;
  for (const auto& [name, time] : left) {
    const auto open = engine_.state().windows.find(name);
    const bool is_open = open != engine_.state().windows.end();
    if (time.count() == 0 && is_open) append(out, proposing(command::WindowClosed{name}));
    if (time < seconds(1)) continue;  // the engine ends it by itself
    const Duration known =
        is_open ? std::chrono::milliseconds(open->second.wall_until.ms - now.ms) : Duration{0};
    if (is_open && std::chrono::abs(known - time) <= kSame) continue;
    append(out, proposing(command::WindowOpened{name, time}));
  }
  return out;
}

Duties::Effects Duties::keep_drills(WallTime now,
                                    const std::map<std::string, DrillClock>& clocks) const {
  Effects out;
  if (!leads_) return out;
  for (Command& command : due_by_calendar(engine_.state(), now, clocks)) {
    append(out, proposing(std::move(command)));
  }
  return out;
}

Duties::Effects Duties::tick(Time now) {
  if (!leads_) return {};
  Effects out;
  if (std::exchange(heard_refused_, false)) hearing_.refused();
  if (std::exchange(refused_, false)) wake_ = raise_ = false;
  const auto level = raise_ ? std::nullopt : level_to_raise(engine_.state(), engine_.supported());
  if (level) {
    raise_ = true;
    append(out, proposing(command::RaiseLevel{*level}));
  }
  if (now - sent_ >= kAgainEvery) {
    sent_ = now;
    append(out, confirm(engine_.outstanding(), true));
  }
  // All that was learnt of members is one entry: observers are assigned anew once.
  command::UpdateMembers update = contact_.due(engine_.state(), self_, now);
  update.facts = agents_news(now);
  const bool nothing = update.lost.empty() && update.back.empty() && update.facts.empty();
  if (!nothing) append(out, proposing(std::move(update)));
  tell_asked(now);
  append(out, propose_heard());
  return out;
}

Time Duties::wake_at() const { return leads_ && !wake_ ? engine_.next_wake() : kNever; }

Duties::Effects Duties::wake() {
  if (!leads_ || wake_) return {};
  wake_ = true;
  return proposing(command::Wake{});
}

}  // namespace fettle::core
