// ReportedTokens: the counts of tokens that an engine writes into a response, at any API. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

namespace fettle::gateway {

class ReportedTokens {
 public:
  /// Engines write their counts at the end, so a large body costs no more than a small one.
  static constexpr std::size_t kSearchedBytes = 4096;

  /// `json`: an event, a body, or a part of one. A later count replaces an earlier one.
  void read(std::string_view json);

  /// With the cached ones.
  [[nodiscard]] std::optional<std::uint64_t> prompt() const;
  [[nodiscard]] std::optional<std::uint64_t> cached() const;
  [[nodiscard]] std::optional<std::uint64_t> output() const { return output_; }

 private:
  void take(std::string_view key, std::uint64_t count);

  std::optional<std::uint64_t> prompt_;
  std::optional<std::uint64_t> output_;
  std::optional<std::uint64_t> cached_within_;  // `prompt_` has them too
  std::optional<std::uint64_t> cached_beside_;  // it has not, as at Anthropic's API
  std::optional<std::uint64_t> timed_prompt_;   // of llama.cpp's `timings`, as is the next
  std::optional<std::uint64_t> timed_cached_;
};

}  // namespace fettle::gateway
