// LogHearing: does a director's log tell of the requests that the director counts? If somebody
// changes the log's format or removes its socket, nothing else tells of it. Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

namespace fettle::core {

class LogHearing {
 public:
  /// So many requests of which it did not tell are no accident.
  static constexpr std::uint64_t kUnheardMax = 20;

  /// One line told of a request.
  void heard() { ++heard_; }
  /// How many answers a process of the director has counted. True: most of them are not heard.
  bool is_deaf(const std::string& process, std::uint64_t answers) {
    const bool goes_on = std::exchange(process_, process) == process;
    // Requests that run make the count fall for a while.
    const std::uint64_t more = goes_on ? std::max(answers, answers_) - answers_ : 0;
    answers_ = goes_on ? std::max(answers, answers_) : answers;
    const std::uint64_t told = 2 * std::exchange(heard_, 0);  // some may be lost on the way
    const std::uint64_t missed = goes_on ? std::max(unheard_ + more, told) - told : 0;
    unheard_ = std::min(missed, 2 * kUnheardMax);  // what was missed for hours is soon forgiven
    return unheard_ >= kUnheardMax;
  }

 private:
  std::string process_;
  std::uint64_t answers_ = 0;  // that it had counted at the last is_deaf()
  std::uint64_t heard_ = 0;    // since then
  std::uint64_t unheard_ = 0;
};

}  // namespace fettle::core
