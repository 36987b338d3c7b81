// Users: the clients of a fleet and the HAProxy between, as etc/haproxy/ sets it up. A Demand says
// what they ask. How each request ends is told as HAProxy logs it.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "core/detect/director_look.h"
#include "tests/sim/noise/demand.h"

namespace fettle::sim::noise {

class Users final : public Asker {
 public:
  using Log = std::function<void(std::string_view line)>;

  /// Without `least_connections` the servers take turns.
  Users(Clockwork& clock, std::unique_ptr<Demand> demand, bool least_connections, Servers& servers,
        Log log);

  void start();
  /// The director's host stands still until then, and nobody can ask anything.
  void pause(Instant until) { paused_until_ = until; }
  void divert(std::size_t server, bool diverted) { diverted_.at(server) = diverted; }
  /// As HAProxy shows it: its servers are called `s0`, `s1` and so on.
  core::DirectorLook look(bool requests) const;
  std::uint64_t asked() const { return ticket_; }
  std::uint64_t refused() const { return refused_; }
  std::uint64_t given_up() const { return given_up_; }
  /// Requests that went to a server after its fault.
  std::uint64_t misled() const { return misled_; }
  /// The sum of the times of all requests that have ended.
  Instant waited() const { return waited_; }
  /// How long they have waited without any answer, or part of one, to any of them.
  Instant silence() const {
    return requests_.empty() ? Instant{0} : clock_.now() - std::max(answered_, busy_since_);
  }

  void answer_begins(std::uint64_t ticket) override;
  void answer_grows(std::uint64_t ticket) override;
  void answer_ends(std::uint64_t ticket, bool ok) override;

 private:
  enum class End : std::uint8_t { Whole, Failed, Full, Left };
  struct Request {
    std::size_t server = 0;
    Ask ask;
    Instant began{0};
    Instant answered{0};       // when its answer began; 0: not yet
    std::uint32_t tokens = 0;  // of a stream, so far
    Instant heard{0};          // the newest of them

    /// Its server tells of each token, so its header is no part of an answer.
    bool by_tokens() const { return ask.work.output_tokens > 0; }
  };

  void next();
  void send();
  void ask_for_models(std::size_t server, std::uint64_t client);
  std::size_t choose();
  void leave(std::uint64_t ticket);
  std::uint64_t bytes_so_far(const Request& request) const;
  static std::uint64_t bytes_of(const Request& request, End end);
  void ended(const Request& request, End end);

  Clockwork& clock_;
  std::unique_ptr<Demand> demand_;
  bool least_connections_;
  Servers& servers_;
  Log log_;
  Instant paused_until_{0};
  std::uint64_t ticket_ = 0;
  std::uint64_t refused_ = 0;
  std::uint64_t given_up_ = 0;
  std::uint64_t misled_ = 0;
  Instant waited_{0};
  Instant answered_{0};
  Instant busy_since_{0};  // at least one of them waits since then
  std::size_t turn_ = 0;
  std::unordered_map<std::uint64_t, Request> requests_;
  std::vector<core::ServerCounts> counts_;
  std::vector<std::uint64_t> running_;
  std::vector<bool> diverted_;
};

}  // namespace fettle::sim::noise
