// EventFeed: the events of the fettled that `fettle up` runs, each once. poll() returns at once,
// and does nothing while the previous one is under way. A fettled that is away is simply asked
// again.
#pragma once

#include <functional>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "io/clients/http_client.h"

namespace fettle::cli::up {

class EventFeed {
 public:
  /// Called for each response, also for one without an event.
  using OnEvents = std::function<void(const std::vector<nlohmann::ordered_json>&)>;

  EventFeed(io::Loop& loop, std::string socket, OnEvents on_events);
  void poll();
  /// For a fettled that may have lost its data.
  void rewind() { last_id_ = "0"; }

 private:
  void take(const std::string& lines);

  std::string socket_;
  OnEvents on_events_;
  io::HttpConnection connection_;
  std::string last_id_ = "0";
};

}  // namespace fettle::cli::up
