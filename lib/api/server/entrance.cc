// The server asks the gate (gate.h) about each request, and bounds what strangers can cost it.
#include "api/server/http.h"
#include "api/server/incoming.h"
#include "base/text.h"
#include "io/host/loopback_peer.h"

namespace fettle::api {

bool Server::Http::takes(lws* listener, int socket) {
  if (lws_get_vhost(listener) == local) return local_connections < kLocalConnectionsMax;
  if (tcp_connections >= kTcpConnectionsMax) return false;
  return config.tls == nullptr || arrivals.take(peer_ip(socket), io::Loop::now());
}

/// Names the visitor. Answers the refusal, if there is one.
void Server::Http::identify_peer(lws* connection, Request& request) {
  Credentials& shown = request.shown;
  if (shown.way != Credentials::Way::Loopback || !shown.token.empty() ||
      role_needed(request.method, request.path) == core::ApiRole::None)
    return;
  const auto user = io::loopback_peer_user(lws_get_socket_fd(connection));
  shown.is_own_user = user && own_users.include(*user);
}

std::optional<Response> Server::Http::admit(Request& request) {
  if (!config.takes_certificates || !backend.was_ready()) request.shown.certificate = {};
  request.visitor = identify(rights, request.shown, io::Loop::wall_now());
  if (!request.shown.token.empty() && !backend.was_ready()) request.visitor = {};
  const auto denial = deny(request.shown, request.visitor, request.method, request.path);
  if (!denial) return std::nullopt;
  if (request.visitor.name.empty() && !request.shown.token.empty() && !backend.ready()) {
    return error_response(
        503, "not_leader",
        "this member knows no leader, and cannot check the token: ask another voter", request.path);
  }
  constexpr std::size_t kPathShownMax = 100;
  config.on_denied("from=" + request.shown.from + " " + request.method + " " +
                   beginning(request.path, kPathShownMax) + ": " + denial->message);
  return error_response(denial->status, denial->code, denial->message, request.path);
}

void Server::Http::end_denied_streams() {
  for (auto& [id, exchange] : exchanges) {
    if (!exchange.streaming || exchange.ends || !admit(exchange.request)) continue;
    exchange.ends = true;
    wake(id, exchange);
  }
}

/// Anybody on the network may ask for /metrics, so these clients share one answer for a second.
void Server::Http::route_or_repeat(const Request& request, std::function<void(Response)> done) {
  const bool scrapes = request.shown.way == Credentials::Way::Tls && request.path == "/metrics" &&
                       (request.method == "GET" || request.method == "HEAD");
  if (!scrapes) return route(request, backend, std::move(done));
  if (io::Loop::now() < scraped_until) return done(scraped);
  scrapers.push_back(std::move(done));
  if (scrapers.size() > 1) return;
  route(request, backend, [this, still = alive](Response response) {
    if (!*still) return;
    scraped = std::move(response);
    scraped_until = io::Loop::now() + std::chrono::seconds(1);
    for (const auto& one : std::exchange(scrapers, {})) one(scraped);
  });
}

void Server::use(core::Rights rights) {
  if (rights == http_->rights) return;
  http_->rights = std::move(rights);
  http_->end_denied_streams();
}

void Server::use(std::shared_ptr<io::TlsContext> tls) { http_->tls = std::move(tls); }

}  // namespace fettle::api
