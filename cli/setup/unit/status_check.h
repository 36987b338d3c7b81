// StatusCheck: sends the same harmless GET requests to a unit's clients' address before and after
// its move, on loopback and at the host's own address. It finds a client that may now do more or
// less than before. No request has an API key. All calls block.
#pragma once

#include <functional>
#include <map>

#include "cli/setup/unit/engine_units.h"

namespace fettle::cli::setup {

class StatusCheck {
 public:
  struct Request {
    std::string path;
    std::string header;  // `Host` or `Origin`, which names another site; empty: neither

    auto operator<=>(const Request&) const = default;
  };
  /// The status of a response. Nothing: it is not known, as after a timeout.
  using Send = std::function<std::optional<int>(const core::Address&, const Request&)>;
  static constexpr int kRefused = 0;  // as a status: the connection was not accepted

  /// Waits at most 3 s.
  static std::optional<int> send_request(const core::Address& to, const Request& request);

  /// Asks before the move. `own_ip` may be empty.
  StatusCheck(const UnitMove& unit, const std::string& own_ip, Send send = send_request);

  /// Asks again. Conflict: a sentence on the first difference that the move has caused.
  [[nodiscard]] Status compare() const;

 private:
  [[nodiscard]] bool has_engine_changed(const Request& request, int before, int after) const;

  core::Address engine_;
  Send send_;
  std::vector<std::pair<core::Address, std::map<Request, int>>> before_;  // loopback is first
};

}  // namespace fettle::cli::setup
