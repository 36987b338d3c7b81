#include "core/model/faults.h"

#include "core/model/container_name.h"

namespace fettle::core {

bool needs_unit(Fault fault) { return fault != Fault::Drop && fault != Fault::Delay; }

std::string why_not_order(const FaultOrder& order) {
  constexpr std::uint16_t kPortMin = 1024;
  if (order.lasts <= Duration{0} || order.lasts > std::chrono::hours(1)) {
    return "a fault lasts up to 1h";
  }
  return order.address.port < kPortMin ? "no fault is made at a port below 1024" : "";
}

std::string why_not_fault(const AllowList& allow, Fault fault, const std::string& unit) {
  if (!needs_unit(fault)) {
    return allows(allow, "nftables", "") ? "" : "its allow-list has no `nftables: true`";
  }
  if (!is_unit(unit) && !is_container_name(container_of(unit))) return "the node has no `unit`";
  const auto [word, value] = allow_entry("units", unit);
  if (allows(allow, word, value)) return "";
  return "its allow-list (allow." + word + ") does not hold " + value;
}

}  // namespace fettle::core
