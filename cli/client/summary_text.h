// The lines with which `status`, `why` and `doctor` begin: the API's `summary`.
#pragma once

#include <string>

#include "cli/client/output.h"

namespace fettle::cli {

/// `next:     TEXT`, in a column with the other labels. Nothing for an empty text.
void labelled_line(const std::string& label, const std::string& text);

/// `before`: goes before the headline. `otherwise`: what to do if the summary asks for nothing.
void print_summary(const ordered_json& summary, const std::string& before = "",
                   const std::string& otherwise = "Nothing.");

}  // namespace fettle::cli
