// SavedList: the file by which the gateway serves after its own restart, while fettled is away. It
// holds the orders that restore the present state, one on each line (protocol/json_lines.h).
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "gateway/relay/background.h"
#include "gateway/rules/services.h"
#include "io/loop/timer.h"

namespace fettle::gateway {

class SavedList final : public Pinned {
 public:
  /// A slow disk delays `done` no longer.
  static constexpr Duration kDoneWithin = std::chrono::milliseconds(500);

  SavedList(io::Loop& loop, Background& background, const Services& services, std::string path);

  /// It blocks. A line that cannot be read is logged and skipped.
  [[nodiscard]] std::vector<Order> load();
  void save(std::function<void()> done);
  /// It blocks, and no other saving may be under way.
  Status save_now();
  /// Tries again after a failure.
  void retry();
  /// Of the newest saving; empty: none.
  [[nodiscard]] const std::string& failure() const { return failure_; }

 private:
  [[nodiscard]] std::string text() const;
  void write();
  void call_waiting();

  Background& background_;
  const Services& services_;
  std::string path_;
  std::string saved_;
  std::string failure_;
  bool busy_ = false;
  std::vector<std::function<void()>> waiting_;
  io::Timer impatient_;
};

}  // namespace fettle::gateway
