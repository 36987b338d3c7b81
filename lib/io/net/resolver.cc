// Happy path: resolve → queued → getaddrinfo on the pool → every waiter is answered.
// Failures: no such name or no DNS: the last good address if there is one, else the error.
#include "io/net/resolver.h"

#include <netdb.h>

#include <algorithm>
#include <array>

#include "base/check.h"

namespace fettle::io {
namespace {

/// In the system's order, but the families take turns: one that does not work delays the other by
/// a single attempt.
std::vector<std::string> numeric_of(const addrinfo* found) {
  std::array<std::vector<std::string>, 2> families;
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next) {
    std::array<char, NI_MAXHOST> text{};
    const bool ok = getnameinfo(one->ai_addr, one->ai_addrlen, text.data(), text.size(), nullptr, 0,
                                NI_NUMERICHOST) == 0;
    auto& family = families.at(one->ai_family == found->ai_family ? 0 : 1);
    const std::string host = text.data();
    if (ok && parse_numeric(host, 0) && std::ranges::count(family, host) == 0) {
      family.push_back(host);
    }
  }
  std::vector<std::string> numeric;
  for (std::size_t i = 0; i < std::max(families[0].size(), families[1].size()); ++i) {
    for (const auto& family : families) {
      if (i < family.size()) numeric.push_back(family[i]);
    }
  }
  return numeric;
}

}  // namespace

struct Resolver::Lookup {
  uv_getaddrinfo_t request{};
  Resolver* owner = nullptr;
  std::string host;
  std::weak_ptr<bool> alive;
};

Resolver::~Resolver() { *alive_ = false; }

std::optional<SockAddress> Resolver::known(const std::string& host, std::uint16_t port) {
  if (const auto local = local_(host)) return *local ? parse_numeric(**local, port) : std::nullopt;
  if (auto numeric = parse_numeric(host, port)) return numeric;
  const auto cached = cache_.find(host);
  if (cached == cache_.end()) return std::nullopt;
  if (Loop::now() - cached->second.at > kFreshFor) look_up(host);
  return any_of(cached->second.addresses, port);
}

void Resolver::resolve(const std::string& host, std::uint16_t port, Done done) {
  const auto answer = [&](Result<SockAddress> result) {
    loop_.post(
        [alive = std::weak_ptr<bool>(alive_), result = std::move(result), done = std::move(done)] {
          if (const auto still = alive.lock(); still && *still) done(result);
        });
  };
  if (auto address = known(host, port)) return answer(*address);
  if (const auto local = local_(host)) {
    return answer(*local ? fail(Code::Corrupt, "the address of " + host + " is not valid")
                         : std::unexpected(local->error()));
  }
  if (waiting_count_ >= kWaitingMax) {
    return answer(fail(Code::Busy, "too many names wait to be resolved"));
  }
  look_up(host);
  ++waiting_count_;
  waiting_[host].push_back({port, std::move(done)});
}

/// Queues the name unless it is asked for already.
void Resolver::look_up(const std::string& host) {
  if (!waiting_.try_emplace(host).second) return;
  queue_.push_back(host);
  start_next();
}

void Resolver::start_next() {
  while (in_flight_ < kInFlightMax && !queue_.empty()) {
    const std::string host = std::move(queue_.front());
    queue_.pop_front();
    auto lookup = std::make_unique<Lookup>();
    lookup->owner = this;
    lookup->host = host;
    lookup->alive = alive_;
    lookup->request.data = lookup.get();
    addrinfo hints{};
    hints.ai_socktype = SOCK_STREAM;
    ++in_flight_;
    const int rc = uv_getaddrinfo(
        loop_.raw(), &lookup->request,
        [](uv_getaddrinfo_t* request, int status, addrinfo* found) {
          const std::unique_ptr<Lookup> owned(static_cast<Lookup*>(request->data));
          auto numeric = numeric_of(status == 0 ? found : nullptr);
          uv_freeaddrinfo(found);
          const auto alive = owned->alive.lock();
          if (!alive || !*alive) return;
          if (!numeric.empty()) {
            owned->owner->finished(owned->host, std::move(numeric));
          } else {
            owned->owner->finished(
                owned->host,
                fail(Code::Unreachable, "resolve " + owned->host + ": " + uv_strerror(status)));
          }
        },
        host.c_str(), nullptr, &hints);
    if (rc == 0) {
      static_cast<void>(lookup.release());
    } else {
      const auto alive = std::weak_ptr<bool>(alive_);
      loop_.post([this, alive, host, rc] {
        const auto still = alive.lock();
        if (still && *still) finished(host, fail(Code::Io, uv_strerror(rc)));
      });
    }
  }
}

/// The address that accepted last stays the first, as long as the name has it.
void Resolver::keep(const std::string& host, std::vector<std::string> numeric) {
  Cached& cached = cache_[host];
  const bool had_one = cached.addresses != nullptr && cached.addresses->first_has_accepted;
  const auto at =
      had_one ? std::ranges::find(numeric, cached.addresses->numeric.front()) : numeric.end();
  const bool has_it = at != numeric.end();
  if (has_it) std::rotate(numeric.begin(), at, at + 1);
  numeric.resize(std::min(numeric.size(), kAddressesMax));
  cached = {std::make_shared<NameAddresses>(NameAddresses{std::move(numeric), has_it}),
            Loop::now()};
}

void Resolver::finished(const std::string& host, Result<std::vector<std::string>> numeric) {
  --in_flight_;
  if (numeric) keep(host, std::move(*numeric));
  const auto cached = cache_.find(host);
  const auto addresses = cached == cache_.end() ? nullptr : cached->second.addresses;
  auto waiters = std::move(waiting_[host]);
  waiting_.erase(host);
  waiting_count_ -= waiters.size();
  const auto alive = alive_;
  for (Waiting& waiter : waiters) {
    if (addresses == nullptr) {
      waiter.done(std::unexpected(numeric.error()));
    } else {
      waiter.done(any_of(addresses, waiter.port).value());
    }
    if (!*alive) return;
  }
  start_next();
}

}  // namespace fettle::io
