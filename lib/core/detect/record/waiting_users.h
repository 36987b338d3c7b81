// WaitingUsers: the running requests of one service, by the gateway's newest list: who waits for a
// first token, and for how much longer than usual. Pure; it has no clock.
#pragma once

#include <cstdint>
#include <vector>

#include "core/detect/director_look.h"
#include "core/detect/ended_request.h"

namespace fettle::core {

class WaitingUsers {
 public:
  struct List {
    Time at;
    std::int64_t writing = 0;
    std::int64_t waiting = 0;
    std::int64_t overdue = 0;  // of those: a stream whose first token is a minute late
    RequestLook oldest;        // of those that write, if any does
    bool oldest_moves = false;
  };

  /// A user has got a response, or a part of one.
  void served(const EndedRequest& request, Time at);
  /// All requests that run now.
  void listed(const std::vector<RequestLook>& running, Time at);
  void forget_list() { list_ = {}; }

  [[nodiscard]] const List& list() const { return list_; }
  [[nodiscard]] Time first_token_at() const { return first_token_at_; }

 private:
  void note_first_token(Duration wait, std::uint64_t bytes, Time at);
  [[nodiscard]] bool is_overdue(const RequestLook& request) const;

  List list_;
  Time first_token_at_;
  Duration usual_wait_{0};         // the longest recent wait for a first token
  std::uint64_t usual_bytes_ = 1;  // of that request
  Time usual_at_;
};

}  // namespace fettle::core
