// ClientConnection: one client's connection. It hands one request after another to an Intake,
// frames the responses, and drops a client that is too slow.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_set>
#include <utility>

#include "gateway/relay/descriptor_budget.h"
#include "gateway/relay/http_reader.h"
#include "gateway/relay/output.h"
#include "gateway/relay/tunnel.h"
#include "gateway/rules/intake.h"
#include "io/net/stream.h"

namespace fettle::gateway {

class ClientConnection;

/// What all client connections share. It outlives them.
struct ClientSide {
  io::Loop& loop;
  Services& services;
  Output& output;
  DescriptorBudget& descriptors;
  /// Must not destroy the connection at once.
  std::function<void(ClientConnection&)> closed;
  /// This process is ending: each response closes its connection, and an idle one lasts this long.
  std::optional<Duration> last_idle;
  /// Those that have a time limit now. A walk over all would delay their events.
  std::unordered_set<ClientConnection*> timed;
  /// Those between two requests, the longest idle first.
  std::set<std::pair<Time, ClientConnection*>> idle;
  /// Uploads take turns once kBodyBytesInOneTurn of them were read in one turn of the loop.
  std::size_t uploaded_bytes = 0;                            // in this turn
  std::deque<std::weak_ptr<ClientConnection>> next_uploads;  // they wait for their turn

  /// How long an idle connection lasts while none is kept after a response; nothing: they are kept.
  [[nodiscard]] std::optional<Duration> closes_idle_after() const {
    const bool leaves = services.departure.phase() == Departure::Phase::AwaitsIdle;
    return leaves ? std::optional<Duration>(std::chrono::seconds(1)) : last_idle;
  }
};

// NOLINTNEXTLINE(misc-multiple-inheritance): only enable_shared_from_this has state
class ClientConnection final : public ClientPort,
                               private HttpReader::Events,
                               public std::enable_shared_from_this<ClientConnection> {
 public:
  ClientConnection(ClientSide& side, std::string listener, DescriptorBudget::Use use);
  ~ClientConnection() override;
  ClientConnection(const ClientConnection&) = delete;
  ClientConnection& operator=(const ClientConnection&) = delete;
  ClientConnection(ClientConnection&&) = delete;
  ClientConnection& operator=(ClientConnection&&) = delete;

  void accept(uv_stream_t* listener);
  /// Responds without reading the request to its end, and closes. It counts that.
  void reject(const Refusal& refusal, RefusalReason why);
  void check_times(Time now);
  /// Resets the connection, unless it has its response.
  void break_off();
  [[nodiscard]] bool has_written_all() const { return stream_.backlog() == 0; }
  [[nodiscard]] bool is_websocket() const { return reads_ == Reads::Tunnel; }

 private:
  enum class Reads : std::uint8_t { Nothing, Head, Body, Later, Tunnel, NoMore };

  void head(const ResponseHead& head) override;
  void body(std::string_view bytes) override;
  void end() override;
  void abort() override;
  void cut() override;
  [[nodiscard]] bool is_behind() const override { return stream_.backlog() > kBacklogBytes; }
  void hold_upload(bool held) override;
  void tunnel(std::unique_ptr<ServerPort> server) override;

  void on_head(MessageHead head) override;
  void on_body(std::string_view bytes) override;
  void on_end() override;

  void received(std::string_view bytes);
  void note_upload(std::size_t bytes);
  static void resume_uploads(ClientSide& side);
  void written();
  void next_request();
  void begin_reading(Reads what);
  void begin_timing();
  void update_reading();
  void count_memory();
  /// Returns the way to the client for the response, which has that status; 0: there is none.
  std::shared_ptr<Trace> count_refusal(RefusalReason why, std::uint16_t status = 0);
  [[nodiscard]] bool is_too_large(std::uint64_t body_bytes) const;
  [[nodiscard]] bool is_tunnel_over(Time now) const;
  void shut();
  void close();

  ClientSide& side_;
  std::string listener_;
  DescriptorBudget::Share share_;
  Kept kept_;
  io::Stream stream_;
  HttpReader reader_;
  std::string address_;
  std::string reached_;  // as in RequestHead
  std::string unread_;   // requests that were sent before their turn
  std::unique_ptr<Intake> intake_;
  std::unique_ptr<Tunnel> tunnel_;

  Reads reads_ = Reads::Nothing;
  Time reads_since_;
  Time received_at_;  // in a tunnel, from either side
  Time written_at_;   // or it last had nothing to write
  Time idle_since_;
  bool upload_held_ = false;
  bool awaits_turn_ = false;  // it is in ClientSide::next_uploads
  bool reading_held_ = false;
  bool timed_ = false;
  bool closed_ = false;

  // Of the present request.
  struct Present {
    bool is_head = false;
    bool is_http_1_0 = false;
    bool keep_alive = false;
    bool has_body = false;
    std::uint64_t body_bytes = 0;
    bool responding = false;
    bool no_body = false;
    bool chunked = false;
    bool responded = false;
  } present_;
};

}  // namespace fettle::gateway
