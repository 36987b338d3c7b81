// The group loop's numbers. What a member applies again after its start, it counted before: only
// entries beyond those are counted, so that a restart looks like one to a Prometheus server.
#include "daemon/common/overload.h"
#include "daemon/voter/group.h"

namespace fettle::daemon {

void Group::count(const core::LogEntry& entry, const core::Applied& applied) {
  if (const auto* heard = std::get_if<core::command::Heard>(&entry.command)) {
    for (const auto& answer : heard->answers) counts_.count(answer.result);
  }
  for (const core::Effect& effect : applied.effects) {
    const auto* happened = std::get_if<core::effect::Happened>(&effect);
    if (happened != nullptr) counts_.count(happened->event, engine_.state());
  }
}

void Group::metrics(std::function<void(Result<api::GroupMetrics>)> done) {
  const auto answer = [this, done] { to_work([done, numbers = gather()] { done(numbers); }); };
  post_or_refuse(loop_, work_, answer, done);
}

api::GroupMetrics Group::gather() const {
  const raft::Raft& raft = voter_.raft();
  api::GroupMetrics metrics;
  metrics.cluster = voter_.config().cluster;
  metrics.self = self();
  metrics.state = api::state_metrics(engine_.state());
  metrics.events = counts_;
  const bool leader = raft.role() == raft::Role::Leader;
  metrics.raft = {
      .term = raft.term().value,
      .is_leader = leader,
      .has_leader = !raft.leader().empty(),
      .leader_silence = leader ? core::Duration{0} : io::Loop::now() - voter_.leader_heard(),
      .leader_changes = voter_.leader_changes(),
      .commit_index = raft.commit_index().value,
      .applied_index = voter_.applied().value,
      .log_entries = raft.log().last_index().value - raft.log().base().value,
      .pending_writes = voter_.callers().writes(),
      .pending_reads = voter_.callers().reads(),
      .persist = writer_.persist_times(),
      .apply = apply_times_,
      .apply_work = apply_work_};
  for (const Peer& member : voter_.acquaintance().peers()) {
    if (links_ == nullptr) break;
    metrics.peers.push_back({member.name, links_->up(member.name), rtt_ms(member.name)});
  }
  metrics.agent_links = links_ == nullptr ? 0 : links_->agents().size();
  metrics.handshakes = links_ == nullptr ? 0 : links_->agent_handshakes();
  metrics.relays_dropped = voter_.dropped_relays();
  metrics.loop = api::loop_metrics(loop_);
  return metrics;
}

}  // namespace fettle::daemon
