// The message of `fettle alert test`. A receiver that takes it takes real alerts too.
#pragma once

#include "core/model/unit_name.h"
#include "core/paging/alert_text.h"
#include "daemon/common/delivery.h"
#include "io/loop/service.h"

namespace fettle::daemon {

/// It is as long as the longest alert, and has the characters that formats trip over.
/// `has_playbooks`: their texts can make an alert longer.
inline alerts::Delivery test_delivery(const std::string& cluster, const std::string& member,
                                      const std::string& who, bool has_playbooks) {
  constexpr std::size_t kIncidentBytes = 65'536;
  const std::size_t size =
      core::kAlertBytesMax + core::kCauseBytesMax + (has_playbooks ? core::kQuotedBytesMax : 0);
  core::Alert alert{.severity = core::Severity::Info};
  alert.key =
      cluster + "/test-" + member + "-" + std::to_string(io::Loop::wall_now().ms) + "/firing/1";
  alert.text = "A test by " + who + ": Fettle on " +
               (member == core::kUpUnit ? io::host_name() : member) +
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
