#include "core/model/faults.h"

#include "core/model/unit_name.h"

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
  const bool unmanaged = unit_kind(unit) == UnitKind::ByCommand || unit_kind(unit) == UnitKind::Up;
  if (unmanaged) return "a drill needs a systemd unit or a container";
  if (!is_valid_unit(unit)) return "the node has no `unit`";
  const auto missing = missing_entry(allow, "units", unit);
  if (!missing) return "";
  const auto& [word, value] = *missing;
  return "its allow-list (allow." + word + ") does not hold " + value;
}

}  // namespace fettle::core
