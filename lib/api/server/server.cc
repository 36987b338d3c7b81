// libwebsockets drives this by callbacks on our loop; one exchange at a time on a connection.
// Happy path: HTTP (→ HTTP_BODY … → HTTP_BODY_COMPLETION) → route → its answer comes later →
// WRITEABLE: head and body, in parts → the transaction is completed and the connection kept. A
// stream (streams.cc) stays in WRITEABLE for its lifetime. Failures: a body we refuse (answered at
// once, what still comes is thrown away, then closed); the connection closes first (the answer
// finds nobody); a client that neither sends nor reads in time (closed); a listener that is bound
// to another address than the configured one (the start ends).
#include "api/server/server.h"

#include <fcntl.h>
#include <grp.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <map>
#include <string_view>
#include <vector>

#include "api/routes/kv_routes.h"
#include "api/server/http.h"
#include "api/server/incoming.h"
#include "io/loop/descriptor.h"
#include "io/net/address.h"

namespace fettle::api {
namespace {

/// libwebsockets 4.1 closes the descriptor that wakes it at once, and again at the end of the
/// loop's next turn. By then a probe may have got that number. So a stand-in takes it, and is
/// closed then.
void begin_to_destroy(lws_context* context) {
  constexpr int kEarlyMax = 1024;  // the server starts before probes and clients take numbers
  const auto is_open = [](int fd) { return fcntl(fd, F_GETFD) != -1; };
  const io::Descriptor stand_in(eventfd(0, EFD_CLOEXEC));
  std::vector<int> before;
  for (int fd = 0; fd < kEarlyMax; ++fd) {
    if (is_open(fd)) before.push_back(fd);
  }
  lws_context_destroy(context);
  for (const int fd : before) {
    if (!is_open(fd)) fcntl(stand_in.get(), F_DUPFD_CLOEXEC, fd);
  }
}

constexpr auto kHeartbeat = std::chrono::seconds(15);

bool takes_body(const Request& request) {
  return request.method == "POST" || request.method == "PUT";
}

/// Nothing if it does not fit.
std::optional<std::string> head_of(const Exchange& exchange) {
  std::array<unsigned char, 2048> buffer{};
  unsigned char* at = buffer.data();
  unsigned char* end = buffer.data() + buffer.size() - 1;
  lws* connection = exchange.connection;
  const lws_filepos_t length =
      exchange.streaming ? LWS_ILLEGAL_HTTP_CONTENT_LEN : exchange.response.body.size();
  const auto status = static_cast<unsigned>(exchange.response.status);
  if (lws_add_http_common_headers(connection, status, exchange.response.content_type.c_str(),
                                  length, &at, end) != 0) {
    return std::nullopt;
  }
  const auto add = [&](const char* name, std::string_view value) {
    return lws_add_http_header_by_name(connection, reinterpret_cast<const unsigned char*>(name),
                                       reinterpret_cast<const unsigned char*>(value.data()),
                                       static_cast<int>(value.size()), &at, end) == 0;
  };
  if (!add("cache-control:", "no-store")) return std::nullopt;
  for (const auto& [name, value] : exchange.response.headers) {
    if (!add(name.c_str(), value)) return std::nullopt;
  }
  if (exchange.close_after && !exchange.streaming && !add("connection:", "close")) {
    return std::nullopt;
  }
  if (status == 401 && !add("www-authenticate:", "Bearer")) return std::nullopt;
  if (lws_finalize_http_header(connection, &at, end) != 0) return std::nullopt;
  return std::string(buffer.data(), at);
}

/// libwebsockets does not tell why it could not listen; a second try of our own does.
std::string why_not_bound(const io::SockAddress& at) {
  const int fd = socket(at.raw()->sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const int reuse = 1;
  const bool bound = fd >= 0 &&
                     setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &reuse, sizeof reuse) == 0 &&
                     bind(fd, at.raw(), sizeof at.storage) == 0 && ::listen(fd, 1) == 0;
  const int error = errno;
  if (fd >= 0) close(fd);
  if (bound) return "the first try failed, a second one would not; start fettled again";
  if (error != EADDRINUSE) return uv_strerror(uv_translate_sys_error(error));
  return "address in use (ss -ltnp shows which program has it)";
}

struct Listening {
  std::uint16_t port = 0;
  std::vector<std::string> at;
};

/// Adds the handle's address if it is a socket that listens on the port.
void add_if_listening(uv_handle_t* handle, void* found_ptr) {
  auto& found = *static_cast<Listening*>(found_ptr);
  uv_os_fd_t fd = -1;
  int listens = 0;
  socklen_t size = sizeof listens;
  if (handle->type != UV_POLL || uv_fileno(handle, &fd) != 0 ||
      getsockopt(fd, SOL_SOCKET, SO_ACCEPTCONN, &listens, &size) != 0 || listens == 0) {
    return;
  }
  io::SockAddress address;
  size = sizeof address.storage;
  if (getsockname(fd, reinterpret_cast<sockaddr*>(&address.storage), &size) != 0) return;
  if (address.storage.ss_family != AF_INET && address.storage.ss_family != AF_INET6) return;
  const std::string text = to_string(address);
  if (text.ends_with(":" + std::to_string(found.port))) found.at.push_back(text);
}

}  // namespace

bool send_part(lws* connection, std::string_view bytes, bool last) {
  std::string buffer(LWS_PRE, '\0');
  buffer += bytes;
  auto* data = reinterpret_cast<unsigned char*>(buffer.data()) + LWS_PRE;
  const int sent =
      lws_write(connection, data, bytes.size(), last ? LWS_WRITE_HTTP_FINAL : LWS_WRITE_HTTP);
  return sent >= static_cast<int>(bytes.size());
}

int Server::Http::on_event(lws* connection, lws_callback_reasons reason, void* user, void* in,
                           std::size_t size) noexcept {
  auto* http = static_cast<Http*>(lws_context_user(lws_get_context(connection)));
  auto* own = static_cast<PerConnection*>(user);
  switch (static_cast<int>(reason)) {
    case LWS_CALLBACK_FILTER_NETWORK_CONNECTION:
      return http->takes(connection, static_cast<int>(reinterpret_cast<std::intptr_t>(in))) ? 0
                                                                                            : -1;
    case LWS_CALLBACK_OPENSSL_LOAD_EXTRA_SERVER_VERIFY_CERTS:
      io::TlsContext::lend(static_cast<SSL_CTX*>(user), &http->tls);
      return 0;
    case LWS_CALLBACK_WSI_CREATE:
      ++http->connections_of(connection);
      return 0;
    case LWS_CALLBACK_WSI_DESTROY:
      --http->connections_of(connection);
      return 0;
    case LWS_CALLBACK_HTTP:
      return http->begin(connection, *own);
    case LWS_CALLBACK_HTTP_BODY:
      return http->body(*own, static_cast<const char*>(in), size);
    case LWS_CALLBACK_HTTP_BODY_COMPLETION:
      return http->body_complete(*own);
    case LWS_CALLBACK_HTTP_WRITEABLE:
      return http->writable(*own);
    case LWS_CALLBACK_CLOSED_HTTP:
      if (own != nullptr) http->forget(*own);
      return 0;
    // We speak HTTP/1 and nothing that it can be turned into (websocket, h2c, CONNECT).
    case LWS_CALLBACK_HTTP_CONFIRM_UPGRADE:
    case LWS_CALLBACK_FILTER_PROTOCOL_CONNECTION:
    case LWS_CALLBACK_RAW_ADOPT:
    case LWS_CALLBACK_RAW_RX:
      return -1;
    default:
      return 0;
  }
}

int& Server::Http::connections_of(lws* connection) {
  return lws_get_vhost(connection) == local ? local_connections : tcp_connections;
}

Exchange* Server::Http::find(std::uint64_t id) {
  const auto found = exchanges.find(id);
  return found == exchanges.end() ? nullptr : &found->second;
}

void Server::Http::forget(PerConnection& own) {
  exchanges.erase(own.exchange);
  own.exchange = 0;
}

int Server::Http::begin(lws* connection, PerConnection& own) {
  forget(own);
  own.exchange = ++last_exchange;
  Exchange& exchange = exchanges[own.exchange];
  exchange.connection = connection;
  exchange.request = read_head(connection, backend.log_time());
  identify_peer(connection, exchange.request);
  const Request& request = exchange.request;
  if (auto denial = admit(exchange.request)) {
    exchange.denied = true;
    exchange.response = std::move(*denial);
  }
  const bool guest = !exchange.denied && request.visitor.role < core::ApiRole::Operator;
  BodyLength length =
      body_length(connection, request.path, guest ? kGuestBodyBytesMax : kBodyBytesMax);
  if (!length.refused && !rights.guarded && request.shown.way == Credentials::Way::Loopback) {
    length.refused = wrong_host(connection, request.path);
  }
  // Only a token keeps a TLS connection. Each other request takes a turn of `arrivals`.
  const bool stranger = request.shown.way == Credentials::Way::Tls &&
                        (request.visitor.name.empty() || request.shown.token.empty());
  const bool reads_body = takes_body(exchange.request);
  // Without a length libwebsockets waits for a body that will not come, and it passes one on only
  // for some methods: such a connection is not kept.
  exchange.close_after = length.refused.has_value() || stranger ||
                         (!length.given && exchange.request.method != "GET") ||
                         (length.bytes > 0 && !reads_body);
  exchange.body_complete = !length.refused && length.bytes == 0;
  if (length.refused) {
    answer(exchange, std::move(*length.refused));
  } else if (exchange.body_complete || !reads_body) {
    dispatch(own.exchange);
  } else {
    limit(connection);
  }
  return 0;
}

int Server::Http::body(PerConnection& own, const char* bytes, std::size_t size) {
  Exchange* exchange = find(own.exchange);
  if (exchange == nullptr) return -1;
  if (exchange->dispatched || exchange->answered || exchange->denied) {
    exchange->thrown_away_bytes += size;
    return exchange->thrown_away_bytes > kBodyBytesMax ? -1 : 0;
  }
  exchange->request.body.append(bytes, size);
  return 0;
}

int Server::Http::body_complete(PerConnection& own) {
  Exchange* exchange = find(own.exchange);
  if (exchange == nullptr) return -1;
  exchange->body_complete = true;
  if (exchange->lingering) return -1;
  if (!exchange->dispatched && !exchange->answered) dispatch(own.exchange);
  return 0;
}

void Server::Http::dispatch(std::uint64_t id) {
  Exchange& exchange = exchanges.at(id);
  exchange.dispatched = true;
  if (exchange.denied) return answer(exchange, std::move(exchange.response));
  no_limit(exchange.connection);  // the backend keeps its own deadline
  if (exchange.request.method == "GET" && exchange.request.path == "/v1/events") {
    return begin_events(exchange);
  }
  if (exchange.request.method == "GET" && exchange.request.path == kKvPath &&
      exchange.request.query.contains("watch")) {
    return begin_watch(id, exchange);
  }
  route_or_repeat(exchange.request, [this, id, still = alive](Response response) {
    if (!*still) return;
    Exchange* asked = find(id);
    if (asked == nullptr) return;
    // A read may have made this member catch up, and learn that the token is revoked.
    auto denial = asked->request.method == "GET" ? admit(asked->request) : std::nullopt;
    answer(*asked, denial ? std::move(*denial) : std::move(response));
  });
}

void Server::Http::answer(Exchange& exchange, Response response) {
  exchange.response = std::move(response);
  exchange.answered = true;
  limit(exchange.connection);
  lws_callback_on_writable(exchange.connection);
}

int Server::Http::writable(PerConnection& own) {
  Exchange* exchange = find(own.exchange);
  if (exchange == nullptr || !exchange->answered) return 0;
  std::string head;
  if (!exchange->head_sent) {
    exchange->head_sent = true;
    auto made = head_of(*exchange);
    if (!made) return -1;
    head = std::move(*made);
  }
  if (!exchange->streaming) return send_body(own, *exchange, head);
  if (head.empty()) return send_stream(own.exchange, *exchange);
  if (!send_part(exchange->connection, head, false)) return -1;
  lws_callback_on_writable(exchange->connection);
  return 0;
}

/// The head leaves with the body's first part: a turn of its own would double an answer's cost.
int Server::Http::send_body(PerConnection& own, Exchange& exchange, const std::string& head) {
  lws* connection = exchange.connection;
  std::string_view left = std::string_view(exchange.response.body).substr(exchange.sent);
  if (exchange.request.method == "HEAD") left = {};
  if (!head.empty() || !left.empty()) {
    const std::string_view part = left.substr(0, kPartBytes);
    exchange.sent += part.size();
    const bool last = part.size() == left.size();
    if (!send_part(connection, head + std::string(part), last)) return -1;
    limit(connection);
    // A kept connection is done at once: the client's next request may be here already.
    if (!last || exchange.close_after) {
      lws_callback_on_writable(connection);
      return 0;
    }
  }
  if (exchange.close_after) {
    // A close with bytes unread would be a reset, and the client might lose our answer.
    exchange.lingering = !exchange.body_complete;
    return exchange.lingering ? 0 : -1;
  }
  no_limit(connection);
  forget(own);
  return lws_http_transaction_completed(connection) != 0 ? -1 : 0;
}

lws_vhost* Server::Http::add_listener(const char* name, const std::string& where, int port,
                                      bool unix_socket) {
  lws_context_creation_info info{};
  info.vhost_name = name;
  info.iface = where.c_str();
  info.port = port;
  info.protocols = protocols.data();
  info.keepalive_timeout = client_timeout_s;
  info.timeout_secs_ah_idle = static_cast<unsigned>(client_timeout_s);  // for the whole header
  info.options = unix_socket ? LWS_SERVER_OPTION_UNIX_SOCK : 0;
  // An IPv6 socket, its default, would leave an IPv4 address out and listen on every interface.
  const bool v6 = where.find(':') != std::string::npos;
  if (!unix_socket && !v6) info.options |= LWS_SERVER_OPTION_DISABLE_IPV6;
  if (!unix_socket && config.tls != nullptr) {
    info.options |= LWS_SERVER_OPTION_DO_SSL_GLOBAL_INIT | LWS_SERVER_OPTION_CREATE_VHOST_SSL_CTX;
    info.alpn = "http/1.1";
  }
  return lws_create_vhost(context, &info);
}

/// The kernel says where the listener is bound: another address would open the API to others.
Status Server::Http::listen_tcp(const core::Address& wanted) {
  tcp_host = wanted.host == "localhost" ? "127.0.0.1" : wanted.host;
  const std::string where = "listen.api: cannot listen on " + to_string(wanted);
  const auto address = io::parse_numeric(tcp_host, wanted.port);
  if (!address) return fail(Code::Invalid, where + ": an IP address is needed, not a name");
  const bool made = add_listener("tcp", tcp_host, wanted.port, false) != nullptr;
  Listening found{.port = wanted.port, .at = {}};
  uv_walk(loop.raw(), add_if_listening, &found);
  if (!made || found.at.empty()) return fail(Code::Io, where + ": " + why_not_bound(*address));
  for (const std::string& at : found.at) {
    if (at != to_string(*address)) return fail(Code::Io, where + ": the socket is bound to " + at);
  }
  return {};
}

Status Server::Http::listen() {
  lws_set_log_level(0, nullptr);
  protocols[0].name = "http";
  protocols[0].callback = &Http::on_event;
  protocols[0].per_session_data_size = sizeof(PerConnection);
  loops[0] = loop.raw();
  lws_context_creation_info info{};
  info.port = CONTEXT_PORT_NO_LISTEN;
  info.options = LWS_SERVER_OPTION_LIBUV | LWS_SERVER_OPTION_EXPLICIT_VHOSTS;
  if (config.tls != nullptr) info.options |= LWS_SERVER_OPTION_DO_SSL_GLOBAL_INIT;
  info.foreign_loops = loops.data();
  info.user = this;
  info.max_http_header_data = kHeaderBytesMax;
  info.max_http_header_pool = kTcpConnectionsMax + kLocalConnectionsMax;
  info.fd_limit_per_thread = 2 * (kTcpConnectionsMax + kLocalConnectionsMax);
  info.timeout_secs = static_cast<unsigned>(client_timeout_s);
  context = lws_create_context(&info);
  if (context == nullptr) return fail(Code::Io, "the API server does not start");
  heartbeat.start_repeating(kHeartbeat, [this] { beat(); });
  if (config.tcp) FETTLE_CHECK(listen_tcp(*config.tcp));
  if (config.socket.empty()) return {};
  unlink(config.socket.c_str());
  local = add_listener("local", config.socket, 0, true);
  if (local == nullptr) return fail(Code::Io, "listen.socket: cannot listen on " + config.socket);
  const group* fettle = getgrnam("fettle");
  // Without root only a member of that group can give it a file.
  const bool owned = fettle == nullptr ||
                     chown(config.socket.c_str(), geteuid(), fettle->gr_gid) == 0 || geteuid() != 0;
  constexpr mode_t kMode = 0660;
  if (!owned || chmod(config.socket.c_str(), kMode) != 0) {
    return fail(Code::Io, "listen.socket: cannot set the mode of " + config.socket);
  }
  return {};
}

Server::Server(std::unique_ptr<Http> http) : http_(std::move(http)) {}

Result<std::unique_ptr<Server>> Server::start(io::Loop& loop, Backend& backend,
                                              const ServerConfig& config) {
  std::unique_ptr<Server> server(new Server(std::make_unique<Http>(loop, backend, config)));
  FETTLE_CHECK(server->http_->listen());
  return server;
}

Server::~Server() {
  *http_->alive = false;
  http_->heartbeat.stop();
  http_->waking.stop();
  if (http_->context == nullptr) return;
  // On a foreign loop the context closes its handles on the loop's next turns and is freed after.
  constexpr int kTurns = 20;
  begin_to_destroy(http_->context);
  for (int i = 0; i < kTurns; ++i) http_->loop.turn();
  lws_context_destroy(http_->context);
}

}  // namespace fettle::api
