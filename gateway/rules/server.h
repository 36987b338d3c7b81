// Server: what the gateway knows of one server, and its own check of that server's health path.
// It checks only after a failure, or while its streams pause: a server may stop listening, or
// vanish from the network, and leave its connections open. Regular probes are fettled's job. Pure.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "gateway/rules/ports.h"

namespace fettle::gateway {

class Attempt;
class Exchange;

class Server final : public ServerEvents {
 public:
  /// `checked` is called after each check.
  Server(ServerConfig first, Outside& outside, std::function<void()> checked);

  /// New requests may go there.
  [[nodiscard]] bool is_usable() const { return admin == Admin::Ready && is_reachable(); }
  [[nodiscard]] bool is_reachable() const {
    return !config.host.empty() && !doubted_ && check_fails_.empty();
  }
  [[nodiscard]] bool is_full(Time now) const { return has_queue || now < full_until; }
  /// fettled says so, or its health path takes a connection and then does not respond.
  [[nodiscard]] bool may_hang() const { return hangs || unresponsive_; }
  [[nodiscard]] bool may_be_dead() const { return may_hang() || !check_fails_.empty(); }
  [[nodiscard]] bool is_doubted() const { return doubted_; }
  [[nodiscard]] const std::string& check_fails() const { return check_fails_; }

  /// A connection broke, or none came about. It gets no request until a check passes.
  void doubt();
  /// It has responded with an error, and goes on getting requests unless a check fails.
  void want_check() { wanted_ = true; }
  /// It has delivered tokens or a response, so a slow health path means nothing.
  void worked(Time now) {
    worked_at_ = now;
    unresponsive_ = false;
  }
  /// Bytes of prompts that it has yet to read. Engines read them in order, so a first token shows
  /// that all earlier ones are read.
  [[nodiscard]] std::uint64_t unread() const { return prompts_sent - prompts_read; }
  [[nodiscard]] Time worked_at() const { return worked_at_; }
  /// Begins a check that is due, and ends one that takes too long.
  void tick(const std::string& health_path);

  [[nodiscard]] ServerStatus status() const;

  ServerConfig config;
  Admin admin;
  std::uint32_t weight = ServerConfig::kWeight;
  // By fettled's newest Suspicions.
  bool hangs = false;
  bool fails = false;
  bool has_queue = false;

  Time full_until;
  std::uint64_t prompts_sent = 0;  // bytes, in all
  std::uint64_t prompts_read = 0;
  std::map<const Attempt*, Exchange*> running;
  const Attempt* next_stranded = nullptr;  // where Service goes on if it may be dead

  std::size_t streams = 0;   // of those that run: streams that have had a token
  std::size_t rescues = 0;   // of them: rescued ones that count against its pace
  std::size_t suspects = 0;  // of those: suspects that it takes one by one
  std::array<std::uint64_t, kAttemptEnds> ended{};

 private:
  void connected() override { check_->send("", true); }
  void caught_up() override {}
  void head(ResponseHead head) override;
  void body(std::string_view /*bytes*/) override {}
  void end() override {}
  void broken(const Break& why) override { finish_check(why.text); }
  void finish_check(const std::string& failure, bool unresponsive = false);

  Outside& outside_;
  std::function<void()> checked_;
  std::unique_ptr<ServerPort> check_;
  Time check_began_;
  Time check_due_;
  Time worked_at_;
  bool unresponsive_ = false;
  bool wanted_ = false;  // a check that begins from now on
  bool doubted_ = false;
  bool doubted_again_ = false;  // since the present check began
  std::string check_fails_;
};

}  // namespace fettle::gateway
