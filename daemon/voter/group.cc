// The group loop as a voter's host: its timers, its disk, and its messages to the work loop.
#include "daemon/voter/group.h"

#include <algorithm>

#include "base/check.h"
#include "core/driver/firing_alerts.h"
#include "daemon/common/delivery.h"
#include "daemon/common/log.h"
#include "group/fallback.h"
#include "io/loop/service.h"

namespace fettle::daemon {

Group::Group(io::Loop& loop, io::Loop& work, io::Worker& disk, store::GroupStore& store,
             group::Config config, const store::LoadedGroup& loaded,
             std::shared_ptr<io::TlsContext> tls, GroupEvents events)
    : loop_(loop),
      work_(work),
      events_(std::move(events)),
      voter_(std::move(config), loaded, engine_, *this),
      writer_(loop, disk, store, [this](std::uint64_t batch) { voter_.saved(batch); }),
      readers_(loop, work, engine_, self(), readers_ask()),
      windows_(loop, disk),
      alarm_(loop),
      sweeper_(loop),
      watches_pause_(loop) {
  if (voter_.config().alone || !voter_.config().stores) return;
  links_ = std::make_unique<Links>(loop, std::move(tls), link_events());
}

/// The voter sees each hello first. An outdated member may still show that a cluster exists, so
/// that no second one is founded, and the announcement of a takeover names no level.
LinkEvents Group::link_events() {
  LinkEvents events = voter_.link_events();
  for (auto* on_hello : {&events.on_hello, &events.on_agent_hello}) {
    *on_hello = [this, meet = std::move(*on_hello)](const wire::Hello& hello) -> Status {
      FETTLE_CHECK(meet(hello));
      return outdated_.check(io::Loop::now(), hello.facts);
    };
  }
  return events;
}

Group::~Group() = default;

Status Group::start(const std::optional<io::SockAddress>& listen) {
  voter_.start(links_ == nullptr ? nobody_ : *links_);
  if (links_ != nullptr) {
    FETTLE_ASSERT(listen.has_value());
    FETTLE_CHECK(links_->listen(*listen));
    links_->connect_all();
  }
  tell_watches();
  set_resting(false);
  return {};
}

void Group::set_resting(bool rests) {
  constexpr core::Duration kTickEvery = std::chrono::milliseconds(250);
  if (std::exchange(rests_, rests) == rests && sweeper_.active()) return;
  sweeper_.start_ticking(rests ? std::chrono::seconds(1) : kTickEvery, [this] { sweep(); });
}

void Group::sweep() {
  constexpr core::Duration kRestsAfter = std::chrono::seconds(3);
  set_resting(voter_.leads_alone() && (links_ == nullptr || links_->agents().empty()) &&
              now() - apply_began_ >= kRestsAfter);
  voter_.tend_health(loop_.lag(), writer_.take_slowest_save(voter_.patience()));
  voter_.tick();
  restore_alerts_if_due();
  if (!voter_.leads() || !windows_.due()) return;
  const core::Spec& spec = engine_.state().spec;
  const auto left = windows_.left(spec.maintenance);
  voter_.keep_calendar(left, windows_.clocks(spec.drills));
}

/// A new leader begins at once. The read is linearizable: a leader that was frozen and replaced
/// would fire alerts again that its successor has resolved.
void Group::restore_alerts_if_due() {
  constexpr core::Duration kEvery = std::chrono::seconds(30);
  if (!voter_.leads()) restore_alerts_at_ = {};
  if (!voter_.leads() || now() < restore_alerts_at_) return;
  restore_alerts_at_ = now() + kEvery;
  const core::State& known = engine_.state();
  if (known.pages.empty() || std::ranges::none_of(known.spec.receivers, alerts::forgets_alerts)) {
    return;
  }
  voter_.read(true, [this](const Status& confirmed) {
    if (!confirmed || !voter_.leads()) return;
    const core::State& state = engine_.state();
    std::vector<alerts::Restore> firing;
    for (const core::ReceiverSpec& receiver : state.spec.receivers) {
      if (!alerts::forgets_alerts(receiver)) continue;
      for (const core::Alert& alert : core::firing_alerts(state, receiver.name)) {
        firing.push_back({receiver, delivery_without_json(state, alert)});
        firing.back().delivery.cluster = voter_.config().cluster;
      }
    }
    to_work([this, firing = std::move(firing)] { events_.restore_alerts(firing); });
  });
}

void Group::to_work(std::function<void()> message) {
  FETTLE_ASSERT_MSG(work_.post(std::move(message)), "the work loop's mailbox is full");
}

void Group::at_end_of_turn(std::function<void()> task) {
  loop_.before_waiting([task = std::move(task), alive = std::weak_ptr(alive_)] {
    if (!alive.expired()) task();
  });
}

void Group::set_alarm(core::Time at) {
  if (!voter_.config().stores) return;  // or an only voter would elect itself
  if (at == core::kNever) return alarm_.stop();
  alarm_.start(at - now(), [this] { voter_.on_alarm(); });
}

void Group::log(group::Level level, const std::string& line) {
  if (level == group::Level::Warn) return log::warn(line);
  level == group::Level::Info ? log::info(line) : log::debug(line);
}

void Group::halt(const std::string& why) {
  log::fatal(why + "; this member ends", kExitEngineHalted);
}

void Group::parse(core::Spec spec, std::function<void(Result<core::Spec>)> done) {
  to_work([this, files = std::move(spec.sources), done = std::move(done)] {
    events_.parse(files, [this, done](const api::ParseOutcome& parsed) {
      loop_.post_always([done, parsed] {
        if (parsed.spec) return done(*parsed.spec);
        done(fail(Code::Invalid, parsed.errors.empty() ? "no spec" : parsed.errors.front()));
      });
    });
  });
}

void Group::extract_changed(const std::string& extract) {
  to_work([this, extract, spare = group::fallback_of(engine_.state(), self()).spare] {
    events_.extract(extract, spare);
  });
}

void Group::way_is_new() {
  const raft::Raft& raft = voter_.raft();
  to_work([this, leader = raft.leader(), generation = engine_.state().generation,
           term = raft.term()] { events_.leader_changed(leader, generation, term); });
}

void Group::perform(core::OrdersIn::Order order, core::HostClock clock) {
  to_work([this, order = std::move(order), clock] { events_.perform(order, clock); });
}

void Group::cancel(wire::Cancel order) {
  to_work(
      [this, order = std::move(order)] { events_.cancel(order.key, order.fence, order.reason); });
}

void Group::deliver(group::Sending sending) {
  alerts::Delivery delivery =
      delivery_of(engine_.state(), sending.alert, [this](Index index) { return term_at(index); });
  delivery.cluster = voter_.config().cluster;
  delivery.lasts = sending.lasts;
  to_work([this, to = std::move(sending.receiver), attempt = sending.attempt,
           delivery = std::move(delivery)] { events_.deliver(to, attempt, delivery); });
}

void Group::agent_reads(const std::string& agent, const wire::ReadState& asked) {
  readers_.agent_reads(agent, asked);
}

void Group::before_apply() {
  worked_before_ = io::thread_worked();
  apply_began_ = now();
  if (rests_) set_resting(false);
}

void Group::applied(const group::AppliedEntry& news) {
  remember_term(news.entry);
  if (news.entry.kind == raft::EntryKind::Noop) return tell_new_leader(news.entry, news.anew);
  if (news.command != nullptr) {
    apply_times_.observe(now() - apply_began_);
    apply_work_.observe(io::thread_worked() - worked_before_);
  }
  if (news.command != nullptr && news.anew) count(*news.command, news.applied);
  for (const core::Effect& effect : news.applied.effects) {
    if (const auto* happened = std::get_if<core::effect::Happened>(&effect)) {
      if (news.anew) log::event(happened->event);
      told_events_.push_back(happened->event);
    } else if (const auto* changed = std::get_if<core::effect::KvChanged>(&effect)) {
      told_kv_.push_back(*changed);
    }
  }
}

/// A term's first entry says that it has a leader, under the same id on every member. Whoever
/// applies it again later knows only that there was one.
void Group::tell_new_leader(const raft::Entry& first, bool anew) {
  const raft::Raft& raft = voter_.raft();
  told_events_.push_back({.index = first.index,
                          .at = anew ? io::Loop::wall_now() : engine_.state().wall,
                          .kind = "leader.changed",
                          .value = first.term == raft.term() ? raft.leader() : "",
                          .reason = "term " + std::to_string(first.term.value)});
}

void Group::loaded(const raft::SnapshotMeta& snapshot) {
  term_starts_ = {{snapshot.index, snapshot.term}};
  told_kv_.clear();
  to_work([this, revision = engine_.state().kv.revision] { events_.kv_restored(revision); });
}

void Group::rights_changed() {
  to_work([this, rights = engine_.state().rights] { events_.rights(rights); });
}

void Group::step_is_done() {
  tell_watches();
  if (!told_events_.empty()) {
    to_work([this, events = std::exchange(told_events_, {})] { events_.happened(events); });
  }
  if (!told_kv_.empty()) {
    to_work([this, changes = std::exchange(told_kv_, {})] { events_.kv_changed(changes); });
  }
}

/// A table of thousands of nodes costs both loops much, and in a mass outage each entry changes it.
/// So one is on its way at a time, and a pause follows that grows with what it took.
void Group::tell_watches() {
  if (watches_on_way_ || !std::exchange(watches_owed_, false)) return;
  watches_on_way_ = true;
  const auto arrived = [this, began = now()] {
    constexpr core::Duration kPauseMax = std::chrono::milliseconds(200);
    watches_pause_.start(std::min((now() - began) * 2, kPauseMax), [this] {
      watches_on_way_ = false;
      tell_watches();
    });
  };
  to_work([this, arrived, watches = engine_.watches(self())]() mutable {
    events_.watches(std::move(watches));
    loop_.post_always(arrived);
  });
}

}  // namespace fettle::daemon
