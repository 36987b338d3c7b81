// A member has its own spec files, beside the spec in the log. Where it stands alone these files
// are the spec: applied at the start and whenever they were read again. In a group `fettle apply`
// decides, and the status tells whose files differ.
#include "base/bytes.h"
#include "core/driver/level_policy.h"
#include "core/engine/discovery.h"
#include "core/repair/spec_files.h"
#include "group/voter.h"

namespace fettle::group {

/// A member that others joined since is not alone any more, whatever its file says. Nor do its
/// files count again once the others are gone: they lack all that was applied meanwhile.
bool Voter::files_are_spec() const {
  return config_.files_are_spec && !engine_.state().had_peers &&
         raft_.configuration().servers.size() == 1;
}

void Voter::take_files(core::MemberFacts facts, std::optional<core::Spec> spec,
                       AgentRights rights) {
  facts.report = std::move(config_.facts.report);
  config_.facts = std::move(facts);
  if (spec) config_.spec = std::move(spec);
  config_.agent_rights = std::move(rights);
  tell_facts();
}

void Voter::change_facts(const std::function<void(core::MemberFacts&)>& change) {
  const core::MemberFacts before = config_.facts;
  change(config_.facts);
  if (config_.facts != before) tell_facts();
}

/// To every peer, for any of them may lead next and would commit what it heard last.
void Voter::tell_facts() {
  carry_out(duties_.hears({config_.facts}));
  for (const Peer& peer : acquaintance_.peers()) links_->send(peer.name, acquaintance_.own_hello());
}

void Voter::apply_files() {
  if (!leads() || !files_are_spec() || !config_.spec) return;
  const core::State& state = engine_.state();
  if (const Status fits = core::check_level(state, *config_.spec); !fits) {
    return host_.log(engine_.state().revision > 0 ? Level::Warn : Level::Info,
                     "spec.waits: " + fits.error().what);
  }
  const core::Spec next = core::with_found_nodes(state.spec, *config_.spec);
  const bool in_force = encode(core::with_owed_nodes(state, next)) == encode(state.spec);
  if (state.revision > 0 && in_force) return;
  propose(core::command::ApplySpec{
      .spec = *config_.spec, .removal = core::command::Removal::Keep, .by = self() + "'s files"});
}

/// A person's spec must be what the files say, where these are the spec; they then decide what
/// goes.
Status Voter::fit_to_files(core::Command& command) const {
  auto* apply = std::get_if<core::command::ApplySpec>(&command);
  const bool back = std::holds_alternative<core::command::Rollback>(command);
  if ((apply == nullptr && !back) || !files_are_spec()) return {};
  if (back || !config_.spec || core::digest_of(apply->spec.sources) != config_.facts.files) {
    return fail(Code::Conflict,
                self() + " stands alone, so the files in " + config_.facts.files_in +
                    " are the spec: edit those, then run `systemctl reload fettled`");
  }
  apply->spec = *config_.spec;
  apply->any_base = true;
  using core::command::Removal;
  const bool forced = apply->removal == Removal::Abandon || apply->removal == Removal::Restore;
  if (!forced) apply->removal = Removal::Keep;
  return {};
}

}  // namespace fettle::group
