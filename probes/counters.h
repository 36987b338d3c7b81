// Counters: reads what is asked for off a text in Prometheus' format that comes in parts. Keeps one
// line at most. Pure; its peer may send anything.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/model/metric.h"
#include "core/model/value.h"

namespace fettle::probes {

class Counters {
 public:
  static constexpr std::size_t kBytesMax = std::size_t{4} << 20U;
  static constexpr std::size_t kLineMax = 4096;
  static constexpr std::size_t kRanksMax = 256;
  static constexpr std::size_t kBucketsMax = 256;
  /// Asks for the buckets of a histogram, for exceeded(). No reading can have this name.
  static constexpr const char* kBuckets = "{le}";

  /// By what is asked for: the metrics that tell it, as core::parse_metric() reads them. Of several
  /// that are there, and of one's lines with different labels, the sum counts.
  explicit Counters(const std::map<std::string, std::vector<std::string>>& wanted);

  /// The next bytes. False: the text is too large.
  bool take(std::string_view bytes);
  /// What was found; of nothing else. Once all is taken. What has one line that holds no number
  /// (NaN, infinite, cut) is not known.
  std::map<std::string, double> found();
  /// The same by rank, of lines with a label that names one. After found(). Empty: there are fewer
  /// than two ranks, or more than kRanksMax.
  std::map<std::string, core::Values> ranks() const;
  /// The highest bound of the histogram that an observation has exceeded, or 0. After found().
  /// Nothing: there is no such histogram, or it cannot be read.
  std::optional<double> exceeded() const;

 private:
  struct Wanted {
    std::string what;
    core::Texts labels;
  };
  void line(std::string_view text);
  void bucket(const core::Texts& labels, double count);

  std::multimap<std::string, Wanted, std::less<>> wanted_;  // by the metric's name
  std::map<std::string, double> found_;
  std::map<std::string, std::map<std::string, double>> ranks_;
  std::map<double, double> buckets_;  // counts by upper bound
  bool buckets_unreadable_ = false;
  std::string kept_;
  std::size_t bytes_ = 0;
};

}  // namespace fettle::probes
