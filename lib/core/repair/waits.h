// Waits: what the current step of a run waits for: other runs, limits, a freeze. Pure.
#pragma once

#include <optional>
#include <string>

#include "core/repair/limits.h"
#include "core/repair/stops/may_stop.h"
#include "core/state/hold.h"

namespace fettle::core {

/// A step waits for older runs of its node. The isolation of a down node, what a built-in playbook
/// does with traffic, and notices wait only for acts on the same traffic.
bool must_queue(const State& state, const Run& run);

/// The run had taken its step's node out of traffic, and somebody else has put it back.
bool was_put_back(const State& state, const Run& run);

/// An open run of another node has taken it out of traffic, and not put it back.
bool keeps_out(const State& state, const std::string& node);

/// What keeps a host step from being decided now. It waits, as data, until that ends or its own
/// timeout passes. A turn on a GPU is not among these.
std::optional<Hold> why_wait(const State& state, const Run& run, const Ruling& ruling);

/// A step that waits until something comes true.
struct Wait {
  bool over = false;
  std::string reason;    // what it waits for, or why it waits no longer
  std::string late{};    // what was wrong if its time is over first
  bool in_vain = false;  // it will not come true
  Time again = kNever;
};
/// For a node that was restarted its old verdict does not count.
Wait health_wait(const State& state, const Run& run);
Wait idle_wait(const State& state, const Run& run);
Wait standby_wait(const State& state, const Run& run);

/// Why a planned restart leaves its step out: somebody else has the node out of traffic.
std::optional<std::string> why_planned_skips(const State& state, const Run& run,
                                             const Ruling& ruling);

/// Members tell what they think of a node, not each look. So the node has passed a probe `count`
/// times in a row once a quorum has found it well for as long as that many looks take, and for as
/// long as `fall` looks would take to find that it fails.
Wait passes_wait(const State& state, const Run& run);
/// That long, of the playbook's `verify`.
Duration passes_take(const ProbeSpec& probe, std::int64_t count);

/// The last node in service stays there, and its repair goes on. It leaves by the built-in playbook
/// as soon as another node serves.
bool stays_as_last(const Run& run, const Hold& hold);

/// A node is put back only if it is well, or will be, and nobody wants it out.
std::optional<std::string> why_not_put_back(const State& state, const Run& run,
                                            const std::string& name);

}  // namespace fettle::core
