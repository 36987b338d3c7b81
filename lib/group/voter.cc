// Happy path: an input → Raft → its batch to the disk, its messages to the links, its committed
// entries to the engine, and what that decided to the leader's duties.
#include "group/voter.h"

#include <algorithm>

#include "base/check.h"
#include "group/loaded_log.h"

namespace fettle::group {
namespace {

raft::Config raft_config(const Config& config) {
  raft::Config raft = config.raft;
  raft.self = config.facts.name;
  static_cast<raft::Timing&>(raft) = config.timing.value_or(raft::Timing{});
  raft.seed = config.seed;
  return raft;
}

}  // namespace

Voter::Voter(Config config, const raft::Start& loaded, core::Engine& engine, Host& host)
    : config_(std::move(config)),
      host_(host),
      engine_(engine),
      raft_(raft_config(config_), loaded, raft::Instant{host.now().ns}),
      acquaintance_(config_, raft_, engine.state(), incarnations_in(loaded, engine.supported())),
      duties_(engine, config_.facts.name, config_.contact),
      no_leader_(engine.state(), config_.cluster + "/no_leader-", host.now()),
      disk_hangs_(engine.state(), config_.cluster + "/disk-" + self() + "-", host.now()),
      timing_(config_.timing),
      clock_(host.now()),
      applied_(raft_.commit_index()),
      loaded_index_(raft_.log().last_index()),
      loaded_term_(raft_.log().last_term()),
      leader_heard_(host.now()) {}

void Voter::start(Network& links) {
  links_ = &links;
  const auto& snapshot = raft_.snapshot();
  if (snapshot != nullptr && !snapshot->data.empty()) load(*snapshot);
  if (halted_) return;
  was_member_ = is_member();
  link_to_peers();
  found_if_agreed();
  set_alarm();
}

/// An input that comes while another is carried out waits its turn.
void Voter::step(raft::Input input) {
  inputs_.push_back(std::move(input));
  if (inputs_.size() > 1) return;
  for (; !inputs_.empty() && !halted_; inputs_.pop_front()) {
    host_.before_step(inputs_.front());
    raft::Output output = raft_.step(raft::Instant{host_.now().ns}, std::move(inputs_.front()));
    host_.after_step(output);
    carry_out(std::move(output));
  }
}

void Voter::carry_out(raft::Output output) {
  lead_as_elected();
  if (output.persist) {
    saving_ = output.persist->batch;
    host_.save(*std::move(output.persist));
  }
  if (output.configuration_changed) configuration_changed();
  for (raft::Message& message : output.send) {
    const std::string to = message.to;
    links_->send(to, wire::Raft{std::move(message)});
  }
  for (const raft::Accepted& one : output.accepted) callers_.accepted(one);
  for (const raft::Rejected& one : output.rejected) rejected(one);
  if (output.restore != nullptr) restore(*output.restore);
  for (const raft::Entry& entry : output.committed) {
    if (!halted_) apply(entry);
  }
  if (halted_) return;
  for (const raft::ReadDone& one : output.reads) read_done(one);
  for (const raft::Transferred& one : output.transfers) transferred(one);
  if (raft_.role() == raft::Role::Leader) {
    leader_heard_ = host_.now();
  } else {
    confirming_.clear();
    callers_.leadership_lost();
  }
  if (output.role_changed) follow_leader();
  if (!leads() && raft_.leads_surely() && applied_ >= raft_.commit_index()) begin_to_lead();
  host_.step_is_done();
  if (std::exchange(facts_changed_, false)) drop_other_incarnations();
  callers_.finish_reads(applied_);
  set_alarm();
  compact();
}

void Voter::saved(std::uint64_t batch) {
  saved_ = batch;
  step(raft::Persisted{batch});
}

void Voter::follow_leader() {
  const std::pair now{raft_.leader(), raft_.term()};
  if (std::exchange(followed_, now) == now) return;
  const auto& [leader, term] = now;
  leader_quorum_.reset();
  if (!leader.empty()) ++leader_changes_;
  host_.log(Level::Info, "leader.changed term=" + std::to_string(term.value) +
                             " leader=" + (leader.empty() ? "none" : leader));
  relay_.follows(leader, term);
  way_is_new();
  if (!leader.empty()) ask_new_leader();
}

void Voter::halt(const std::string& why) {
  halted_ = true;
  host_.halt(why);
}

/// Halts if the snapshot is of an engine level beyond this version's.
void Voter::load(const raft::Snapshot& snapshot) {
  const Status loaded = engine_.load(snapshot.data);
  if (!loaded && loaded.error().code == Code::Refused) {
    return halt("the snapshot: " + loaded.error().what);
  }
  FETTLE_ASSERT_MSG(loaded.has_value(), "a snapshot whose checksum is right is readable");
  applied_ = snapshot.meta.index;
  clock_.applied(engine_.state().now, host_.now(), false);
  host_.loaded(snapshot.meta);
  rights_changed();
  host_.watches_changed();
  told_watches_.changed();
}

void Voter::restore(const raft::Snapshot& snapshot) {
  load(snapshot);
  host_.log(Level::Info, "snapshot.restored index=" + std::to_string(snapshot.meta.index.value));
  caught_up();
  log_bytes_ = 0;
  next_snapshot_.reset();
  facts_changed_ = true;
}

/// The engine knows all that the log knew at the start.
void Voter::caught_up() {
  acquaintance_.caught_up();
  caught_up_ = true;
  logged_spec_.reset();
}

/// The command only writes a key or a lease.
static bool is_of_store(const core::Command& command) {
  namespace c = core::command;
  return std::holds_alternative<c::KvPut>(command) ||
         std::holds_alternative<c::KvDelete>(command) ||
         std::holds_alternative<c::LeaseRenew>(command);
}

void Voter::rights_changed() {
  facts_changed_ = true;
  host_.rights_changed();
  tell_agents_of_leader();
}

/// So many `times` the bounds of the log were applied since the last snapshot.
bool Voter::log_has_grown(std::uint64_t times) const {
  const Index last = std::max(compacted_, raft_.snapshot()->meta.index);
  return (applied_.value - last.value) / times >= config_.compact_entries ||
         log_bytes_ / times >= config_.compact_bytes;
}

/// The state was hashed just now. If a snapshot is due, this state is to be it.
void Voter::keep_hashed_state() {
  if (next_snapshot_ && engine_.state().hashes.contains(next_snapshot_->index)) return;
  if (!log_has_grown(1) && decisions_ < config_.compact_decisions) return;
  next_snapshot_ = saved_state();
  decisions_ = 0;
}

/// A log of large entries does not wait for the next hash, only for the answer to the last one.
bool Voter::waits_for_agreement() const {
  const bool hash_comes_in_time =
      log_bytes_ < config_.compact_bytes && engine_.hash_every() <= config_.compact_entries;
  if (next_snapshot_ || hash_comes_in_time) return true;
  const auto own = engine_.newest_hash();
  return own && !engine_.is_agreed(own->index);
}

/// Hands Raft a snapshot once enough was applied since the last: if it can, of a state that most
/// voters agree on. A wrong state in a snapshot would outlast a restart, and spread to followers.
///
/// A removal is followed by a snapshot at once. A new member of the same name must not be sent the
/// time before: it would take itself for the voter that the old one was, and could elect itself.
/// So is a change of address, or a new member would send its replies to the old one.
void Voter::compact() {
  const bool outdated = std::exchange(snapshot_is_outdated_, false);
  if (!acquaintance_.in_group()) return;
  if (outdated) return compact_to(saved_state());
  if (next_snapshot_ && engine_.is_agreed(next_snapshot_->index)) {
    return compact_to(*std::move(next_snapshot_));
  }
  if (!log_has_grown(1)) return;
  if (log_has_grown(2) || !waits_for_agreement()) compact_to(saved_state());
}

void Voter::compact_to(SavedState state) {
  next_snapshot_.reset();
  compacted_ = state.index;
  log_bytes_ -= state.log_bytes;
  step(raft::Compact{state.index, std::move(state.data)});
}

bool Voter::removes_or_moves(const raft::Entry& entry) const {
  if (entry.kind != raft::EntryKind::Configuration) return false;
  const raft::Configuration& before = raft_.configuration_at(Index{entry.index.value - 1});
  const raft::Configuration after = raft::configuration_in(entry);
  return std::ranges::any_of(before.servers, [&](const raft::Server& old) {
    const raft::Server* now = raft::find_server(after, old.id);
    return now == nullptr || now->info != old.info;
  });
}

void Voter::apply(const raft::Entry& entry) {
  applied_ = entry.index;
  log_bytes_ += entry.data.size();
  snapshot_is_outdated_ |= removes_or_moves(entry);
  // An entry of a newer term has replaced whatever was loaded at its place.
  const bool anew = entry.index > loaded_index_ || entry.term > loaded_term_;
  if (anew || entry.index == loaded_index_) caught_up();
  std::optional<core::LogEntry> command;
  if (entry.kind == raft::EntryKind::Command) {
    auto decoded = core::decode_entry(entry.data, engine_.supported());
    if (!decoded && decoded.error().code == Code::Refused) return halt(decoded.error().what);
    FETTLE_ASSERT_MSG(decoded.has_value(), "a committed entry is readable");
    command = *std::move(decoded);
  }
  if (command && !is_of_store(command->command)) ++decisions_;
  host_.before_apply();
  core::Applied applied;
  if (command) applied = engine_.apply(entry.index, *command);
  if (entry.kind == raft::EntryKind::Configuration) applied = configure(engine_, entry);
  if (applied.halt) return halt(*applied.halt);
  host_.applied({entry, command ? &*command : nullptr, applied, anew});
  if (command) command_applied(command->command, leads() && entry.term == raft_.term());
  for (const core::Effect& effect : applied.effects) carry_out(effect, anew);
  carry_out(duties_.decided(applied.effects));
  callers_.applied(entry, applied.answer);
}

/// `own`: this member stamped it, in the term in which it still leads.
void Voter::command_applied(const core::Command& command, bool own) {
  clock_.applied(engine_.state().now, host_.now(), own);
  host_clock_.passed(engine_.state().now, host_.now());
  duties_.applied(command);
  if (const auto* told = std::get_if<core::command::AlertFinished>(&command)) alert_applied(*told);
  // Its own files may have waited for this level.
  if (own && std::holds_alternative<core::command::RaiseLevel>(command)) propose_what_is_known();
  const auto* news = std::get_if<core::command::UpdateMembers>(&command);
  facts_changed_ |= news != nullptr && !news->facts.empty();
}

void Voter::carry_out(const core::Effect& effect, bool anew) {
  if (std::holds_alternative<core::effect::WatchesChanged>(effect)) {
    host_.watches_changed();
    told_watches_.changed();
  } else if (const auto* alert = std::get_if<core::effect::Send>(&effect)) {
    // The message of an entry from before this start may be out already.
    if (alert->by == self() && anew) send_alert(*alert);
  } else if (std::holds_alternative<core::effect::HashDue>(effect)) {
    keep_hashed_state();
    tell_hash();
  } else if (std::holds_alternative<core::effect::RightsChanged>(effect)) {
    rights_changed();
  } else if (const auto* happened = std::get_if<core::effect::Happened>(&effect)) {
    // An agent at a load balancer must not wait for the next tick.
    const std::string& kind = happened->event.kind;
    const bool urgent = kind == "node.diverted" || kind == "node.diversion_ended";
    if (urgent && anew) host_.in_next_turn([this] { tell_agents_watches(); });
  }
}

bool Voter::leads_alone() const {
  return leads() && raft_.configuration().servers.size() == 1 && raft_.progress().empty();
}

void Voter::set_alarm() {
  core::Time at = leads_alone() ? core::kNever : core::Time{raft_.deadline().count()};
  const core::Time wake = duties_.wake_at();
  if (wake != core::kNever) at = std::min(at, host_.now() + (wake - stamp()));
  host_.set_alarm(at);
}

void Voter::on_alarm() {
  if (duties_.wake_at() <= stamp()) carry_out(duties_.wake());
  step(raft::Tick{});
}

void Voter::tick() {
  /// How a message fared, and the state's hash, are told again while the log does not hold them.
  constexpr core::Duration kToldAgainAfter = std::chrono::seconds(2);
  link_to_peers();
  record_new_addresses();
  tend_timing();
  tend_agents();
  tend_duties();
  watch_leadership();
  watch_disk();
  if (host_.now() - told_alerts_ >= kToldAgainAfter) {
    tell_finished_alerts();
    tell_hash_again();
  }
  callers_.give_up_overdue(host_.now());
}

}  // namespace fettle::group
