// Departure: how the gateway leaves a shared address while its host is in maintenance. A moving
// address breaks its connections without a word, so it should move while there are none. Pure.
//
//   Stays -> AwaitsIdle -> HandsOver -> Left
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "gateway/rules/bounds.h"

namespace fettle::gateway {

/// It fails from HandsOver on.
inline constexpr std::string_view kReadyPath = "/fettle/ready";

class Departure {
 public:
  enum class Phase : std::uint8_t {
    Stays,
    AwaitsIdle,  // it serves, and keeps no connection open between requests
    HandsOver,   // it ignores new connections, whose next try reaches the address's new host
    Left         // it serves whoever still comes
  };

  /// `within`: how long it may wait for an idle moment; nothing: its host is not in maintenance.
  /// True: none has come, so all requests must be ended now.
  bool tick(std::optional<core::Duration> within, bool is_idle, core::Time now) {
    if (!within) {
      phase_ = Phase::Stays;
      return false;
    }
    if (phase_ == Phase::Stays) enter(Phase::AwaitsIdle, now);
    if (phase_ == Phase::HandsOver && now - since_ >= kAddressMovesWithin) enter(Phase::Left, now);
    if (phase_ != Phase::AwaitsIdle || (!is_idle && now - since_ < *within)) return false;
    enter(is_followed_ ? Phase::HandsOver : Phase::Left, now);
    return !is_idle;
  }
  /// A program on this host has asked for kReadyPath, as keepalived does.
  void note_follower() { is_followed_ = true; }

  [[nodiscard]] Phase phase() const { return phase_; }
  [[nodiscard]] bool is_ready() const { return phase_ <= Phase::AwaitsIdle; }

 private:
  void enter(Phase phase, core::Time now) {
    phase_ = phase;
    since_ = now;
  }

  Phase phase_ = Phase::Stays;
  core::Time since_;
  bool is_followed_ = false;
};

}  // namespace fettle::gateway
