#include "gateway/relay/server_side.h"

#include <openssl/hmac.h>
#include <openssl/rand.h>

#include <utility>

#include "base/check.h"
#include "core/model/ip_range.h"
#include "core/model/model.h"
#include "gateway/relay/source_address.h"

namespace fettle::gateway {
namespace {

const std::string& name_for(const ServerConfig& server) {
  return server.tls && !server.tls->server_name.empty() ? server.tls->server_name : server.host;
}

}  // namespace

class ServerSide::Lease final : public ServerPort {
 public:
  Lease(ServerSide& side, std::string key, std::shared_ptr<ServerConnection> connection, bool fresh)
      : side_(side), key_(std::move(key)), connection_(std::move(connection)), fresh_(fresh) {}
  ~Lease() override { side_.take_back(key_, std::move(connection_), fresh_); }
  Lease(const Lease&) = delete;
  Lease& operator=(const Lease&) = delete;
  Lease(Lease&&) = delete;
  Lease& operator=(Lease&&) = delete;

  [[nodiscard]] bool is_connected() const override { return connection_->is_open(); }
  void send(std::string_view body, bool last) override { connection_->send(body, last); }
  void send_whole(std::string_view body) override { connection_->send_whole(body); }
  [[nodiscard]] std::size_t backlog() const override { return connection_->backlog(); }
  void hold_response(bool held) override { connection_->hold_response(held); }
  void redirect(ServerEvents& events) override { connection_->redirect(events); }

 private:
  ServerSide& side_;
  std::string key_;
  std::shared_ptr<ServerConnection> connection_;
  bool fresh_;
};

ServerSide::ServerSide(io::Loop& loop, Output& output, Background& background, Budgets& budgets,
                       std::function<void(const Report&)> report)
    : loop_(loop),
      output_(output),
      background_(background),
      budgets_(budgets),
      report_(std::move(report)),
      resolver_(loop) {
  FETTLE_ASSERT(RAND_bytes(secret_.data(), static_cast<int>(secret_.size())) == 1);
  budgets_.descriptors.close_one_idle = [this] { return close_one_idle(); };
}

std::unique_ptr<ServerPort> ServerSide::open(const ServerConfig& server, const RequestHead& head,
                                             std::optional<std::uint64_t> length, bool fresh,
                                             ServerEvents& events) {
  std::string key = to_string(core::Address{server.host, server.port});
  if (server.tls) key += " " + name_for(server) + " " + server.tls->ca + " " + server.tls->cert;
  if (head.is_remote) key += " from " + head.reached;
  std::shared_ptr<ServerConnection> connection = fresh ? nullptr : take_idle(key);
  if (connection) {
    std::ignore = resolver_.known(server.host, server.port);  // so that the next one is up to date
  } else {
    connection = std::make_shared<ServerConnection>(loop_, output_, budgets_);
    if (head.is_remote)
      connection->choose_source(std::bind_front(source_for_remote_client, head.reached));
    connection->connect(server, resolver_, tls_for(server));
  }
  const bool keeps_host =
      head.keeps_host == KeepsHost::Always ||
      (head.keeps_host == KeepsHost::AtLoopback && !server.tls && core::is_loopback(server.host));
  const std::string host = keeps_host && !head.host.empty()
                               ? head.host
                               : to_string(core::Address{name_for(server), server.port});
  connection->begin(head, host, length, events);
  return std::make_unique<Lease>(*this, std::move(key), std::move(connection), fresh);
}

std::shared_ptr<ServerConnection> ServerSide::take_idle(const std::string& key) {
  std::deque<Idle>& idle = idle_[key];
  while (!idle.empty()) {
    Idle newest = std::move(idle.back());
    idle.pop_back();
    if (newest.connection->is_open() && now() - newest.since < kServerIdleMax) {
      return newest.connection;
    }
    discard(std::move(newest.connection));
  }
  return nullptr;
}

/// Requests that ask for a `fresh` connection take none from the pool, so theirs would pile up
/// there.
void ServerSide::take_back(const std::string& key, std::shared_ptr<ServerConnection> connection,
                           bool fresh) {
  std::deque<Idle>& idle = idle_[key];
  const bool wanted = !fresh && idle.size() < kIdleMax && now() - connection->made() < kReusedFor;
  if (!wanted || !connection->release(true)) return discard(std::move(connection));
  idle.push_back({std::move(connection), now()});
}

/// This may be called from within the connection, so that is closed at once but destroyed later.
void ServerSide::discard(std::shared_ptr<ServerConnection> connection) {
  connection->release(false);
  later([kept = std::move(connection)] {});
}

bool ServerSide::close_one_idle() {
  while (!idle_.empty() && idle_.begin()->second.empty()) idle_.erase(idle_.begin());
  if (idle_.empty()) return false;
  std::deque<Idle>& idle = idle_.begin()->second;
  discard(std::move(idle.front().connection));
  idle.pop_front();
  return true;
}

void ServerSide::close_idle(Time now) {
  for (auto& [key, idle] : idle_) {
    std::erase_if(idle, [now](const Idle& one) { return now - one.since >= kServerIdleMax; });
  }
  std::erase_if(idle_, [](const auto& entry) { return entry.second.empty(); });
}

void ServerSide::prepare(const ServiceConfig& service) {
  for (const ServerConfig& server : service.servers) {
    if (server.tls) std::ignore = tls_for(server);
  }
}

Result<std::shared_ptr<io::TlsContext>> ServerSide::tls_for(const ServerConfig& server) {
  if (!server.tls) return nullptr;
  const TlsConfig& tls = *server.tls;
  const io::ClientFiles files{tls.ca.empty() ? "/etc/ssl/certs/ca-certificates.crt" : tls.ca,
                              tls.cert, tls.key};
  Loaded& loaded = tls_[files];
  if (now() >= loaded.due) {
    loaded.due = core::kNever;
    const auto read = std::make_shared<Result<std::shared_ptr<io::TlsContext>>>();
    background_.run([read, files] { *read = io::TlsContext::load_client(files); },
                    [this, read, &loaded] {
                      if (*read || !loaded.context) loaded.context = *read;
                      loaded.due = now() + std::chrono::seconds(*read ? 60 : 1);
                    });
  }
  if (!loaded.context) return loaded.context;
  return (*loaded.context)->towards(name_for(server));
}

std::string ServerSide::keyed_hash(std::string_view bytes) {
  std::array<unsigned char, EVP_MAX_MD_SIZE> hash{};
  unsigned size = 0;
  HMAC(EVP_sha256(), secret_.data(), static_cast<int>(secret_.size()),
       reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(), hash.data(), &size);
  return {hash.begin(), hash.begin() + size};
}

}  // namespace fettle::gateway
