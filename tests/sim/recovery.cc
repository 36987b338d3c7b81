// Disks that are lost. One voter's: it comes back empty, and must not be heard. All of them: a
// person recovers the group from an older copy and adds the others anew, while agents, directors
// and holders of leases live on with what the lost group told them.
#include "tests/sim/world.h"

namespace fettle::sim {

/// Only once all know its incarnation: before that nobody can tell that it is another one.
void World::lose_disk(Member& member) {
  const auto knows_it = [&](const auto& other) {
    if (!other->alive()) return dead_.contains(other->name());
    const auto& members = other->engine().state().members;
    const auto known = members.find(member.name());
    return known != members.end() && !known->second.incarnation.empty() &&
           other->raft().durable_index() >= other->engine().state().applied;
  };
  if (!member.alive() || !may_stay_dead(member) || !std::ranges::all_of(members_, knows_it)) return;
  note(member.name(), "loses its disk, and starts empty");
  ++counts_[Count::LostDisks];
  dead_.insert(member.name());
  member.wipe(names_);
  member.start();
}

/// As `fettle snapshot save` does.
void World::take_copy() {
  if (healed_) return;
  const Member* leader = only_leader();
  if (leader == nullptr || leader->engine().state().revision == 0) {
    return clock_.after(milliseconds(100), [this] { take_copy(); });
  }
  note("person", "saves a copy");
  copy_ = leader->engine().save();
  clock_.after(milliseconds(rng_.between(100, 3000)), [this] { lose_group(); });
}

void World::lose_group() {
  constexpr Instant kLeasesOver = milliseconds(2000);  // of those that LeaseClients ask for
  const Instant pause = milliseconds(rng_.between(50, rng_.chance(50) ? 500 : 3000));
  if (clock_.now() + pause >= profile_.chaos) return;
  note("world", "all voters are lost");
  for (const auto& member : members_) {
    dead_.insert(member->name());
    member->crash();
  }
  clock_.after(pause, [this, no_holders = pause > kLeasesOver] { recover(no_holders); });
}

/// The last voter may turn out to be alive, with the log of the lost group.
void World::recover(bool no_holders) {
  Member& survivor = *members_.front();
  note(survivor.name(), "goes on alone from the copy");
  ++counts_[Count::Recoveries];
  const bool one_lives = checks_.generation() == 1 && rng_.chance(50);
  for (const auto& member : members_) {
    one_lives&& member == members_.back() ? member->is_left_behind()
                                          : member->wipe({survivor.name()});
    start_later(*member, milliseconds(rng_.between(1, 300)));
  }
  dead_.clear();
  core::Engine engine(core::kEngineLevel, profile_.bounds);
  FETTLE_ASSERT_MSG(engine.load(copy_).has_value(), "what was saved is readable");
  raft_checks_.begin_anew(survivor.go_on_alone(engine, checks_.generation(), no_holders));
  checks_.recovered(engine);
  if (counts_[Count::Recoveries] > 1) return;
  add_founders();
  if (rng_.chance(30))
    clock_.after(milliseconds(rng_.between(500, 3000)), [this] { lose_group(); });
}

/// The person asks until all are members again.
void World::add_founders() {
  clock_.after(milliseconds(200), [this] { add_founders(); });
  for (const auto& member : members_) {
    const std::string& name = member->name();
    if (raft::find_server(raft_checks_.configuration(), name) != nullptr) continue;
    if (member->left_behind() && !healed_) continue;
    if (member->left_behind()) {
      member->wipe({names_.front()});
      member->start();
    }
    return door(rng_).change({.name = name, .address = to_string(address_of(name))});
  }
}

}  // namespace fettle::sim
