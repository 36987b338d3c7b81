// EndOffers: a host's part in ending a hung node's requests at one load balancer. It offers a
// ticket for the requests that wait there, and an order counts only if it names a valid ticket
// (repair/ends/end_orders.h). Pure; it has no clock.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "core/detect/director_look.h"
#include "core/model/director_view.h"
#include "core/model/sample.h"

namespace fettle::core {

class EndOffers {
 public:
  /// So an order rests on a proof that the group still had at most this long ago.
  static constexpr Duration kValidFor = std::chrono::seconds(5);
  /// A result is reported for this long, since a report may be lost.
  static constexpr Duration kReportedFor = std::chrono::minutes(1);

  EndOffers() = default;
  /// `seed`: a random number, so that no other process has the same tickets.
  explicit EndOffers(std::uint64_t seed) : ticket_(seed) {}

  /// Takes a poll. Returns the node whose requests are to be ended now; finished() must follow.
  std::optional<std::string> polled(const DirectorWatch& watch, const DirectorLook& look, Time now);
  /// `problem`: empty if the load balancer confirmed it.
  void finished(const std::string& node, std::string problem, Time now);
  /// DirectorView::hung.
  [[nodiscard]] std::map<std::string, HungRequests> reports() const;

 private:
  struct Offer {
    HungRequests requests;
    Time until;
    std::string process;      // of the load balancer
    bool in_traffic = false;  // the server got new requests
    bool used = false;
  };

  std::map<std::string, Offer> offers_;  // by node
  std::uint64_t ticket_ = 0;             // the newest
};

}  // namespace fettle::core
