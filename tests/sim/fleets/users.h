// Users: the scenario's requests as their clients send them, read them, give up and try again.
#pragma once

#include <map>
#include <memory>

#include "tests/sim/fleets/promises.h"
#include "tests/sim/fleets/proxy.h"

namespace fettle::sim::fleets {

class Users {
 public:
  Users(Play& play, Proxies proxies, Promises& promises);
  ~Users();
  Users(const Users&) = delete;
  Users& operator=(const Users&) = delete;

  [[nodiscard]] bool are_done() const { return done_ == play_.scenario.requests.size(); }

 private:
  class Try;

  void send(const Request& request);
  void watch_patience(const Request& request, std::uint32_t number);
  void conclude(const Request& request, std::uint32_t number);
  void count_wait(const Request& request, Instant waited);
  void count_wait_of_lost(const Request& request);

  Play& play_;
  Proxies proxies_;
  Promises& promises_;
  std::map<std::uint32_t, std::unique_ptr<Try>> open_;  // by Request::id
  std::size_t done_ = 0;
};

}  // namespace fettle::sim::fleets
