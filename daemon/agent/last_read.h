// LastRead: an agent's newest answer to each question, for when no voter answers. If it is full,
// the oldest answer is dropped. Pure.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <string>

#include "api/backend.h"

namespace fettle::daemon {

class LastRead {
 public:
  static constexpr std::size_t kAnswersMax = 1024;
  static constexpr std::size_t kBytesMax = 32U * 1024 * 1024;

  void keep(const std::string& question, const api::Rendered& answer, core::Time now) {
    forget(question);
    bytes_ += question.size() + answer.bytes.size();
    kept_[question] = {answer, now};
    const auto time_of = [](const auto& one) { return one.second.at; };
    while (kept_.size() > kAnswersMax || bytes_ > kBytesMax) {
      forget(std::ranges::min_element(kept_, {}, time_of)->first);
    }
  }
  void forget(const std::string& question) {
    const auto old = kept_.extract(question);
    if (!old.empty()) bytes_ -= old.key().size() + old.mapped().answer.bytes.size();
  }
  /// The answer's age includes its time here.
  std::optional<api::Rendered> find(const std::string& question, core::Time now) const {
    const auto found = kept_.find(question);
    if (found == kept_.end()) return std::nullopt;
    api::Rendered answer = found->second.answer;
    answer.stale_ms += (now - found->second.at) / std::chrono::milliseconds(1);
    return answer;
  }

 private:
  struct Kept {
    api::Rendered answer;
    core::Time at;
  };
  std::map<std::string, Kept> kept_;
  std::size_t bytes_ = 0;
};

}  // namespace fettle::daemon
