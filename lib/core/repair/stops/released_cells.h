// The cells of the stop table that the levels below kGateStopTable had, with their gaps and in
// their order. Their logs must replay, so nothing here changes.
#pragma once

#include "core/repair/stops/may_stop.h"

namespace fettle::core::stops {

struct Cell {
  Guard guard;
  Response response;
};
using Cells = std::vector<Cell>;

Cells released_cells(const State& state, const StopRequest& request);

}  // namespace fettle::core::stops
