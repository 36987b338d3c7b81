// Measurement: the figures behind a verdict or a diversion, by which an operator can tune its
// limit. No rule depends on them. They are those of the moment of the decision, since each change
// costs a log entry.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace fettle::core {

struct Measurement {
  enum class Of : std::uint8_t {
    Latency,      // seconds that a probe took
    Pause,        // seconds in which waiting requests made no progress
    Slowdown,     // times the usual time of a response
    FailedShare,  // of users' requests, from 0 to 1
    FailedProbes  // in a row
  };
  Of of = Of::Latency;
  double measured = 0;
  std::optional<double> usual;  // nothing: not known
  double limit = 0;
  std::string key;  // of the service, which changes the limit; empty: it is fixed
  friend bool operator==(const Measurement&, const Measurement&) = default;
};
constexpr Measurement::Of enum_last(Measurement::Of /*any*/) {
  return Measurement::Of::FailedProbes;
}

/// `latency_seconds`, `pause_seconds`, `slowdown`, `failed_share`, `failed_probes`.
std::string_view to_string(Measurement::Of of);
/// "pause: 2.1 s, usual 0.2 s, limit 1.4 s (key `probes.traffic.outlier.pause`)".
std::string to_string(const Measurement& measurement);
/// With finite figures of three significant digits, and a short printable key.
Measurement bounded(Measurement measurement);

template <typename Archive>
void fields(Archive& archive, Measurement& one) {
  archive(one.of, one.measured, one.usual, one.limit, one.key);
}

}  // namespace fettle::core
