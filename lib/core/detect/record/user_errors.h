// UserErrors: the commonest error that users have got lately. Pure.
#pragma once

#include <deque>
#include <string>

#include "core/model/time.h"

namespace fettle::core {

struct UserError {
  std::uint16_t status = 0;  // 0: there was none
  std::string message;       // it may repeat a user's text
  bool is_shared = false;    // different requests got this message
};

class UserErrors {
 public:
  static constexpr std::size_t kKeptMax = 16;

  /// `request`: RescuedRequest::identity. A loss without an error counts too.
  void add(UserError error, std::uint64_t request, Time at);
  /// Messages that differ only in their numbers are one error.
  [[nodiscard]] UserError commonest(Time since) const;

 private:
  struct Entry {
    UserError error;
    std::string words;
    std::uint64_t request = 0;
    Time at;
  };
  std::deque<Entry> entries_;
};

}  // namespace fettle::core
