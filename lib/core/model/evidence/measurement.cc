#include "core/model/evidence/measurement.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <utility>

#include "base/text.h"

namespace fettle::core {
namespace {

/// Three significant digits, and no more than three decimals.
double rounded_figure(double figure) {
  constexpr double kLargest = 1e9;
  figure = std::isnan(figure) ? 0 : std::clamp(figure, 0.0, kLargest);
  const double scale = figure < 1 ? 1000 : figure < 10 ? 100 : figure < 100 ? 10 : 1;
  return std::round(figure * scale) / scale;
}

std::string figure_text(Measurement::Of of, double figure) {
  using Of = Measurement::Of;
  std::array<char, 32> digits{};
  const double shown = rounded_figure(of == Of::FailedShare ? figure * 100 : figure);
  const auto written =
      std::to_chars(digits.data(), digits.data() + digits.size(), shown, std::chars_format::fixed);
  const std::string number(digits.data(), written.ptr);
  if (of == Of::Latency || of == Of::Pause) return number + " s";
  return number + (of == Of::FailedShare ? "%" : "");
}

}  // namespace

std::string_view to_string(Measurement::Of of) {
  constexpr std::array<std::string_view, 5> kNames{"latency_seconds", "pause_seconds", "slowdown",
                                                   "failed_share", "failed_probes"};
  return kNames.at(std::to_underlying(of));
}

std::string to_string(const Measurement& measurement) {
  constexpr std::array<std::string_view, 5> kSubjects{"probe time", "pause", "slowdown factor",
                                                      "failed requests", "failed probes in a row"};
  const auto text = [&](double figure) { return figure_text(measurement.of, figure); };
  return std::string(kSubjects.at(std::to_underlying(measurement.of))) + ": " +
         text(measurement.measured) +
         (measurement.usual ? ", usual " + text(*measurement.usual) : "") + ", limit " +
         text(measurement.limit) +
         (measurement.key.empty() ? " (fixed)" : " (key `" + measurement.key + "`)");
}

Measurement bounded(Measurement measurement) {
  constexpr std::size_t kKeyBytesMax = 120;
  measurement.measured = rounded_figure(measurement.measured);
  measurement.limit = rounded_figure(measurement.limit);
  if (measurement.usual) measurement.usual = rounded_figure(*measurement.usual);
  measurement.key = beginning(printable(measurement.key), kKeyBytesMax);
  return measurement;
}

}  // namespace fettle::core
