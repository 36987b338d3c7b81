// Front: the listeners, and the clients' connections.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <unordered_map>

#include "gateway/relay/client_connection.h"
#include "io/net/listener.h"
#include "io/net/socket_store.h"

namespace fettle::gateway {

using io::OpenSockets;

/// Nothing: it is no numeric address with a port.
std::optional<io::SockAddress> parse_listen(const std::string& listen);

class Front final : public Pinned {
 public:
  Front(io::Loop& loop, Services& services, Output& output, DescriptorBudget& descriptors,
        OpenSockets inherited);

  /// Opens and closes listeners to match the services. It tries those again that have failed.
  void follow_services();
  /// Empty: it listens there, and at the addresses that stand for it.
  [[nodiscard]] std::string failure_at(const std::string& listen) const;
  /// Accepts no more. An idle connection is closed after `idle`, and each other after its response.
  /// Connections go on arriving at the returned sockets while those are open.
  OpenSockets stop_listening(Duration idle);
  /// Undoes that.
  void listen_again(OpenSockets sockets);
  void check_times(Time now);
  /// Every kTick: carries out the departure (rules/departure.h). `older_runs`: an older process
  /// still has clients.
  void follow_maintenance(bool older_runs);
  [[nodiscard]] bool has_clients() const { return !clients_.empty(); }
  [[nodiscard]] bool has_only_websockets() const;

 private:
  void queue_listeners();
  void close_unwanted(const std::set<std::string>& wanted);
  Result<std::unique_ptr<io::Listener>> open(const std::string& listen);
  void accept(const std::string& listen, uv_stream_t* listener);
  [[nodiscard]] std::optional<RefusalReason> why_no_room() const;
  bool close_idle_client();
  [[nodiscard]] bool is_handing_over() const;
  [[nodiscard]] bool has_queued_client() const;

  ClientSide side_;
  OpenSockets inherited_;
  std::map<std::string, Result<std::unique_ptr<io::Listener>>> listeners_;
  std::optional<std::map<std::string, int>> queued_;  // by io::queue_sockets()
  std::unordered_map<const ClientConnection*, std::shared_ptr<ClientConnection>> clients_;
};

}  // namespace fettle::gateway
