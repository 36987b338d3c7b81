// What is valid, and yet most likely not what its author meant. These are only warnings, because
// released versions accepted such files. Internal to the parsers.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "core/model/expression.h"

namespace fettle::spec {

/// The numbers that do not fit the unit or the range of the reading with which they are compared.
/// Or else the whole condition, if no values in those ranges make it true.
std::vector<core::Misread> slips_in_units(const core::Expression& condition,
                                          const std::vector<core::ValueSpec>& known);
/// Of a valid line pattern. Empty: none.
std::string slip_in_pattern(std::string_view pattern);
/// One of the `known` names between `{{` and `}}`. Empty: none.
std::string slip_in_template(std::string_view text, const std::vector<core::ValueSpec>& known);

}  // namespace fettle::spec
