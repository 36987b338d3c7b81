// Hold: the rule that holds an act back. repair/limits.h applies most of these rules.
#pragma once

#include <cstdint>
#include <string>

#include "core/model/time.h"

namespace fettle::core {

/// What holds an act back; docs/reference/rules.md explains each by its word.
enum class Rule : std::uint8_t {
  Approval,
  Breaker,
  Busy,
  Concurrency,
  CrashedTogether,
  Failback,
  FailedBefore,
  Freeze,
  HoldDown,
  InDoubt,
  LastAnswers,
  LastNode,
  Maintenance,
  MaxIsolated,
  MinHealthy,
  MostAreLate,
  NeverAnswered,
  NoDirector,
  NoService,
  OneAtATime,
  OneSilentNode,
  OnlyHealthy,
  Panic,
  Person,
  Stale,
  StandbyFirst,
  Throttle,
  DivertLimit,
  BackOff,
  GpuTurn,
  NoLeader,
  Obstacle,
};

/// `last_node`.
std::string to_string(Rule rule);

/// One rule that holds an act back, and until when (kNever: until something else changes).
struct Hold {
  Rule rule = Rule::Person;
  std::string reason;
  Time until = kNever;
};

/// `last_node: chat-b is the last node in service`.
std::string to_string(const Hold& hold);

}  // namespace fettle::core
