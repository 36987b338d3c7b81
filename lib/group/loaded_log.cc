#include "group/loaded_log.h"

#include <algorithm>

#include "core/state/codec.h"
#include "raft/configuration.h"

namespace fettle::group {
namespace {

bool may_change_spec(const raft::Entry& entry) {
  if (entry.kind != raft::EntryKind::Command) return false;
  const auto decoded = core::decode_entry(entry.data);
  return !decoded || std::holds_alternative<core::command::ApplySpec>(decoded->command) ||
         std::holds_alternative<core::command::Rollback>(decoded->command);
}

/// All effects but events are dropped, and the state is not compared with that of other voters.
Status apply_alone(core::Engine& engine, const raft::Entry& entry,
                   const std::function<void(const core::Event&)>& on_event = nullptr) {
  if (entry.kind == raft::EntryKind::Configuration) configure(engine, entry);
  if (entry.kind != raft::EntryKind::Command) return {};
  FETTLE_TRY(const core::LogEntry command, core::decode_entry(entry.data));
  if (std::holds_alternative<core::command::StateHash>(command.command)) return {};
  const core::Applied applied = engine.apply(entry.index, command);
  if (applied.halt) return fail(Code::Refused, *applied.halt);
  for (const core::Effect& effect : applied.effects) {
    const auto* happened = std::get_if<core::effect::Happened>(&effect);
    if (happened != nullptr && on_event) on_event(happened->event);
  }
  return {};
}

}  // namespace

bool holds_spec(const raft::Start& loaded) {
  if (loaded.snapshot != nullptr && !loaded.snapshot->data.empty()) {
    const auto state = decode<core::State>(loaded.snapshot->data);
    if (!state || state->revision > 0) return true;  // who cannot read it says so later
  }
  return std::ranges::any_of(loaded.entries, may_change_spec);
}

std::map<std::string, std::string> incarnations_in(const raft::Start& loaded, std::uint32_t level) {
  std::map<std::string, std::string> known;
  const bool has_snapshot = loaded.snapshot != nullptr;
  const Index base = has_snapshot ? loaded.snapshot->meta.index : Index{};
  raft::Configuration before =
      has_snapshot ? loaded.snapshot->meta.configuration : raft::Configuration{};
  for (const raft::Entry& entry : loaded.entries) {
    if (entry.index <= base) continue;
    if (entry.kind == raft::EntryKind::Configuration) {
      raft::Configuration now = raft::configuration_in(entry);
      for (const raft::Server& server : before.servers) {
        if (raft::find_server(now, server.id) == nullptr) known[server.id].clear();
      }
      before = std::move(now);
    } else if (entry.kind == raft::EntryKind::Command) {
      const auto decoded = core::decode_entry(entry.data, level);
      if (!decoded) continue;
      const auto* news = std::get_if<core::command::UpdateMembers>(&decoded->command);
      if (news == nullptr) continue;
      for (const core::MemberFacts& facts : news->facts) {
        if (facts.role == core::MemberRole::Voter) known[facts.name] = facts.incarnation;
      }
    }
  }
  return known;
}

core::Spec spec_at_end(core::Engine engine, const raft::Log& log) {
  const Index first = next(std::max(engine.state().applied, log.base()));
  Index last = log.last_index();
  while (last >= first && !may_change_spec(log.at(last))) --last.value;
  for (Index at = first; at <= last; at = next(at)) {
    if (!apply_alone(engine, log.at(at))) break;
  }
  return engine.state().spec;
}

core::Applied configure(core::Engine& engine, const raft::Entry& entry) {
  const raft::Configuration configuration = raft::configuration_in(entry);
  std::vector<std::string> learners;
  for (const raft::Server& server : configuration.servers) {
    if (!server.voter) learners.push_back(server.id);
  }
  return engine.configure(entry.index, raft::servers_of(configuration), learners);
}

Result<Index> replay(core::Engine& engine, const raft::Start& loaded,
                     const std::function<void(const core::Event&)>& on_event) {
  const raft::Snapshot& snapshot = *loaded.snapshot;
  if (!snapshot.data.empty()) FETTLE_CHECK(engine.load(snapshot.data));
  for (const raft::Entry& entry : loaded.entries) {
    if (entry.index <= engine.state().applied || entry.index <= snapshot.meta.index) continue;
    FETTLE_CHECK(apply_alone(engine, entry, on_event));
  }
  return std::max(snapshot.meta.index,
                  loaded.entries.empty() ? Index{} : loaded.entries.back().index);
}

raft::Persist go_on_alone(core::Engine& engine, Index last, Term term, const core::Survival& said,
                          const core::Address& address) {
  const Index index = engine.keep_only(last, said);
  auto snapshot = std::make_shared<raft::Snapshot>();
  snapshot->meta = {.index = index,
                    .term = term,
                    .configuration = {{{.id = said.survivor, .info = to_string(address)}}},
                    .configuration_index = index};
  snapshot->data = engine.save();
  return {.hard = raft::HardState{term, ""}, .snapshot = snapshot, .compact_to = index};
}

}  // namespace fettle::group
