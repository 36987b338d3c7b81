// What goes wrong in some profiles alone: disks fill up or are damaged, wall clocks jump, hosts get
// another version, executors are killed at a point of a task.
#include <algorithm>

#include "tests/sim/world.h"

namespace fettle::sim {

/// True: this time it is one of these.
bool World::blow_specially() {
  if (profile_.disk_faults && rng_.chance(15)) {
    rng_.chance(75) ? fill_disk(victim()) : damage_disk(victim());
    return true;
  }
  if (profile_.founding && rng_.chance(15)) {
    lose_disk(victim());
    return true;
  }
  if (profile_.flips && rng_.chance(25)) {
    flip_bit(victim());
    return true;
  }
  if (profile_.mixed_levels && rng_.chance(25)) {
    change_version(victim());
    return true;
  }
  if (profile_.user_traffic && rng_.chance(5)) {
    lose_balancer_host();
    return true;
  }
  if (!profile_.wall_jumps || !rng_.chance(10)) return false;
  jump_wall(victim());
  return true;
}

/// For so long that its last report is out of date when it returns.
void World::lose_balancer_host() {
  const auto& names = newest_spec().services.front().traffic.hosts;
  Host& host = *host_named(names[rng_.between(0, names.size() - 1)]);
  if (std::ranges::any_of(hosts(), [](const Host* one) { return !one->alive(); })) return;
  note(host.name(), "crashes for long");
  host.crash();
  tell_of_death(host.name());
  start_later(host, milliseconds(rng_.between(3000, 9000)));
}

/// The next write ends the process with an exit code that no service manager restarts: somebody
/// makes room, and starts it.
void World::fill_disk(Member& member) {
  if (member.group_disk().full()) return;
  note(member.name(), "has no room left on its disk");
  ++counts_[Count::FullDisks];
  member.group_disk().set_full(true);
  member.host_disk().set_full(true);
  clock_.after(milliseconds(rng_.between(100, 2000)), [this, &member] {
    member.group_disk().set_full(false);
    member.host_disk().set_full(false);
    start_later(member, milliseconds(1));
  });
}

/// What cannot be read is never made shorter in silence: the member stays out.
void World::damage_disk(Member& member) {
  if (!member.alive() || !may_stay_dead(member)) return;
  note(member.name(), "crashes, and its disk is damaged");
  ++counts_[Count::DamagedDisks];
  member.crash(true);
  if (!member.refuses_to_start()) return start_later(member, milliseconds(rng_.between(5, 400)));
  ++counts_[Count::Refusals];
  note(member.name(), "refuses to start");
  dead_.insert(member.name());
}

/// One at a time: two would be a majority.
void World::flip_bit(Member& member) {
  if (!member.alive() || !checks_.odd().empty() || member.engine().state().cluster.empty()) return;
  note(member.name(), "holds another state from now on");
  ++counts_[Count::Flips];
  checks_.is_odd(member.name());
  member.flip_bit();
}

void World::jump_wall(Member& member) {
  const auto days = static_cast<std::int64_t>(rng_.between(0, 20)) - 10;
  const auto ms = static_cast<std::int64_t>(rng_.between(0, 5000)) - 2500;
  const Instant by = rng_.chance(50) ? Instant(milliseconds(ms)) : std::chrono::days(days);
  note(member.name(), "has its wall clock set");
  ++counts_[Count::WallJumps];
  member.jump_wall(by);
}

void World::draw_versions() {
  for (const auto& member : members_) {
    member->install(rng_.chance(75) ? core::kEngineLevel : kNewerLevel);
  }
  if (!rng_.chance(25)) return;
  Member& one = *members_[rng_.between(0, members_.size() - 1)];
  one.install(core::kEngineLevel);
  stays_old_ = one.name();
}

/// A newer version, or by mistake an older one.
void World::change_version(Member& member) {
  if (member.name() == stays_old_ || dead_.contains(member.name())) return;
  const bool old = member.supports() < kNewerLevel;
  if (!old && !rng_.chance(25)) return;
  note(member.name(), old ? "is upgraded" : "is downgraded");
  ++counts_[old ? Count::Upgrades : Count::Downgrades];
  member.crash();
  member.install(old ? kNewerLevel : core::kEngineLevel);
  start_later(member, milliseconds(rng_.between(5, 400)));
}

void World::upgrade_all() {
  for (const auto& member : members_) {
    if (member->supports() == kNewerLevel || member->name() == stays_old_) continue;
    member->crash();
    member->install(kNewerLevel);
  }
}

void World::says_level(const std::string& member, std::uint32_t level) {
  std::uint32_t& highest = said_level_[member];
  highest = std::max(highest, level);
}

/// Only the odd one, or after a downgrade: else the group would have gone where a voter cannot
/// follow.
void World::halts(Member& member, const std::string& why) {
  note(member.name(), "halts: " + why);
  if (why.find("not that of most") != std::string::npos && member.name() == checks_.odd()) {
    ++counts_[Count::OddOnesStopped];
    clock_.after(Instant{0}, [this, &member] {
      member.crash();
      start_later(member, milliseconds(rng_.between(100, 2000)));
    });
    return;
  }
  ++counts_[Count::Halts];
  const bool by_level = why.find("engine level") != std::string::npos;
  if (!by_level || said_level_[member.name()] <= member.supports()) {
    checks_.broken(member.name() + " halts: " + why);
  }
  clock_.after(Instant{0}, [this, &member] {
    member.crash();
    if (dead_.contains(member.name())) return;
    ++counts_[Count::Upgrades];
    member.install(kNewerLevel);
    start_later(member, milliseconds(rng_.between(100, 2000)));
  });
}

void World::may_kill(Host& member) {
  if (healed_ || !rng_.chance(profile_.kill_percent)) return;
  clock_.after(std::chrono::microseconds(rng_.between(0, 3000)), [this, &member] {
    if (!healed_) crash(member);
  });
}

}  // namespace fettle::sim
