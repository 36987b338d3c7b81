#include "gateway/relay/front.h"

#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <utility>

#include "core/model/model.h"
#include "gateway/relay/log.h"
#include "io/net/lingering_port.h"

namespace fettle::gateway {
namespace {

constexpr int kAcceptBacklog = 4096;
/// A client that has paused for so long is unlikely to send just as its connection is closed.
constexpr Duration kGivesWayAfter = std::chrono::seconds(1);

/// The kernel drops a packet whose TTL is below the socket's minimum, so the client repeats it. A
/// closed port would refuse it, and newer kernels keep socket filters to privileged processes.
void ignore_connections(int listener, bool ignores) {
  constexpr int kHighestTtl = 255;
  const int ttl = ignores ? kHighestTtl : 0;
  setsockopt(listener, IPPROTO_IP, IP_MINTTL, &ttl, sizeof ttl);
  setsockopt(listener, IPPROTO_IPV6, IPV6_MINHOPCOUNT, &ttl, sizeof ttl);  // fails for IPv4
}

}  // namespace

std::optional<io::SockAddress> parse_listen(const std::string& listen) {
  const auto address = core::parse_address(listen);
  return address ? io::parse_numeric(address->host, address->port) : std::nullopt;
}

Front::Front(io::Loop& loop, Services& services, Output& output, DescriptorBudget& descriptors,
             OpenSockets inherited)
    : side_{.loop = loop, .services = services, .output = output, .descriptors = descriptors},
      inherited_(std::move(inherited)) {
  side_.closed = [this](ClientConnection& client) {
    side_.loop.before_waiting([this, &client] { clients_.erase(&client); });
  };
}

void Front::follow_services() {
  if (side_.last_idle) return;
  const std::set<std::string> wanted = side_.services.listeners();
  close_unwanted(wanted);
  for (const std::string& listen : wanted) {
    const auto known = listeners_.find(listen);
    if (known != listeners_.end() && known->second) continue;
    auto opened = open(listen);
    if (opened) log_line("listening on " + listen);
    if (!opened && known == listeners_.end()) log_line(opened.error().what);
    listeners_.insert_or_assign(listen, std::move(opened));
  }
  inherited_.clear();
  queue_listeners();
  side_.descriptors.listeners = listeners_.size();
}

void Front::queue_listeners() {
  std::map<std::string, int> sockets;
  for (const auto& [listen, listener] : listeners_) {
    if (listener) sockets.emplace(listen, (*listener)->tcp_descriptor());
  }
  if (std::exchange(queued_, sockets) != sockets) io::queue_sockets(sockets);
}

void Front::close_unwanted(const std::set<std::string>& wanted) {
  for (const auto& [listen, socket] : inherited_) {
    if (!wanted.contains(listen)) io::close_port(socket.get());
  }
  for (const auto& [listen, listener] : listeners_) {
    if (listener && !wanted.contains(listen)) io::close_port((*listener)->tcp_descriptor());
  }
  std::erase_if(listeners_, [&](const auto& entry) { return !wanted.contains(entry.first); });
}

Result<std::unique_ptr<io::Listener>> Front::open(const std::string& listen) {
  auto listener = std::make_unique<io::Listener>(side_.loop, kAcceptBacklog);
  const auto on_accept = [this, listen](uv_stream_t* raw, bool /*unix*/) {
    accept(side_.services.listener_for(listen), raw);
  };
  if (auto inherited = inherited_.extract(listen)) {
    FETTLE_CHECK(listener->listen_on(inherited.mapped().get(), on_accept));
  } else if (const Status bound = listener->listen_tcp(*parse_listen(listen), on_accept); !bound) {
    const io::Descriptor taken = io::take_lingering_port(*parse_listen(listen), kAcceptBacklog);
    if (taken.get() < 0) return std::unexpected(bound.error());
    listener = std::make_unique<io::Listener>(side_.loop, kAcceptBacklog);
    FETTLE_CHECK(listener->listen_on(taken.get(), on_accept));
  }
  ignore_connections(listener->tcp_descriptor(), is_handing_over());  // it may be inherited so
  io::store_socket(listen, listener->tcp_descriptor());
  return listener;
}

std::string Front::failure_at(const std::string& listen) const {
  if (!listeners_.contains(listen)) return "the gateway is stopping";
  for (const auto& [address, listener] : listeners_) {
    if (!listener && side_.services.listener_for(address) == listen) return listener.error().what;
  }
  return "";
}

std::optional<RefusalReason> Front::why_no_room() const {
  if (!side_.descriptors.admits_client()) return RefusalReason::TooManyConnections;
  if (side_.services.memory().is_spent()) return RefusalReason::NoMemory;
  return std::nullopt;
}

bool Front::close_idle_client() {
  if (side_.idle.empty()) return false;
  const auto [since, client] = *side_.idle.begin();
  if (io::Loop::now() - since < kGivesWayAfter) return false;
  side_.idle.erase(side_.idle.begin());
  if (client->has_written_all()) clients_.erase(client);
  return true;
}

void Front::accept(const std::string& listen, uv_stream_t* listener) {
  using Use = DescriptorBudget::Use;
  std::optional<RefusalReason> why = why_no_room();
  while (why && close_idle_client()) why = why_no_room();
  const bool gets_response = !why || side_.descriptors.can_refuse();
  auto client = std::make_shared<ClientConnection>(side_, listen, why ? Use::Refused : Use::Client);
  client->accept(listener);
  if (is_handing_over()) return;  // it came just too late, and would lose its address
  if (!gets_response) {
    const bool lacks_memory = why == RefusalReason::NoMemory;
    side_.services.count_refusal(listen, lacks_memory ? *why : RefusalReason::ConnectionReset);
    return;
  }
  clients_.emplace(client.get(), client);
  if (!why) return;
  if (why == RefusalReason::NoMemory) return client->reject(refusal_for_memory(), *why);
  client->reject({status::kUnavailable, "too_many_connections",
                  "The server has " + std::to_string(side_.descriptors.clients_max()) +
                      " connections already. Please retry later."},
                 *why);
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

bool Front::has_only_websockets() const {
  return std::ranges::all_of(clients_, [](const auto& one) { return one.second->is_websocket(); });
}

bool Front::is_handing_over() const {
  return side_.services.departure.phase() == Departure::Phase::HandsOver;
}

bool Front::has_queued_client() const {
  return std::ranges::any_of(listeners_, [](const auto& one) {
    pollfd socket{.fd = one.second ? (*one.second)->tcp_descriptor() : -1, .events = POLLIN};
    return poll(&socket, 1, 0) > 0;
  });
}

void Front::follow_maintenance(bool older_runs) {
  const bool was_handing_over = is_handing_over();
  const bool awaits = side_.services.departure.phase() == Departure::Phase::AwaitsIdle;
  const bool is_idle = awaits && !older_runs && !has_clients() && !has_queued_client();
  if (side_.services.follow_maintenance(!is_idle)) {
    log_line("maintenance: no idle moment has come, so the running requests get an error");
    for (const auto& [address, client] : clients_) client->break_off();
  }
  if (is_handing_over() == was_handing_over) return;
  for (const auto& [listen, listener] : listeners_) {
    if (listener) ignore_connections((*listener)->tcp_descriptor(), is_handing_over());
  }
}

void Front::check_times(Time now) {
  for (ClientConnection* client : std::vector(side_.timed.begin(), side_.timed.end())) {
    client->check_times(now);
  }
}

}  // namespace fettle::gateway
