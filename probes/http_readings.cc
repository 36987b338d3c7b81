#include "probes/http_readings.h"

#include "base/text.h"
#include "probes/canary/own_request.h"
#include "probes/json_place.h"

namespace fettle::probes {
namespace {

/// Adds what is wanted to the readings. Says what is missing, or nothing.
std::string add_wanted(const io::HttpAnswer& answer, const core::Options& options,
                       core::Values& readings) {
  std::string missing;
  for (const auto& [name, header] : core::texts_option(options, "header")) {
    const auto found = answer.headers.find(lower_case(header));
    if (found == answer.headers.end()) {
      missing = "its response has no header " + lower_case(header);
    } else {
      readings[name] = found->second;
    }
  }
  const core::Texts places = core::texts_option(options, "json");
  if (places.empty()) return missing;
  const auto body = nlohmann::json::parse(answer.body, nullptr, /*allow_exceptions=*/false);
  if (body.is_discarded()) return "its body is not JSON";
  for (const auto& [name, place] : places) {
    if (auto value = value_at(body, place)) {
      readings[name] = *std::move(value);
    } else {
      missing = "its body has no value at " + place;
    }
  }
  return missing;
}

}  // namespace

Look read_response(const io::HttpAnswer& answer, const core::Options& options) {
  Look look{.outcome = core::Outcome::BadBody,
            .readings = {{"status", double(answer.status)},
                         {"text", answer.body.substr(0, kReadingBytesMax)}}};
  look.detail = add_wanted(answer, options, look.readings);
  const std::string wanted = core::text_option(options, "contains");
  if (look.detail.empty() && !wanted.empty() &&
      !lower_case(answer.body).contains(lower_case(wanted)))
    look.detail = "its body lacks `" + wanted + "`";
  if (look.detail.empty() && core::flag_option(options, "finite"))
    look.detail = why_not_finite(answer.body);
  if (look.detail.empty()) {
    look.outcome = core::Outcome::Pass;
    look.detail = "status " + std::to_string(answer.status);
  }
  return look;
}

}  // namespace fettle::probes
