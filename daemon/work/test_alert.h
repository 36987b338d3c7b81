// The message of `fettle alert test`. A receiver that takes it takes real alerts too.
#pragma once

#include "core/model/unit_name.h"
#include "core/paging/alert_text.h"
#include "daemon/common/delivery.h"

namespace fettle::daemon {

/// It is as long as the longest alert, and has the characters that formats trip over.
/// The texts of playbooks can make an alert longer.
inline alerts::Delivery test_delivery(const std::string& cluster, const std::string& member,
                                      const std::string& who, const core::Spec& spec) {
  constexpr std::size_t kIncidentBytes = 65'536;
  const std::size_t size = core::kAlertBytesMax + core::kCauseBytesMax +
                           (spec.playbooks.empty() ? 0 : core::kQuotedBytesMax);
  core::Alert alert{.severity = core::Severity::Info};
  alert.key =
      cluster + "/test-" + member + "-" + std::to_string(io::Loop::wall_now().ms) + "/firing/1";
  // The member of `fettle up` is not named after its host.
  const std::string host = member == core::kUpUnit ? "" : " on " + member;
  alert.text = "A test by " + who + ": Fettle" + host +
               " reaches you here. Nothing is wrong. To do: nothing. "
               R"(The rest tests a long alert: "a" <b> & `c` \ ü)";
  while (alert.text.size() < size) alert.text += " .........";
  alerts::Delivery delivery = delivery_of({.cluster = cluster}, alert);
  delivery.title = "Fettle: a test";
  delivery.json.insert(delivery.json.rfind('}'),
                       R"(,"padding":")" + std::string(kIncidentBytes, '.') + '"');
  return delivery;
}

}  // namespace fettle::daemon
