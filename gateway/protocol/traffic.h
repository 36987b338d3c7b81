// What the gateway measures of users' requests. Each count is since the start of its process.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace fettle::gateway {

/// Of a service, or of one of its servers. Only inference counts.
struct TokenTotals {
  /// An estimate: a stream counts by its events, and is raised to its usage if it has one.
  std::uint64_t output = 0;
  std::uint64_t prompt = 0;             // of the responses that have a usage
  std::optional<std::uint64_t> cached;  // of those; nothing: no response has had such a count
};

struct ServerTraffic {
  TokenTotals tokens;
  std::uint64_t saved = 0;  // requests whose first failed attempt was here, as is the next
  std::uint64_t lost = 0;
  std::uint64_t waiting = 0;         // now: streams that have no token yet
  std::uint64_t first_tokens = 0;    // of streams
  std::uint64_t first_token_us = 0;  // their sum, each from the start of its attempt
};

// Upper bounds in seconds: those of OpenTelemetry's conventions for generative AI, and some longer
// ones. They are part of the protocol.
inline constexpr std::array kDurationBounds{0.01,  0.02,  0.04,   0.08,   0.16,  0.32,
                                            0.64,  1.28,  2.56,   5.12,   10.24, 20.48,
                                            40.96, 81.92, 163.84, 327.68, 655.36};
inline constexpr std::array kFirstTokenBounds{0.001, 0.005, 0.01, 0.02, 0.04, 0.06, 0.08,
                                              0.1,   0.25,  0.5,  0.75, 1.0,  2.5,  5.0,
                                              7.5,   10.0,  20.0, 40.0, 80.0, 160.0};
inline constexpr std::array kPerTokenBounds{0.01, 0.025, 0.05, 0.075, 0.1, 0.15, 0.2,
                                            0.3,  0.4,   0.5,  0.75,  1.0, 2.5};

struct Buckets {
  std::vector<std::uint64_t> counts;  // not cumulative; the zeros at the end are left out
  std::uint64_t sum_us = 0;
};

/// The times of the requests that have these three in common.
struct RequestTimes {
  std::string operation;  // `chat`, `text_completion`, `embeddings` or `other`
  std::string model;      // a name that the service or a server lists, or else `other`
  std::string error;      // empty: they succeeded
  Buckets duration;
  Buckets first_token;  // of streams that succeeded, as is the next
  Buckets per_token;
};

/// Bucket `i` of ServiceTraffic::first_tokens has the times near 2^(i / this) ms.
inline constexpr double kBucketsPerDoubling = 8;

struct ServiceTraffic {
  TokenTotals tokens;
  std::uint64_t rescuing = 0;  // now: requests that have had a failed attempt, and have not ended
  /// From a request's arrival, counted at its first token. The buckets of `times` are too wide to
  /// show a median.
  std::vector<std::uint64_t> first_tokens;
  std::vector<RequestTimes> times;
};

}  // namespace fettle::gateway
