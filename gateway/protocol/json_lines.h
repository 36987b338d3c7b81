// The messages of messages.h as lines of JSON: `{"survey":{"service":"chat"}}`. A missing field has
// its default. Pure.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "base/result.h"
#include "gateway/protocol/messages.h"

namespace fettle::gateway {

/// Of an order or a report. A reply grows by about 150 bytes for each running attempt.
inline constexpr std::size_t kOrderBytesMax = std::size_t{4} << 20U;

/// Each ends with a newline.
std::string to_line(const Order& order);
std::string to_line(const Reply& reply);
std::string to_line(const Report& report);

/// The same in parts, for a reply with thousands of running attempts.
class RunningLines {
 public:
  /// `reply` has a status.
  explicit RunningLines(Reply reply);
  void add(const RunningAttempt& attempt);
  /// The next part of the line. Only the last has a newline.
  std::string take(bool last);
  [[nodiscard]] std::size_t size() const { return text_.size(); }

 private:
  std::string text_;
  std::string tail_;
  bool has_attempt_ = false;
};

/// Invalid: it is no such message, or a value is out of range. The text names the field.
Result<Order> parse_order(std::string_view line);
Result<Reply> parse_reply(std::string_view line);
Result<Report> parse_report(std::string_view line);

}  // namespace fettle::gateway
