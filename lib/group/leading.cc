// A leader's duties (core/driver/duties.h), carried out: commands are proposed, orders leave by the
// link that reaches their host. And what a limping leader owes the group: to hand over.
#include <algorithm>

#include "core/driver/level_policy.h"
#include "core/state/maintained_hosts.h"
#include "group/voter.h"

namespace fettle::group {

/// Follows what Raft says of this member's role.
void Voter::lead_as_elected() {
  if (raft_.role() != raft::Role::Leader) return duties_.end();
  if (!duties_.elected_in(raft_.term())) duties_.elected(host_.now(), raft_.term());
}

/// It has applied all that the leaders before it left.
void Voter::begin_to_lead() {
  found_engine();
  carry_out(duties_.begin(host_.now()));
  propose_what_is_known();
  tell_finished_alerts();
}

void Voter::found_engine() {
  if (!engine_.state().cluster.empty()) return;
  core::command::Found found{config_.cluster, {}};
  for (const raft::Server& server : raft_.configuration().servers) {
    found.voters.push_back({.name = server.id});
  }
  propose(std::move(found));
}

/// What the members say of themselves, and the spec of this one's files if that counts.
void Voter::propose_what_is_known() {
  std::vector<core::MemberFacts> said{config_.facts};
  for (const raft::Server& server : raft_.configuration().servers) {
    if (const wire::Hello* hello = links_->hello(server.id)) said.push_back(hello->facts);
  }
  carry_out(duties_.hears(std::move(said)));
  if (files_are_spec()) return apply_files();
  if (engine_.state().revision > 0 || !config_.spec) return;
  if (const Status fits = core::check_level(engine_.state(), *config_.spec); !fits) {
    return host_.log(Level::Info, "spec.waits: " + fits.error().what);
  }
  propose(core::command::ApplySpec{
      .spec = *config_.spec, .any_base = false, .by = self() + "'s files"});
}

/// A client asks again by itself. What this member proposed, the next tick proposes again.
void Voter::rejected(const raft::Rejected& rejected) {
  if (callers_.answer(rejected.token, fail(rejected.code, rejected.why))) return;
  duties_.refused(rejected.token == heard_token_);
  refused_ = true;
}

void Voter::tend_duties() {
  if (std::exchange(refused_, false) && leads()) {
    found_engine();
    propose_what_is_known();
  }
  find_silent_peers();
  carry_out(duties_.tick(host_.now()));
}

/// Any frame counts, a ping too: a follower whose disk hangs may not answer Raft. A new leader
/// gives each peer time, but a lost one must be heard before it is back.
void Voter::find_silent_peers() {
  const core::Time now = host_.now();
  std::erase_if(peers_heard_,
                [&](const auto& one) { return now - one.second >= core::Contact::kSilentAfter; });
  for (const auto& [peer, progress] : raft_.progress()) {
    const bool overdue =
        now - core::Time{progress.last_contact.count()} >= core::Contact::kSilentAfter;
    const bool lost = engine_.state().lost.contains(peer);
    duties_.set_silent(now, peer, !peers_heard_.contains(peer) && (overdue || lost));
  }
}

void Voter::keep_calendar(const std::map<std::string, core::Duration>& windows,
                          const std::map<std::string, core::DrillClock>& drills) {
  carry_out(duties_.keep_windows(host_.wall(), windows));
  carry_out(duties_.keep_drills(host_.wall(), drills));
}

void Voter::carry_out(core::Duties::Effects effects) {
  for (core::duties::Effect& effect : effects) {
    if (auto* one = std::get_if<core::duties::Propose>(&effect)) {
      propose(std::move(one->command));
    } else if (const auto* asked = std::get_if<core::duties::Confirm>(&effect)) {
      const std::uint64_t token = next_token_++;
      confirming_.emplace(token, asked->token);
      step(raft::Read{token});
    } else if (auto* order = std::get_if<core::duties::Order>(&effect)) {
      carry_out(*order);
    } else if (auto* recall = std::get_if<core::duties::Recall>(&effect)) {
      carry_out(*recall);
    }
  }
}

void Voter::carry_out(core::duties::Order& order) {
  const core::Task& task = order.task;
  const std::string line =
      "task.dispatched key=" + core::to_string(task.key) + " action=" + task.action;
  host_.log(order.again ? Level::Debug : Level::Info, line);
  if (task.key.host != self()) {
    send_by(order.via, task.key.host, wire::Perform{task, order.finished_below, stamp()});
    return;
  }
  core::HostClock clock = host_clock_;
  const core::Time now = host_.now();
  if (const auto latest = engine_time()) clock.heard(*latest, now, now);
  host_.perform({std::move(order.task), order.finished_below, stamp()}, clock);
}

void Voter::carry_out(core::duties::Recall& order) {
  wire::Cancel cancel{order.key, order.fence, std::move(order.reason)};
  if (order.key.host == self()) return host_.cancel(std::move(cancel));
  send_by(order.via, order.key.host, cancel);
}

/// Engine time is this at most.
std::optional<core::Time> Voter::engine_time() const {
  const bool alone = raft::voters_of(raft_.configuration()).size() == 1;
  const bool own = leads() && (alone || clock_.binds());
  return own ? std::optional(stamp()) : host_clock_.read(host_.now());
}

void Voter::hand_over(const std::function<void()>& done) {
  if (!leads() || raft::voters_of(raft_.configuration()).size() < 2) return done();
  host_.log(Level::Info, "leader.hands_over: this member stops");
  transfer("", [done](const Result<core::ClientAnswer>&) { done(); });
}

/// It asks its peers in turn, since one may not take over.
void Voter::hand_over_for_maintenance() {
  constexpr core::Duration kAgainAfter = std::chrono::seconds(2);
  const core::State& state = engine_.state();
  if (core::maintenance_of(state, self()) == nullptr || host_.now() < hands_over_at_) return;
  const std::vector<std::string> peers = core::voters_beside(state, self());
  if (peers.empty()) return;
  hands_over_at_ = host_.now() + kAgainAfter;
  const std::string& peer = peers[hand_overs_++ % peers.size()];
  host_.log(Level::Info, "leader.hands_over: this host is in maintenance, and asks " + peer);
  transfer(peer, [](const Result<core::ClientAnswer>&) {});
}

void Voter::tend_health(core::Duration lag, std::optional<core::Duration> write) {
  if (!leads()) return limping_.forget();
  if (raft::voters_of(raft_.configuration()).size() < 2) return;
  hand_over_for_maintenance();
  if (!limping_.look(host_.now(), lag, write, patience())) return;
  host_.log(Level::Warn, "leader.limps: its loop or disk took up to " +
                             core::to_string(std::max(lag, write.value_or(core::Duration{0}))) +
                             " for " + core::to_string(Limping::kAfter) + "; it hands over");
  transfer("", [this](const Result<core::ClientAnswer>& answer) {
    if (!answer) host_.log(Level::Warn, "leader.limps: not handed over: " + answer.error().what);
  });
}

}  // namespace fettle::group
