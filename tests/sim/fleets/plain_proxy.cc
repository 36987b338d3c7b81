#include <utility>

#include "tests/sim/fleets/proxy.h"
#include "tests/sim/fleets/wire.h"

namespace fettle::sim::fleets {
namespace {

class PlainProxy final : public Proxy {
 public:
  PlainProxy(Play& play, Nodes& nodes, Balance balance)
      : play_(play), nodes_(nodes), balance_(balance), backends_(nodes.size()) {
    for (std::size_t i = 0; i < nodes.size(); ++i) check(i);
  }

  Call take(const Request& request, gateway::ClientPort& client) override {
    return std::make_unique<Relay>(*this, request, client);
  }

 private:
  // HAProxy's defaults.
  static constexpr Instant kCheckEvery = seconds(2);
  static constexpr int kFall = 3, kRise = 2, kRetries = 3;

  struct Backend {
    bool up = true;
    int contrary = 0;  // checks in a row
    std::size_t connections = 0;
  };

  class Relay final : public gateway::ServerEvents {
   public:
    Relay(PlainProxy& proxy, const Request& request, gateway::ClientPort& client)
        : proxy_(proxy), request_(request), client_(client) {
      connect();
    }
    ~Relay() override { disconnect(); }
    Relay(const Relay&) = delete;
    Relay& operator=(const Relay&) = delete;

   private:
    void connect() {
      disconnect();
      at_ = proxy_.choose(request_, at_);
      if (!at_) return refuse(gateway::status::kUnavailable);
      ++proxy_.backends_[*at_].connections;
      port_ = proxy_.nodes_[*at_]->open(&request_, true, *this);
    }
    void disconnect() {
      if (std::exchange(port_, nullptr)) --proxy_.backends_[*at_].connections;
    }
    void refuse(std::uint16_t status) {
      client_.head(wire::json_head(status, 0));
      client_.end();
    }

    void connected() override { port_->send("", true); }
    void caught_up() override {}
    void head(gateway::ResponseHead head) override {
      has_head_ = true;
      client_.head(head);
    }
    void body(std::string_view bytes) override { client_.body(bytes); }
    void end() override { client_.end(); }
    void broken(const gateway::Break& why) override {
      if (why.cause == gateway::Break::Cause::Refused && retries_++ < kRetries) return connect();
      has_head_ ? client_.abort() : refuse(gateway::status::kBadGateway);
    }

    PlainProxy& proxy_;
    const Request& request_;
    gateway::ClientPort& client_;
    std::optional<std::size_t> at_;
    std::unique_ptr<gateway::ServerPort> port_;
    int retries_ = 0;
    bool has_head_ = false;
  };

  /// Equal ones take turns.
  std::optional<std::size_t> choose(const Request& request, std::optional<std::size_t> failed) {
    const bool hashes = balance_ == Balance::Sticky && request.conversation;
    const std::uint64_t key = Rng(play_.scenario.seed).next() + request.origin() * kNodesMax;
    const auto rank = [&](std::size_t i) {
      return std::pair(i == failed, hashes ? Rng(key + i).next() : backends_[i].connections);
    };
    std::optional<std::size_t> best;
    for (std::size_t turn = 1; turn <= backends_.size(); ++turn) {
      const std::size_t i = (chosen_ + turn) % backends_.size();
      if (i == play_.scenario.drained) continue;
      if (backends_[i].up && (!best || rank(i) < rank(*best))) best = i;
    }
    if (!hashes) chosen_ = best.value_or(chosen_);
    return best;
  }

  void check(std::size_t i) {
    const auto once = [this, i, done = std::make_shared<bool>()](std::uint16_t status) {
      if (!std::exchange(*done, true)) checked(i, status == gateway::status::kOk);
    };
    if (!nodes_[i]->listens()) return once(0);
    play_.clock.after(kCheckEvery, [once] { once(0); });
    nodes_[i]->get_health(once);
  }

  void checked(std::size_t i, bool passed) {
    Backend& backend = backends_[i];
    backend.contrary = passed == backend.up ? 0 : backend.contrary + 1;
    if (backend.contrary == (backend.up ? kFall : kRise)) {
      backend.up = passed;
      backend.contrary = 0;
      play_.trace("proxy", node_name(i) + (passed ? " is up" : " is down"));
    }
    play_.clock.after(kCheckEvery, [this, i] { check(i); });
  }

  Play& play_;
  Nodes& nodes_;
  Balance balance_;
  std::vector<Backend> backends_;
  std::size_t chosen_ = 0;
};

}  // namespace

std::unique_ptr<Proxy> make_plain_proxy(Play& play, Nodes& nodes, Balance balance) {
  return std::make_unique<PlainProxy>(play, nodes, balance);
}

}  // namespace fettle::sim::fleets
