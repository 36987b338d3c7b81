// The status of a voter and of its group, for people.
#include <algorithm>

#include "core/driver/level_policy.h"
#include "core/repair/spec_files.h"
#include "daemon/voter/group.h"
#include "spec/up_service.h"

namespace fettle::daemon {
namespace {

double in_ms(raft::Instant time) { return std::chrono::duration<double, std::milli>(time).count(); }

/// Members can go back to the previous release for as long as this note stands.
void note_level(const core::State& state, api::GroupStatus& status) {
  if (state.members.empty() || state.level >= core::kEngineLevel) return;
  const auto why = core::why_no_raise(state, core::kEngineLevel);
  if (!why) return;
  status.notes.push_back("the engine level is " + std::to_string(state.level) + ", not yet " +
                         std::to_string(core::kEngineLevel) + ": " + *why);
}

void add_sources(const Links& links, api::GroupStatus& status) {
  auto sources = links.sources();
  for (api::MemberStatus& one : status.members)
    one.connects_from.assign(sources[one.name].begin(), sources[one.name].end());
}

}  // namespace

std::int64_t Group::stale_ms() const {
  if (voter_.leads()) return 0;
  const core::Duration stale = io::Loop::now() - voter_.leader_heard();
  return std::chrono::duration_cast<std::chrono::milliseconds>(stale).count();
}

void Group::remember_term(const raft::Entry& entry) {
  constexpr std::size_t kTermsKept = 1024;
  if (!term_starts_.empty() && term_starts_.rbegin()->second == entry.term) return;
  term_starts_.emplace(entry.index, entry.term);
  if (term_starts_.size() > kTermsKept) term_starts_.erase(term_starts_.begin());
}

Term Group::term_at(Index index) const {
  const auto next = term_starts_.upper_bound(index);
  return next == term_starts_.begin() ? Term{} : std::prev(next)->second;
}

api::GroupStatus Group::status() const {
  const raft::Raft& raft = voter_.raft();
  const core::State& state = engine_.state();
  api::GroupStatus status;
  status.cluster = voter_.config().cluster;
  status.generation = state.generation;
  status.term = raft.term().value;
  status.leader = raft.leader();
  status.commit_index = raft.commit_index().value;
  status.self = self();
  for (const raft::Server& member : raft.configuration().servers) {
    const bool me = member.id == self();
    api::MemberStatus one{.name = member.id,
                          .role = member.voter ? "voter" : "learner",
                          .address = voter_.config().alone ? "" : member.info};
    const auto facts = state.members.find(member.id);
    if (facts != state.members.end()) {
      one.zone = facts->second.zone;
      one.version = facts->second.version;
    }
    one.state = me                           ? std::string(raft::to_string(raft.role()))
                : member.id == raft.leader() ? "leader"
                                             : "follower";
    const bool linked = !me && links_ != nullptr;
    if (!me && !(linked && links_->up(member.id))) one.state = "unreachable";
    if (linked) one.rtt_ms = rtt_ms(member.id);
    status.members.push_back(std::move(one));
  }
  tell_timing(status);
  for (const auto& [name, facts] : state.members) {
    if (facts.role != core::MemberRole::Agent) continue;
    status.members.push_back({.name = name,
                              .role = std::string(to_string(facts.role)),
                              .zone = facts.zone,
                              .state = state.lost.contains(name) ? "lost" : "live",
                              .version = facts.version});
  }
  if (links_ != nullptr) add_sources(*links_, status);
  if (std::string note = outdated_.note(io::Loop::now()); !note.empty())
    status.notes.push_back(std::move(note));
  if (raft.leader().empty())
    status.notes.emplace_back("no leader is known: this member isolates and restores no node");
  if (!voter_.acquaintance().in_group()) {
    std::string others;
    for (const std::string& peer : voter_.out_of_reach())
      others += (others.empty() ? "" : ", ") + peer;
    status.notes.push_back(self() + " has no cluster yet: it waits " +
                           (others.empty() ? "to be added (fettle member add)" : "for " + others));
  } else if (voter_.acquaintance().is_removed()) {
    status.notes.push_back(self() + " was removed from the cluster: stop its daemon");
  }
  for (const char* label : {"note", "warning"})
    std::ranges::copy(spec::up_comments(state.spec.sources, label),
                      std::back_inserter(status.notes));
  tell_files(status);
  // Without a leader the notice does not reach the state, where tell_files() finds it.
  const std::string& notice = voter_.takeover_notice();
  if (!notice.empty() && std::ranges::count(status.notes, notice) == 0)
    status.notes.push_back(notice);
  note_level(state, status);
  return status;
}

std::string Group::summary() const {
  const raft::Raft& raft = voter_.raft();
  const core::State& state = engine_.state();
  const auto counted = [](std::ptrdiff_t count, const std::string& what) {
    return std::to_string(count) + " " + what + (count == 1 ? "" : "s");
  };
  const auto down = std::ranges::count_if(
      state.nodes, [](const auto& node) { return node.second.verdict == core::Verdict::Down; });
  const auto open = std::ranges::count_if(
      state.incidents, [](const auto& one) { return !one.second.resolved_at.has_value(); });
  std::string text = raft.leader().empty()     ? "no leader is known"
                     : raft.leader() == self() ? "leader"
                                               : "follower of " + raft.leader();
  text += ", " + counted(std::ssize(state.nodes), "node");
  if (down > 0) text += " (" + std::to_string(down) + " down)";
  return text + ", " + counted(open, "open incident");
}

void Group::tell_files(api::GroupStatus& status) const {
  const core::State& state = engine_.state();
  for (const core::ServiceSpec& service : state.spec.services) {
    for (const core::NodeSpec& node : service.nodes) {
      if (node.role != core::NodeRole::Leaving) continue;
      status.notes.push_back(node.name +
                             " is not in the files any more. Fettle holds it out of traffic, so "
                             "it stays until it is back. If it is gone for good: fettle apply "
                             "--prune --force abandon -f " +
                             (voter_.files_are_spec() ? voter_.config().facts.files_in : "FILES"));
    }
  }
  const std::uint64_t applied = core::digest_of(state.spec.sources);
  for (const auto& [name, facts] : state.members) {
    if (!facts.problem.empty()) {
      status.notes.push_back(facts.problem);
    } else if (facts.edited) {
      status.notes.push_back("the files of " + name +
                             " were edited and are not in use yet: run `systemctl reload fettled`" +
                             (state.members.size() > 1 ? " there" : ""));
    }
    const bool differ = facts.files != 0 && facts.files != applied;
    if (!differ || state.revision == 0 || voter_.files_are_spec()) continue;
    status.notes.push_back(name + "'s files differ from revision " +
                           std::to_string(state.revision) + ": fettle apply -f " + facts.files_in);
  }
}

std::optional<double> Group::rtt_ms(const std::string& peer) const {
  const auto round = links_->up(peer) ? links_->round_trip(peer) : std::nullopt;
  return round ? std::optional(in_ms(*round)) : std::nullopt;
}

void Group::tell_timing(api::GroupStatus& status) const {
  const auto quorum = voter_.quorum_round_trip();
  if (quorum) status.quorum_rtt_ms = in_ms(*quorum);
  status.election_timeout = voter_.timing().election_timeout;
  status.heartbeat = voter_.timing().heartbeat;
  status.timing_set = voter_.config().timing.has_value();
}

}  // namespace fettle::daemon
