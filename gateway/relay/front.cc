#include "gateway/relay/front.h"

#include <algorithm>
#include <utility>

#include "core/model/model.h"
#include "gateway/relay/log.h"
#include "io/loop/service.h"

namespace fettle::gateway {
namespace {

constexpr int kAcceptBacklog = 4096;
/// So many clients above the bound get a response. Further ones get a reset.
constexpr std::size_t kTurnedAwayMax = 64;

/// Each client needs a second descriptor for its server.
std::size_t room_for_clients() {
  constexpr std::size_t kSpare = 4 * kTurnedAwayMax;
  const std::size_t limit = io::raise_descriptor_limit((3 * kClientsMax) + kSpare);
  const std::size_t room = std::min(kClientsMax, (std::max(limit, 2 * kSpare) - kSpare) / 2);
  if (room < kClientsMax) {
    log_line("the limit on open files leaves room for " + std::to_string(room) + " clients");
  }
  return room;
}

}  // namespace

std::optional<io::SockAddress> parse_listen(const std::string& listen) {
  const auto address = core::parse_address(listen);
  return address ? io::parse_numeric(address->host, address->port) : std::nullopt;
}

Front::Front(io::Loop& loop, Services& services, Output& output, OpenSockets inherited)
    : side_{.loop = loop, .services = services, .output = output},
      clients_max_(room_for_clients()),
      inherited_(std::move(inherited)) {
  side_.closed = [this](ClientConnection& client) {
    side_.loop.before_waiting([this, &client] { clients_.erase(&client); });
  };
}

void Front::follow_services() {
  if (side_.last_idle) return;
  const std::set<std::string> wanted = side_.services.listeners();
  std::erase_if(listeners_, [&](const auto& entry) { return !wanted.contains(entry.first); });
  for (const std::string& listen : wanted) {
    const auto known = listeners_.find(listen);
    if (known != listeners_.end() && known->second) continue;
    auto opened = open(listen);
    if (opened) log_line("listening on " + listen);
    if (!opened && known == listeners_.end()) log_line(opened.error().what);
    listeners_.insert_or_assign(listen, std::move(opened));
  }
  inherited_.clear();
}

Result<std::unique_ptr<io::Listener>> Front::open(const std::string& listen) {
  auto listener = std::make_unique<io::Listener>(side_.loop, kAcceptBacklog);
  const auto on_accept = [this, listen](uv_stream_t* raw, bool /*unix*/) { accept(listen, raw); };
  if (auto inherited = inherited_.extract(listen)) {
    FETTLE_CHECK(listener->listen_on(inherited.mapped().get(), on_accept));
  } else {
    FETTLE_CHECK(listener->listen_tcp(*parse_listen(listen), on_accept));
  }
  return listener;
}

std::string Front::failure_at(const std::string& listen) const {
  const auto found = listeners_.find(listen);
  if (found == listeners_.end()) return "the gateway is stopping";
  return found->second ? "" : found->second.error().what;
}

void Front::accept(const std::string& listen, uv_stream_t* listener) {
  auto client = std::make_shared<ClientConnection>(side_, listen);
  client->accept(listener);
  if (clients_.size() >= clients_max_ + kTurnedAwayMax) {
    side_.timed.erase(client.get());
    return;
  }
  clients_.emplace(client.get(), client);
  if (clients_.size() <= clients_max_) return;
  client->reject({status::kUnavailable, "too_many_connections",
                  "The gateway has " + std::to_string(clients_max_) + " connections already."});
}

OpenSockets Front::stop_listening(Duration idle) {
  side_.last_idle = idle;
  OpenSockets sockets;
  for (const auto& [listen, listener] : std::exchange(listeners_, {})) {
    if (listener) sockets.emplace(listen, io::Descriptor(dup((*listener)->tcp_descriptor())));
  }
  return sockets;
}

void Front::listen_again(OpenSockets sockets) {
  side_.last_idle.reset();
  inherited_ = std::move(sockets);
  follow_services();
}

void Front::check_times(Time now) {
  for (ClientConnection* client : std::vector(side_.timed.begin(), side_.timed.end())) {
    client->check_times(now);
  }
}

}  // namespace fettle::gateway
