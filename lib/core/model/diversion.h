// The words of diversions. A diverted node gets no new requests for a while, on a suspicion and
// without a verdict. A load balancer's host suspects (detect/requests/circuit_breaker.h), and the
// group decides (repair/diversions.h).
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "core/model/gates.h"

namespace fettle::core {

/// The `divert` key of a service.
enum class Divert : std::uint8_t { Auto, On, Off };
constexpr Divert enum_last(Divert /*any*/) { return Divert::Off; }
constexpr std::string_view to_string(Divert divert) {
  constexpr std::array<std::string_view, 3> kWords{"auto", "true", "false"};
  return kWords.at(static_cast<std::size_t>(divert));
}

/// Why a node should get no new requests.
enum class DivertCause : std::uint8_t { None, Failures, Waiting, Slow, Canary };
constexpr DivertCause enum_last(DivertCause /*any*/) { return DivertCause::Canary; }
constexpr std::string_view to_string(DivertCause cause) {
  constexpr std::array<std::string_view, 5> kWords{"none", "failures", "waiting", "slow", "canary"};
  return kWords.at(static_cast<std::size_t>(cause));
}
constexpr std::string_view in_plain_words(DivertCause cause) {
  constexpr std::array<std::string_view, 5> kWords{
      "nothing is suspected", "requests fail there, and its peers serve them",
      "requests stall there", "its responses take far longer than usual",
      "its canary got an error or a wrong response"};
  return kWords.at(static_cast<std::size_t>(cause));
}

/// What users' requests have proven of a node, beside peers that serve them.
enum class Conviction : std::uint8_t {
  None,
  Stalled,      // they have stood still for long, and so does a canary: no proof of a hang
  Unavailable,  // nearly all fail with 503 or a 4xx, which a restart is not known to repair
  Errors        // nearly all fail
};
constexpr Conviction enum_last(Conviction /*any*/) { return Conviction::Errors; }

}  // namespace fettle::core
