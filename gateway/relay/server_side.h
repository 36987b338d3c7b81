// ServerSide: the Outside of the rules. It opens connections to servers, and keeps idle ones.
#pragma once

#include <array>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "gateway/relay/background.h"
#include "gateway/relay/server_connection.h"

namespace fettle::gateway {

class ServerSide final : public Outside {
 public:
  /// Idle connections to one server.
  static constexpr std::size_t kIdleMax = 256;
  /// An older connection gets no further request, so that a name that has moved is followed.
  static constexpr Duration kReusedFor = std::chrono::seconds(30);

  ServerSide(io::Loop& loop, Output& output, Background& background, Budgets& budgets,
             std::function<void(const Report&)> report);

  [[nodiscard]] Time now() const override { return io::Loop::now(); }
  [[nodiscard]] core::WallTime wall_now() const override { return io::Loop::wall_now(); }
  void later(std::function<void()> task) override { loop_.before_waiting(std::move(task)); }
  void in_next_turn(std::function<void()> task) override { loop_.post_always(std::move(task)); }
  std::unique_ptr<ServerPort> open(const ServerConfig& server, const RequestHead& head,
                                   std::optional<std::uint64_t> length, bool fresh,
                                   ServerEvents& events) override;
  void report(const Report& report) override { report_(report); }
  std::string keyed_hash(std::string_view bytes) override;

  /// Begins to read the service's files for TLS.
  void prepare(const ServiceConfig& service);
  void close_idle(Time now);

 private:
  class Lease;
  struct Idle {
    std::shared_ptr<ServerConnection> connection;
    Time since;
  };
  struct Loaded {
    Result<std::shared_ptr<io::TlsContext>> context =
        fail(Code::Busy, "its files for TLS are being read");
    Time due;  // of the next reading, so that a renewed certificate is used
  };

  Result<std::shared_ptr<io::TlsContext>> tls_for(const ServerConfig& server);
  std::shared_ptr<ServerConnection> take_idle(const std::string& key);
  void take_back(const std::string& key, std::shared_ptr<ServerConnection> connection, bool fresh);
  void discard(std::shared_ptr<ServerConnection> connection);
  bool close_one_idle();

  io::Loop& loop_;
  Output& output_;
  Background& background_;
  Budgets& budgets_;
  std::function<void(const Report&)> report_;
  io::Resolver resolver_;
  std::map<std::string, std::deque<Idle>> idle_;  // by destination and source; the newest last
  std::map<io::ClientFiles, Loaded> tls_;
  std::array<unsigned char, 32> secret_{};
};

}  // namespace fettle::gateway
