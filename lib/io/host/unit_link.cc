#include "io/host/unit_link.h"

#include <utility>

#include "core/model/unit_name.h"
#include "io/host/engine_link.h"
#include "io/host/port_owner.h"
#include "io/host/unit.h"

namespace fettle::io {

std::unique_ptr<UnitLink> link_to_unit(Loop& loop, const std::string& unit,
                                       const core::Address& address, UnitLink::Heard heard) {
  switch (core::unit_kind(unit)) {
    case core::UnitKind::Up:
      return std::make_unique<EngineLink>(loop, EngineLink::inherited_socket(), std::move(heard));
    case core::UnitKind::ByCommand:
      return std::make_unique<PortOwner>(loop, address, std::move(heard));
    default:
      return std::make_unique<Unit>(loop, unit, std::move(heard));
  }
}

}  // namespace fettle::io
