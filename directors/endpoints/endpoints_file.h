// The file of endpoints that Fettle writes for a gateway, as JSON or by a template, and the reports
// that a gateway sends back. docs/reference/load-balancers.md has the formats. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "directors/files/listing.h"

namespace fettle::directors::endpoints {

/// Each is a list of lines.
struct Template {
  std::vector<std::string> before;
  std::vector<std::string> each;
  std::vector<std::string> out;
  std::vector<std::string> after;

  [[nodiscard]] bool is_empty() const {
    return before.empty() && each.empty() && out.empty() && after.empty();
  }
};

/// An error names `file` and the line.
Result<Listing> parse_endpoints(const std::string& text, const std::string& file);
std::string render_endpoints(const Listing& listing);
std::string fill_template(const Template& lines, const Listing& listing);
/// Nothing: it is no report.
std::optional<core::EndedRequest> read_report(std::string_view datagram, std::uint64_t salt);

}  // namespace fettle::directors::endpoints
