// EndOrder: the group's newest order to end a hung node's requests in one service
// (repair/ends/end_orders.h). Plain data.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "core/model/time.h"

namespace fettle::core {

struct EndOrder {
  std::string node;
  Time until;                                    // no other node's requests are ended before
  std::map<std::string, std::uint64_t> tickets;  // by host: its offer that was accepted
  std::set<std::string> finished;                // the hosts that have reported a result
  bool observed = false;                         // it was only recorded, in observe mode
};

template <typename Archive>
void fields(Archive& archive, EndOrder& order) {
  archive(order.node, order.until, order.tickets, order.finished, order.observed);
}

}  // namespace fettle::core
