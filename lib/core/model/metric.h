// Metric: which lines of a text in Prometheus' format are meant: all of `requests_total`, or those
// of `requests_total{code="500"}` that have these labels, whatever others they have. Pure; what it
// reads may come from anybody.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "core/model/model.h"

namespace fettle::core {

struct Metric {
  std::string name;
  Texts labels;
};

/// Nothing: the text is no metric.
std::optional<Metric> parse_metric(std::string_view text);

/// Takes `{code="500",job="api"}` off the begin of a text; there need not be any. False: it is
/// something else.
bool take_labels(std::string_view& text, Texts& labels);

}  // namespace fettle::core
