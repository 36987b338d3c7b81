#include "probes/counters.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <iterator>
#include <limits>
#include <utility>

namespace fettle::probes {
namespace {

/// The number that a line ends with, perhaps with a time behind it; NaN: there is none.
double number_in(std::string_view text) {
  constexpr double kNone = std::numeric_limits<double>::quiet_NaN();
  text.remove_prefix(std::min(text.find_first_not_of(" \t"), text.size()));
  double value = 0;
  const char* end = text.data() + text.size();
  const auto [rest, error] = std::from_chars(text.data(), end, value);
  const bool whole = error == std::errc() && (rest == end || *rest == ' ' || *rest == '\r');
  return whole ? value : kNone;
}

/// Which of a server's independent engines a series is about; empty: it does not say. The ranks of
/// tensor and pipeline parallelism move together, so their labels are not among these.
std::string rank_of(const core::Texts& labels) {
  for (const char* name : {"engine", "engine_index", "engine_id", "dp_rank", "rank"}) {
    const auto label = labels.find(name);
    if (label != labels.end()) return label->second;
  }
  return "";
}

}  // namespace

Counters::Counters(const std::map<std::string, std::vector<std::string>>& wanted) {
  for (const auto& [what, metrics] : wanted) {
    for (const std::string& text : metrics) {
      auto metric = core::parse_metric(text);
      if (metric) wanted_.emplace(metric->name, Wanted{what, std::move(metric->labels)});
    }
  }
}

bool Counters::take(std::string_view bytes) {
  bytes_ += bytes.size();
  if (bytes_ > kBytesMax) return false;
  while (!bytes.empty()) {
    const std::size_t end = bytes.find('\n');
    // One byte beyond the bound marks the line as truncated.
    kept_ += bytes.substr(0, std::min(end, kLineMax + 1 - kept_.size()));
    if (end == std::string_view::npos) return true;
    line(kept_);
    kept_.clear();
    bytes.remove_prefix(end + 1);
  }
  return true;
}

/// `name{labels} value`; labels may hold blanks and braces.
void Counters::line(std::string_view text) {
  const bool whole = text.size() <= kLineMax;
  const std::size_t end = text.find_first_of("{ \t");
  if (end == std::string_view::npos) return;
  const auto [first, last] = wanted_.equal_range(text.substr(0, end));
  if (first == last) return;
  text.remove_prefix(end);
  core::Texts labels;
  const bool readable = core::take_labels(text, labels);
  const double value =
      readable && whole ? number_in(text) : std::numeric_limits<double>::quiet_NaN();
  if (first->second.what == kBuckets && std::next(first) == last) return bucket(labels, value);
  const std::string rank = rank_of(labels);
  const bool ranked = !rank.empty() && ranks_.size() <= kRanksMax;
  for (auto one = first; one != last; ++one) {
    const core::Texts& needed = one->second.labels;
    const bool meant = std::ranges::includes(labels, needed);
    if (meant || !readable) found_[one->second.what] += value;
    if (meant && ranked) ranks_[rank][one->second.what] += value;
  }
}

void Counters::bucket(const core::Texts& labels, double count) {
  const auto label = labels.find("le");
  const std::string text = label == labels.end() ? "" : label->second;
  const double bound = text == "+Inf" ? std::numeric_limits<double>::infinity() : number_in(text);
  if (std::isnan(bound) || !std::isfinite(count) || buckets_.size() == kBucketsMax) {
    buckets_unreadable_ = true;
    return;
  }
  buckets_[bound] += count;
}

std::optional<double> Counters::exceeded() const {
  if (buckets_unreadable_ || buckets_.empty()) return std::nullopt;
  const double all = buckets_.rbegin()->second;
  double highest = 0;
  for (const auto& [bound, count] : buckets_) {
    if (count < all) highest = std::max(highest, bound);
  }
  return highest;
}

std::map<std::string, double> Counters::found() {
  if (!kept_.empty()) line(std::exchange(kept_, {}));
  std::erase_if(found_, [](const auto& one) { return !std::isfinite(one.second); });
  return found_;
}

std::map<std::string, core::Values> Counters::ranks() const {
  std::map<std::string, core::Values> all;
  if (ranks_.size() < 2 || ranks_.size() > kRanksMax) return all;
  for (const auto& [rank, readings] : ranks_) {
    for (const auto& [what, value] : readings) {
      if (found_.contains(what)) all[rank][what] = value;
    }
  }
  return all;
}

}  // namespace fettle::probes
