// Feeds: what `fettle up` reads from its two programs. Each poll() returns at once, and does
// nothing while the previous one is under way. A program that is away is simply asked again.
#pragma once

#include <functional>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "gateway/protocol/messages.h"
#include "io/clients/http_client.h"

namespace fettle::cli::up {

/// The events of fettled, each once.
class EventFeed {
 public:
  /// Called for each response, also for one without an event.
  using OnEvents = std::function<void(const std::vector<nlohmann::ordered_json>&)>;

  EventFeed(io::Loop& loop, std::string socket, OnEvents on_events);
  void poll();

 private:
  void take(const std::string& lines);

  std::string socket_;
  OnEvents on_events_;
  io::HttpConnection connection_;
  std::string last_id_ = "0";
};

/// One connection to the gateway's control socket.
class GatewayFeed {
 public:
  /// False closes the connection.
  using OnLine = std::function<bool(std::string_view line)>;

  GatewayFeed(io::Loop& loop, std::string socket, OnLine on_line);
  /// Connects and sends the order.
  void poll(const gateway::Order& order);

 private:
  void take(std::string_view bytes);

  io::Loop& loop_;
  std::string socket_;
  OnLine on_line_;
  std::unique_ptr<io::Stream> stream_;
  std::string pending_;
};

}  // namespace fettle::cli::up
