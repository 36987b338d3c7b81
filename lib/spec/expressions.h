// Conditions and templates of a file, checked where they stand. Internal to the parsers.
#pragma once

#include <string>
#include <vector>

#include "core/model/value.h"
#include "spec/reader.h"

namespace fettle::spec {

using Known = std::vector<core::ValueSpec>;

/// Reports a text at `path` that is no condition over these names.
void check_condition(Report& report, const std::string& path, const Value& text,
                     const Known& known);
/// The part of that check which needs only some of the names.
void warn_of_units(Report& report, const std::string& path, const Value& text, const Known& known);
/// Reports a text in which `${…}` is wrong.
void check_template(Report& report, const std::string& path, const Value& text, const Known& known);

}  // namespace fettle::spec
