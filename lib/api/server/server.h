// Server: the HTTP listeners (libwebsockets on our loop): TCP, with or without TLS, and the
// unix socket. Owns connections, their bounds and the event streams; routes.cc says
// what requests mean. Lives on the work loop: started, told of events and destroyed on its thread.
#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <span>
#include <string>

#include "api/backend.h"
#include "base/result.h"
#include "core/state/effect.h"
#include "core/state/state.h"
#include "io/loop/loop.h"

namespace fettle::api {

struct ServerConfig {
  std::optional<core::Address> tcp;
  std::string socket;  // path of the unix socket (0660, group `fettle` if it exists)
  /// How long a client may take for its header, and between the parts of its body or of our answer.
  std::chrono::seconds client_timeout{10};
  std::shared_ptr<io::TlsContext> tls{};  // of `tcp`; null only on loopback
  bool takes_certificates = true;         // of clients; an agent does not know which are revoked
  std::function<void(const std::string& line)> on_denied = [](const std::string&) {};
};

class Server {
 public:
  static constexpr std::size_t kBodyBytesMax = 9U * 1024 * 1024;
  /// Of a client that is not an operator: a host that joins.
  static constexpr std::size_t kGuestBodyBytesMax = 4096;
  static constexpr unsigned short kHeaderBytesMax = 16U * 1024;
  /// Connections at once; the local socket has its own, so that TCP cannot lock an operator out.
  static constexpr int kTcpConnectionsMax = 1536;
  static constexpr int kLocalConnectionsMax = 320;
  /// Event streams and watches of a listener; a watch may begin with all of the store.
  static constexpr int kStreamsMax = 1280;
  static constexpr int kLocalStreamsMax = 128;
  static constexpr int kWatchesMax = 32;

  static Result<std::unique_ptr<Server>> start(io::Loop& loop, Backend& backend,
                                               const ServerConfig& config);
  /// Closes every connection and turns the loop for it: call it while the loop is not running.
  /// Answers of the backend that come later find nobody.
  ~Server();
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  /// From now on. A stream that would be denied now is ended.
  void use(core::Rights rights);
  /// For new connections.
  void use(std::shared_ptr<io::TlsContext> tls);

  /// New events, in order: for the streams, and kept (EventRing::kKept) for those that come back.
  void publish(std::span<const core::Event> events);
  /// New changes of the key-value store, in order: for those who watch it.
  void publish(std::span<const core::effect::KvChanged> changes);
  /// The store is now as a snapshot has it, at `revision`: a watcher of before begins anew.
  void skip_changes_to(std::uint64_t revision);

 private:
  struct Http;
  explicit Server(std::unique_ptr<Http> http);
  std::unique_ptr<Http> http_;
};

}  // namespace fettle::api
