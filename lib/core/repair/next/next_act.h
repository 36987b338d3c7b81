// NextAct: what happens next to a node that does not serve, and when; or why nothing will. It is a
// part of the node's situation. If no act will come, an operator is alerted
// (kGateNoDeadEnd). Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "core/state/state.h"

namespace fettle::core {

struct NextAct {
  enum class What : std::uint8_t {
    Nothing,  // none is needed: it serves, stands by or sleeps, or an operator works on it
    Repair,   // a restart or a playbook runs, or begins by `at`
    Wait,     // it may be starting or busy. At `at` Fettle repairs it, or alerts
    Return,   // it is healthy, and gets traffic again by `at`
    Operator  // no act will come
  };
  What what = What::Nothing;
  Time at = kNever;  // of Nothing and Operator
  /// Whole sentences with the time, or else the reason: `Fettle restarts it at 11:04:20 UTC, unless
  /// it makes progress.` The node is "it". Empty only with What::Nothing.
  std::string text;
  std::string key;  // of the configuration, which changes this: `hang_after`; may be empty
  bool restarts =
      false;           // the text promises that a restart begins by `at`, unless the node recovers
  std::string advice;  // sentences on what the operator can do; may be empty

  /// Both texts, of at most kNextActMax characters apart from names.
  [[nodiscard]] std::string in_full() const { return advice.empty() ? text : text + " " + advice; }
};
inline constexpr std::size_t kNextActMax = 160;

/// `repair`, `wait`, `return`, `operator`, `nothing`.
std::string_view to_string(NextAct::What what);
NextAct next_act(const State& state, const std::string& name);

}  // namespace fettle::core
