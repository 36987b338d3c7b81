#include "gateway/rules/server.h"

#include <utility>

#include "gateway/rules/bounds.h"

namespace fettle::gateway {

Server::Server(ServerConfig first, Outside& outside, std::function<void()> checked)
    : config(std::move(first)),
      admin(config.starts_as),
      outside_(outside),
      checked_(std::move(checked)) {}

void Server::doubt() { wanted_ = doubted_ = doubted_again_ = true; }

void Server::tick(const std::string& health_path) {
  const Time now = outside_.now();
  if (check_ && now - check_began_ >= kCheckWithin) {
    const bool connected = check_->is_connected();
    finish_check(connected ? "" : "no connection in time", connected && worked_at_ <= check_began_);
  }
  const bool pauses =
      (streams > 0 || (fails && !running.empty())) && now - worked_at_ >= kCheckedAfter;
  if (check_ || !(wanted_ || pauses) || now < check_due_ || config.host.empty()) return;
  wanted_ = doubted_again_ = false;
  check_began_ = now;
  check_due_ = now + kCheckGap;
  const RequestHead request{
      .method = "GET", .target = health_path, .headers = {{"User-Agent", "fettle-gateway"}}};
  check_ = outside_.open(config, request, 0, true, *this);
}

/// Any response below 500 shows that it lives: the gateway has no key, and may not know the path.
void Server::head(ResponseHead head) {
  finish_check(head.status < status::kServerError ? "" : "status " + std::to_string(head.status));
}

void Server::finish_check(const std::string& failure, bool unresponsive) {
  unresponsive_ = unresponsive;
  check_fails_ = failure;
  check_.reset();
  doubted_ = doubted_again_;
  wanted_ = wanted_ || unresponsive || !check_fails_.empty();
  checked_();
}

ServerStatus Server::status() const {
  ServerStatus status{.name = config.name,
                      .admin = admin,
                      .weight = weight,
                      .check_fails = config.host.empty() ? "it has no address" : check_fails_,
                      .running = running.size()};
  for (std::size_t i = 0; i < ended.size(); ++i) {
    status.ended.emplace(name_of(static_cast<AttemptEnd>(i)), ended.at(i));
  }
  return status;
}

}  // namespace fettle::gateway
