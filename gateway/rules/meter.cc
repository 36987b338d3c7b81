#include "gateway/rules/meter.h"

#include <algorithm>
#include <cmath>
#include <span>

namespace fettle::gateway {
namespace {

void count_in_bucket(std::vector<std::uint64_t>& counts, std::size_t bucket) {
  if (counts.size() <= bucket) counts.resize(bucket + 1);
  ++counts[bucket];
}

void observe(Buckets& buckets, std::span<const double> bounds, Duration time) {
  const auto bound = std::ranges::lower_bound(bounds, std::chrono::duration<double>(time).count());
  count_in_bucket(buckets.counts, static_cast<std::size_t>(bound - bounds.begin()));
  buckets.sum_us += static_cast<std::uint64_t>(time / std::chrono::microseconds(1));
}

}  // namespace

/// A request ends after four hours, which is bucket 190.
void Meter::count_first_token(Duration after) {
  const double ms = std::max(1.0, std::chrono::duration<double, std::milli>(after).count());
  const auto bucket = std::lround(std::log2(ms) * kBucketsPerDoubling);
  count_in_bucket(totals.first_tokens, static_cast<std::size_t>(bucket));
}

void Meter::count(const Ended& request) {
  bool is_label = models_.contains(request.model);
  if (!is_label && request.model_is_listed && models_.size() < kModelsMax &&
      request.model.size() <= kModelBytesMax) {
    is_label = models_.emplace(request.model).second;
  }
  const std::string_view model = is_label ? request.model : "other";
  auto times = std::ranges::find_if(totals.times, [&](const RequestTimes& one) {
    return one.model == model && one.operation == request.operation && one.error == request.error;
  });
  if (times == totals.times.end()) {
    times = totals.times.insert(times, {.operation = std::string(request.operation),
                                        .model = std::string(model),
                                        .error = std::string(request.error)});
  }
  observe(times->duration, kDurationBounds, request.took);
  if (!request.error.empty()) return;
  if (request.first_token) observe(times->first_token, kFirstTokenBounds, *request.first_token);
  if (request.per_token) observe(times->per_token, kPerTokenBounds, *request.per_token);
}

}  // namespace fettle::gateway
