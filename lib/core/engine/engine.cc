#include "core/engine/engine.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "core/cluster/audit.h"
#include "core/cluster/kv.h"
#include "core/cluster/lease.h"
#include "core/cluster/level.h"
#include "core/cluster/member_keys.h"
#include "core/cluster/state_hashes.h"
#include "core/cluster/tokens.h"
#include "core/engine/apply_spec.h"
#include "core/engine/discovery.h"
#include "core/engine/members.h"
#include "core/engine/revisions.h"
#include "core/engine/settle.h"
#include "core/engine/usable.h"
#include "core/health/agreement.h"
#include "core/health/assignment.h"
#include "core/health/at_directors.h"
#include "core/health/calm.h"
#include "core/health/check_trials.h"
#include "core/health/gateway_traffic.h"
#include "core/health/hangs.h"
#include "core/health/history.h"
#include "core/health/incidents.h"
#include "core/health/panic.h"
#include "core/health/quiet.h"
#include "core/health/slo.h"
#include "core/health/starts.h"
#include "core/health/troubles.h"
#include "core/health/verdicts.h"
#include "core/paging/fatal_notice.h"
#include "core/paging/follow_up.h"
#include "core/paging/heartbeat.h"
#include "core/paging/outbox.h"
#include "core/paging/pages.h"
#include "core/planned/drills.h"
#include "core/planned/rollout_orders.h"
#include "core/planned/rollouts.h"
#include "core/repair/director_watches.h"
#include "core/repair/diversions.h"
#include "core/repair/drift.h"
#include "core/repair/ends/end_orders.h"
#include "core/repair/host_maintenance.h"
#include "core/repair/limits.h"
#include "core/repair/maintenance.h"
#include "core/repair/next/without_leader.h"
#include "core/repair/orders.h"
#include "core/repair/parts.h"
#include "core/repair/preflight.h"
#include "core/repair/restarts.h"
#include "core/repair/runs.h"
#include "core/repair/stops/operator_stop.h"
#include "core/repair/traffic.h"
#include "core/repair/weigh.h"
#include "core/state/applying.h"
#include "core/state/codec.h"
#include "core/state/skipped.h"

namespace fettle::core {
namespace {

template <typename... F>
struct overloaded : F... {
  using F::operator()...;
};

ClientAnswer found_group(Applying& ap, const command::Found& command) {
  if (!ap.state.cluster.empty()) return {.text = "already founded"};
  ap.state.cluster = command.cluster;
  ap.state.had_peers = command.voters.size() > 1;
  for (const MemberFacts& voter : command.voters) ap.state.members.emplace(voter.name, voter);
  return {.text = command.cluster};
}

/// Ends the freeze before its time, and wakes the retries that sleep until then. False: there is
/// no such freeze.
bool lift_freeze(State& state, const std::string& service) {
  const auto freeze = std::ranges::find(state.freezes, service, &FreezeState::service);
  if (freeze == state.freezes.end()) return false;
  for (const RunId id : state.open) {
    for (StepProgress& step : state.runs.at(id).steps) {
      if (step.attempt > 0 && step.next_attempt == freeze->until) step.next_attempt = state.now;
    }
  }
  state.freezes.erase(freeze);
  return true;
}

ClientAnswer freeze(Applying& ap, const command::Freeze& command) {
  if (command.length.count() <= 0) return refused(Code::Invalid, "a freeze needs a length");
  if (!command.service.empty() && ap.service(command.service) == nullptr) {
    return refused(Code::NotFound, "no service named " + command.service);
  }
  lift_freeze(ap.state, command.service);
  const auto length_ms = std::chrono::duration_cast<std::chrono::milliseconds>(command.length);
  ap.state.freezes.push_back({command.service, ap.state.now + command.length,
                              WallTime{ap.state.wall.ms + length_ms.count()}, command.by,
                              command.reason});
  touch_all(ap);
  return {.text = freeze_hold(ap.state, command.service)->reason +
                  hosts_not_frozen(ap.state, command.service)};
}

ClientAnswer unfreeze(Applying& ap, const command::Unfreeze& command) {
  touch_all(ap);
  if (!lift_freeze(ap.state, command.service)) return {.text = "nothing was frozen"};
  return {.text = "unfrozen"};
}

/// The clocks of two leaders differ a little: then the wall time stands still. A larger step back
/// is the correction of a wrong clock, and is followed.
void follow_wall_clock(State& state, WallTime wall) {
  constexpr Duration kSkewMax = std::chrono::minutes(10);
  const bool corrected = wall.ms > 0 && wall.ms < state.wall.ms - to_ms(kSkewMax);
  state.wall = corrected ? wall : std::max(state.wall, wall);
  if (corrected) set_drill_books_back(state);
}

/// When something of the node itself falls due.
Time node_due(const State& state, const std::string& name, const NodeState& node) {
  const Time starts = node.start_until.ns == 0 ? kNever : node.start_until;
  return std::min({starts, node.weigh_at, node.mute_at, waiting_due(state, node),
                   maintenance_due(node), reminder_due(state, node), blind_due(state, name, node),
                   unsent_due(state, name, node), node.planned_stop.until, start_due(node),
                   operator_stop_due(state, name), backlog_due(node)});
}

Time due_of_run(const State& state, const RunRow& row) {
  return row.acts_until ? *row.acts_until : run_due(state, row.value());
}

/// The entry is applied, and nobody changes the state any more.
void close_tables(Applying& ap) {
  State& state = ap.state;
  state.nodes.take_back();
  state.incidents.take_back();
  state.runs.take_back();
  if (!ap.bounds.proves) return;
  const auto is_heeded = [&](const NodeRow& row) {
    return row.timed || node_due(state, row.key, row.value()) == kNever;
  };
  FETTLE_ASSERT_MSG(std::ranges::all_of(state.nodes.rows(), is_heeded), "no timer is overlooked");
  FETTLE_ASSERT(state.nodes.briefs_are_true() && state.incidents.briefs_are_true() &&
                state.runs.briefs_are_true());
}

/// Time has moved: freezes end, start periods end, and so does the time for which users' answers
/// outweigh a silent canary.
void pass_time(Applying& ap) {
  for (const RunRow& row : ap.state.runs.rows()) {
    if (!row.open || due_of_run(ap.state, row) > ap.state.now) continue;
    const Run& run = row.value();
    ap.news.nodes.insert({run.node, run.steps[run.step].node});
  }
  const auto thawed = std::erase_if(ap.state.freezes,
                                    [&](const FreezeState& f) { return f.until <= ap.state.now; });
  if (end_quiet_times(ap.state) || thawed > 0) touch_all(ap);
  end_check_trials(ap);
  for (const NodeRow& row : ap.state.nodes.rows()) {
    if (!row.timed || node_due(ap.state, row.key, row.value()) > ap.state.now) continue;
    const std::string& name = row.key;
    NodeState& node = ap.state.nodes.at(name);
    ap.news.nodes.insert(name);
    const Time verdict_due =
        std::min({node.mute_at, node.planned_stop.until, start_due(node), backlog_due(node)});
    if (verdict_due <= ap.state.now || (is_stalled(node) && node.hung_at <= ap.state.now)) {
      update_verdict(ap, name);
      ap.touched.insert(node.service);
    }
    if (node.start_until.ns == 0 || node.start_until > ap.state.now) continue;
    node.start_until = Time{};
    ap.touched.insert(node.service);
  }
}

/// A new level has other rules, so every node is weighed again. From kGateHostReports on, the
/// nodes' own hosts probe them too.
ClientAnswer raise(Applying& ap, const command::RaiseLevel& command) {
  const std::uint32_t before = ap.state.level;
  ClientAnswer answer = raise_level(ap, command);
  if (ap.state.level == before || ap.state.nodes.empty()) return answer;
  const bool adds_observers = before < kGateOwnObserver && ap.state.level >= kGateOwnObserver;
  if (before < kGateHostReports || adds_observers) assign(ap);
  renew_all(ap);
  if (ap.state.level >= kGateTrueReports) tell_lacks(ap);
  return answer;
}

}  // namespace

ClientAnswer Engine::carry_out(Applying& ap, const Command& command) {
  return std::visit(overloaded{
                        [&](const command::Found& c) { return found_group(ap, c); },
                        [&](const command::ApplySpec& c) { return apply_spec(ap, c); },
                        [&](const command::Heard& c) {
                          for (const auto& answer : c.answers) task_finished(ap, answer);
                          for (const auto& report : c.directors) {
                            take_directors(ap, report);
                            warn_of_fatal_requests(ap, report);
                            take_replicas(ap, report);
                          }
                          for (const auto& report : c.opinions) take_opinions(ap, report);
                          return ClientAnswer{};
                        },
                        [&](const command::Wake&) {
                          ap.touched.empty() && is_unsettled(state_) ? take_turns_on(ap)
                                                                     : touch_all(ap);
                          return ClientAnswer{};
                        },
                        [&](const command::Isolate& c) { return isolate(ap, c); },
                        [&](const command::Restore& c) { return restore(ap, c); },
                        [&](const command::Maintain& c) {
                          const auto node = steerable(ap, c.node);
                          const bool needs_none =
                              ap.state.level >= kGateStopTable && ap.state.nodes.contains(c.node);
                          return node || needs_none ? maintain(ap, c) : refused(node.error());
                        },
                        [&](const command::MaintainHost& c) { return maintain_host(ap, c); },
                        [&](const command::RestoreHost& c) { return restore_host(ap, c); },
                        [&](const command::Freeze& c) { return freeze(ap, c); },
                        [&](const command::Unfreeze& c) { return unfreeze(ap, c); },
                        [&](const command::AlertFinished& c) { return alert_finished(ap, c); },
                        [&](const command::Cancel& c) { return cancel(ap, c); },
                        [&](const command::Retry& c) { return retry(ap, c); },
                        [&](const command::Proceed& c) { return let_proceed(ap, c); },
                        [&](const command::Restart& c) { return restart(ap, c); },
                        [&](const command::Stop& c) { return stop_nodes(ap, c); },
                        [&](const command::Start& c) { return start_nodes(ap, c); },
                        [&](const command::RunPlaybook& c) { return run_playbook(ap, c); },
                        [&](const command::SteerRollout& c) { return steer_rollout(ap, c); },
                        [&](const command::SteerDrill& c) { return steer_drill(ap, c); },
                        [&](const command::DrillDue& c) { return drill_due(ap, c); },
                        [&](const command::Rollback& c) { return rollback(ap, c); },
                        [&](const command::PlaybookAsks& c) { return playbook_asks(ap, c); },
                        [&](const command::RaiseLevel& c) { return raise(ap, c); },
                        [&](const command::KvPut& c) { return kv_put(ap, c); },
                        [&](const command::KvDelete& c) { return kv_delete(ap, c); },
                        [&](const command::LeaseGrant& c) { return lease_grant(ap, c); },
                        [&](const command::LeaseRenew& c) { return lease_renew(ap, c); },
                        [&](const command::LeaseRelease& c) { return lease_release(ap, c); },
                        [&](const command::StateHash& c) {
                          take_hash(ap, c);
                          return ClientAnswer{};
                        },
                        [&](const command::UpdateMembers& c) {
                          update_members(ap, c);
                          return ClientAnswer{};
                        },
                        [&](const command::RemoveAgent& c) { return remove_agent(ap, c); },
                        [&](const command::AlertBegun& c) { return alert_begun(ap, c); },
                        [&](const command::Acknowledge& c) { return acknowledge(ap, c); },
                        [&](const command::Resolve& c) {
                          const auto removed = resolve_vanished(ap, c);
                          return removed ? *removed : resolve(ap, c);
                        },
                        [&](const command::Silence& c) { return silence(ap, c); },
                        [&](const command::EndSilence& c) { return end_silence(ap, c); },
                        [&](const command::WindowOpened& c) { return window_opened(ap, c); },
                        [&](const command::WindowClosed& c) { return window_closed(ap, c); },
                        [&](const command::CreateToken& c) { return create_token(ap, c); },
                        [&](const command::RevokeToken& c) { return revoke_token(ap, c); },
                        [&](const command::Join& c) { return use_invitation(ap, c); },
                        [&](const command::RenewCertificate& c) { return may_renew(state_, c); },
                        [&](const command::RevokeKeys& c) { return revoke_keys(ap, c); },
                        [&](const command::Note&) { return ClientAnswer{}; },
                        [&](const command::Accept& c) { return accept(ap, c); },
                    },
                    command);
}

Applied Engine::apply(Index index, const LogEntry& entry) {
  FETTLE_ASSERT_MSG(index > state_.applied, "entries are applied in order, once");
  if (auto why = why_halt(index, entry)) return {.halt = std::move(why)};
  const Index before = state_.applied;
  const Time due = falls_due();  // by the clock as it was: no entry may step over what it reaches
  due_.reset();
  state_.applied = index;
  state_.now = std::max(state_.now, entry.stamp);
  follow_wall_clock(state_, entry.wall);
  Applied applied;
  const bool has_key = !entry.client.empty();
  const std::uint64_t asked = has_key ? ClientTable::digest_of(entry.command) : 0;
  if (auto answered = client_table_.answered(state_, entry.client, asked)) {
    applied.answer = std::move(*answered);
    state_.overdue = due <= state_.now;
    hash_if_due(before, applied);
    return applied;
  }
  Applying ap{.state = state_,
              .index = index,
              .effects = applied.effects,
              .ring = ring_,
              .bounds = bounds_};
  if (due <= state_.now) {
    pass_time(ap);
    touch_all(ap);
  }
  state_.overdue = false;
  const bool new_spec = std::holds_alternative<command::ApplySpec>(entry.command) ||
                        std::holds_alternative<command::Rollback>(entry.command);
  if (new_spec) bytes_.reset();
  Status usable = check(entry.command, entry.client);
  if (usable) usable = check_caller(state_, entry.caller);
  applied.answer = usable ? carry_out(ap, entry.command) : refused(usable.error());
  settle(ap);
  keep_in_audit(ap, entry, applied.answer);
  if (check_client(entry.client)) {
    client_table_.keep(state_, entry.client, applied.answer, asked);
  }
  close_tables(ap);
  hash_if_due(before, applied);
  return applied;
}

Applied Engine::configure(Index index, const std::vector<std::string>& servers,
                          const std::vector<std::string>& learners) {
  FETTLE_ASSERT_MSG(index > state_.applied, "entries are applied in order, once");
  Applied applied;
  due_.reset();
  const Index before = std::exchange(state_.applied, index);
  if (state_.cluster.empty()) return applied;
  Applying ap{.state = state_,
              .index = index,
              .effects = applied.effects,
              .ring = ring_,
              .bounds = bounds_};
  state_.learners = {learners.begin(), learners.end()};
  configure_members(ap, servers);
  settle(ap);
  close_tables(ap);
  hash_if_due(before, applied);
  return applied;
}

Index Engine::keep_only(Index last, const Survival& said) {
  FETTLE_ASSERT_MSG(last >= state_.applied, "the copy ends where its newest entry is");
  const Index index{last.value + kWritesSkipped * generations_ahead(state_, said)};
  std::vector<Effect> effects;
  due_.reset();
  state_.applied = index;
  Applying ap{
      .state = state_, .index = index, .effects = effects, .ring = ring_, .bounds = bounds_};
  core::keep_only(ap, said);
  close_tables(ap);
  return index;
}

std::optional<std::string> Engine::why_halt(Index index, const LogEntry& entry) const {
  const std::uint32_t level = level_needed(state_, entry);
  if (level > supported_) {
    return "entry " + std::to_string(index.value) + ": " + beyond_level(level, supported_);
  }
  const auto* told = std::get_if<command::StateHash>(&entry.command);
  if (told == nullptr) return std::nullopt;
  const auto own = hashes_.find(told->index);
  const auto most = majority_hash(state_, *told);
  if (!most || own == hashes_.end() || own->second == *most) return std::nullopt;
  return "this member's state at index " + std::to_string(told->index.value) +
         " is not that of most members: it hashes to " + std::to_string(own->second) + ", not " +
         std::to_string(*most);
}

std::optional<effect::HashDue> Engine::newest_hash() const {
  if (hashes_.empty()) return std::nullopt;
  return effect::HashDue{hashes_.rbegin()->first, hashes_.rbegin()->second};
}

bool Engine::is_agreed(Index index) const {
  const auto own = hashes_.find(index);
  return own != hashes_.end() && agreed_hash(state_, index) == own->second;
}

void Engine::hash_if_due(Index before, Applied& applied) {
  const Index index = state_.applied;
  if (before.value / bounds_.hash_every == index.value / bounds_.hash_every) return;
  const std::uint64_t hash = digest();
  expect_hashes(state_, index);
  // Earlier releases hash the sentences of level 1 too, so their hashes would differ from ours.
  if (state_.level < kGateFreeWording) return;
  hashes_.emplace(index, hash);
  if (hashes_.size() > kHashesKept) hashes_.erase(hashes_.begin());
  applied.effects.emplace_back(effect::HashDue{index, hash});
}

std::vector<Effect> Engine::outstanding() const {
  std::vector<Effect> effects;
  for (const Run& run : open_runs(state_)) {
    const StepProgress* step = step_of(run);
    if (step == nullptr) continue;
    for (const TaskProgress& part : step->tasks) {
      if (part.state != TaskState::Open) continue;
      if (run.cancelling && !is_halfway(run) && step->means.interruptible) {
        effects.emplace_back(effect::Cancel{part.task.key, part.task.fence, run.cancel_reason});
        continue;
      }
      if (step->abandoned) {
        effects.emplace_back(effect::Cancel{part.task.key, part.task.fence, step->reason});
        continue;
      }
      effects.emplace_back(effect::Perform{part.task});
    }
  }
  return effects;
}

Time Engine::next_wake() const { return is_unsettled(state_) ? state_.now : falls_due(); }

Time Engine::falls_due() const {
  if (!due_) due_ = find_due();
  return *due_;
}

Time Engine::find_due() const {
  if (state_.overdue) return state_.now;
  Time due = std::min({pages_due(state_), outbox_due(state_), preflight_due(state_),
                       follow_up_due(state_), beat_due(state_), quiet_due(state_),
                       rollout_due(state_), budget_due(state_), drill_due_at(state_),
                       diversions_due(state_), end_orders_due(state_), check_trials_due(state_),
                       gateway_traffic_due(state_), host_maintenance_due(state_)});
  for (const FreezeState& freeze : state_.freezes) due = std::min(due, freeze.until);
  for (const RunRow& row : state_.runs.rows()) {
    if (row.open) due = std::min(due, due_of_run(state_, row));
  }
  for (const auto& [service, panic] : state_.panics) due = std::min(due, panic_due(panic));
  for (const NodeRow& row : state_.nodes.rows()) {
    if (row.timed) due = std::min(due, node_due(state_, row.key, row.value()));
  }
  return due;
}

std::vector<Watch> Engine::watches(const std::string& member) const {
  auto all = watches(std::set<std::string>{member});
  return all.empty() ? std::vector<Watch>{} : std::move(all.begin()->second);
}

std::map<std::string, std::vector<Watch>> Engine::watches(
    const std::set<std::string>& members) const {
  return watches_of(state_, members);
}

std::vector<DirectorWatch> Engine::director_watches(const std::string& member) const {
  return core::director_watches(state_, member);
}

std::uint64_t Engine::digest() const {
  Writer writer;
  writer.omits_prose = true;
  writer(state_);
  const std::string bytes = writer.take();
  bytes_ = bytes.size() + writer.omitted;
  return stable_hash_of_much(bytes);
}

Status Engine::check(const Command& command, const std::string& client) const {
  FETTLE_CHECK(check_client(client));
  return check_usable(command);
}

Status Engine::check_room(const Command& command) const {
  const auto* apply = std::get_if<command::ApplySpec>(&command);
  const bool adds = apply != nullptr || std::holds_alternative<command::KvPut>(command) ||
                    std::holds_alternative<command::LeaseGrant>(command);
  if (!adds) return {};
  if (!bytes_) digest();
  if (*bytes_ <= room_) return {};
  if (apply != nullptr && encode(apply->spec).size() < encode(state_.spec).size()) return {};
  constexpr std::size_t kMiB = std::size_t{1024} * 1024;
  return fail(Code::Busy, "the group remembers " + std::to_string(*bytes_ / kMiB) +
                              " MiB, and takes nothing new beyond " + std::to_string(room_ / kMiB) +
                              ": apply a smaller spec, or delete keys of the store");
}

std::string Engine::save() const { return encode(state_); }

Status Engine::load(std::string_view bytes) {
  State head;
  Reader reader(bytes);
  reader(head.now, head.wall, head.applied, head.level);
  if (head.level > supported_) return fail(Code::Refused, beyond_level(head.level, supported_));
  FETTLE_TRY(state_, decode<State>(bytes));
  due_.reset();
  bytes_.reset();
  hashes_.clear();
  client_table_.load(state_);
  return {};
}

}  // namespace fettle::core
