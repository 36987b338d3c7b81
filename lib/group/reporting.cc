// A voter reports to the leader what its host sees, what it has done, how its messages
// to people fared, and what its state hashes to.
#include <algorithm>

#include "core/cluster/state_hashes.h"
#include "core/state/maintained_hosts.h"
#include "group/loaded_log.h"
#include "group/voter.h"

namespace fettle::group {

/// As a follower; false: there is no way.
bool Voter::tell_leader(const wire::Frame& frame) {
  const std::string& leader = raft_.leader();
  return !leader.empty() && leader != self() && links_->send(leader, frame);
}

/// To the leader: what was on the old way may be lost.
void Voter::way_is_new() {
  host_.way_is_new();
  for (auto& [key, result] : std::exchange(unsent_answers_, {})) answer(key, std::move(result));
  tell_finished_alerts();
  tell_all_links();
  tell_hash();
  tell_agents_of_leader();
}

void Voter::report(std::vector<core::Opinion> opinions) {
  core::command::ReportOpinions report{self(), config_.facts.incarnation, std::move(opinions)};
  if (raft_.leader() == self()) return hears(report);
  tell_leader(wire::Report{std::move(report)});
}

void Voter::report_directors(std::map<std::string, core::DirectorView> views) {
  core::command::ReportDirectors report{self(), std::move(views)};
  if (raft_.leader() == self()) return hears(report);
  tell_leader(wire::Directors{std::move(report)});
}

void Voter::report_replicas(std::map<std::string, core::Replicas> replicas) {
  core::command::ReportDirectors report{.host = self(), .replicas = std::move(replicas)};
  if (raft_.leader() == self()) return hears(report);
  tell_leader(wire::Directors{std::move(report)});
}

/// What is dropped here the next leader asks for, and is answered from the journal.
void Voter::answer(const core::TaskKey& key, core::TaskResult result) {
  if (raft_.leader() == self()) return hears(core::command::TaskFinished{key, std::move(result)});
  if (tell_leader(wire::Answer{key, result})) return;
  unsent_answers_[key] = std::move(result);
  if (unsent_answers_.size() > Callers::kWaitingMax) unsent_answers_.erase(unsent_answers_.begin());
}

/// Whose state is not the others' follows from it (core/cluster/state_hashes.h).
void Voter::tell_hash() {
  const auto own = engine_.newest_hash();
  if (own) tell_leader(wire::Hashed{{self(), own->index, own->hash}});
}

/// While the log does not hold it: its proposal may have been refused.
void Voter::tell_hash_again() {
  const auto own = engine_.newest_hash();
  if (!own) return;
  const core::command::StateHash said{self(), own->index, own->hash};
  if (leads()) return carry_out(duties_.hears(said));
  if (core::is_news(engine_.state(), said)) tell_hash();
}

/// Every voter has the whole outbox, and sends from its own copy.
void Voter::send_alert(const core::effect::Send& order) {
  const core::State& state = engine_.state();
  const auto found = state.outbox.find(order.key);
  if (found == state.outbox.end()) return;  // the same entry brought more than the outbox holds
  const core::Alert& alert = found->second;
  const auto receiver =
      std::ranges::find(state.spec.receivers, alert.receiver, &core::ReceiverSpec::name);
  if (receiver == state.spec.receivers.end()) return;  // the engine finds another one
  host_.deliver({*receiver, alert, order.attempt, alert.page.has_value()});
}

void Voter::alert_finished(core::command::AlertFinished finished) {
  finished.by = self();
  for (Distress* distress : {&no_leader_, &disk_hangs_}) {
    if (!distress->is_own(finished.key)) continue;
    if (finished.result != core::DeliveryResult::Delivered) {
      host_.log(Level::Warn, finished.key + " was not delivered: " + finished.reason);
    }
    return distress->finished(host_.now(), finished);
  }
  finished_alerts_[finished.key] = finished;
  tell_finished(finished);
}

void Voter::tell_finished(const core::command::AlertFinished& finished) {
  if (leads()) return propose(finished);
  tell_leader(wire::Forward{0, "", finished});  // no answer is waited for
}

/// What is not applied here yet: to each new leader, and now and then, for it may have been
/// refused.
void Voter::tell_finished_alerts() {
  told_alerts_ = host_.now();
  for (const auto& [key, finished] : finished_alerts_) tell_finished(finished);
}

void Voter::alert_applied(const core::command::AlertFinished& told) {
  const auto own = finished_alerts_.find(told.key);
  if (own != finished_alerts_.end() && own->second.attempt <= told.attempt) {
    finished_alerts_.erase(own);
  }
}

/// A member that was removed hears no leader, and misses none. Nor does one whose peers are in
/// maintenance, as long as its own users are served.
void Voter::watch_leadership() {
  const bool is_planned = !no_leader_.is_firing() &&
                          host_.wall() < core::leaderless_until(engine_.state()) &&
                          config_.facts.report.outages.empty();
  const bool misses = raft_.leader().empty() && !acquaintance_.is_removed() && !is_planned;
  if (!no_leader_.look(host_.now(), misses, raft_.log().last_index())) return;
  std::string text =
      "The cluster " + config_.cluster + " has had no leader for " +
      core::to_string(Distress::kAfter) +
      ": Fettle isolates no node and runs no playbook. Hosts restart at most their own nodes. " +
      self() + " does not reach:";
  for (const std::string& peer : out_of_reach()) text += " " + peer;
  text += ". To do: start fettled there, or repair the network between them";
  if (!caught_up_ && !config_.why_absent.empty()) text = config_.why_absent;
  send_distress(no_leader_, "cluster.no_leader", text,
                "the cluster " + config_.cluster + " has a leader again");
}

void Voter::watch_disk() {
  const bool hangs = std::exchange(saved_before_, saved_) == saved_ && saved_ < saving_;
  if (!disk_hangs_.look(host_.now(), hangs, raft_.log().last_index())) return;
  send_distress(disk_hangs_, "member.disk_hangs",
                "The disk of " + self() + " has not finished a write for " +
                    core::to_string(Distress::kAfter) +
                    ": Fettle cannot act on that host. To do: repair the disk of its data "
                    "directory, or free space if it is full. If that needs a restart, close this "
                    "alert by hand",
                "the disk of " + self() + " writes again");
}

/// After a start without a leader the engine lacks what the log holds, the newest route too.
void Voter::send_distress(Distress& distress, const std::string& kind, const std::string& trouble,
                          const std::string& over) {
  if (!caught_up_ && !logged_spec_) logged_spec_ = spec_at_end(engine_, raft_.log());
  // A voter that has lost its log knows only the receivers in its own files.
  if (logged_spec_ && !config_.why_absent.empty() && logged_spec_->receivers.empty() &&
      config_.spec)
    logged_spec_ = config_.spec;
  const core::Spec& spec = logged_spec_ ? *logged_spec_ : engine_.state().spec;
  Sending sending = distress.take(spec, trouble + " (" + kind + ")", over);
  const core::Alert& alert = sending.alert;
  host_.log(Level::Warn, kind + " " + std::string(to_string(alert.status)) + ": " + alert.text);
  if (!alert.receiver.empty()) host_.deliver(std::move(sending));
}

}  // namespace fettle::group
