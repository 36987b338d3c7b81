// AskedFor: the members of a client's request, found in one pass.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "gateway/formats/adapter.h"
#include "gateway/formats/json_spans.h"

namespace fettle::gateway {

/// The first that is set counts.
inline constexpr std::string_view kBudgetKeys[] = {
    "n_predict", "max_output_tokens", "max_completion_tokens", "max_tokens", "num_predict"};

class AskedFor {
 public:
  /// Both arguments must outlive it.
  AskedFor(const Dialect& dialect, std::string_view its_body) : body(its_body), dialect_(dialect) {
    spans::Scanner scan(body);
    scan.members([&](std::string_view key) {
      too_many_ |= members_.size() >= kMembersMax;
      if (!too_many_) members_[std::string(key)] = scan.value();
    });
    failed_ = scan.failed();
  }

  [[nodiscard]] bool is_readable() const { return !failed_ && !too_many_; }
  [[nodiscard]] std::string_view operator[](std::string_view key) const {
    const auto found = members_.find(key);
    return found == members_.end() ? std::string_view() : found->second;
  }
  [[nodiscard]] bool has(std::string_view key) const { return spans::is_set((*this)[key]); }
  /// Ollama has these in `options`.
  [[nodiscard]] std::string_view option(std::string_view key) const {
    if (dialect_.options.empty()) return key == "num_predict" ? std::string_view() : (*this)[key];
    const bool is_known = key == "num_predict" || key == "stop";
    return is_known ? spans::member((*this)[dialect_.options], key) : std::string_view();
  }
  [[nodiscard]] std::optional<std::int64_t> budget() const {
    for (const std::string_view key : kBudgetKeys) {
      const auto tokens = spans::integer_of(option(key));
      if (tokens) return *tokens > 0 ? tokens : std::nullopt;
    }
    return std::nullopt;
  }
  [[nodiscard]] std::int64_t choices() const {
    const auto count = [this](std::string_view key) {
      return spans::integer_of(option(key)).value_or(1);
    };
    return std::max({count("n"), count("n_cmpl"), std::int64_t{1}}) * prompts();
  }
  [[nodiscard]] std::string_view stops() const { return option(or_else(dialect_.stop, "stop")); }

  const std::string_view body;

 private:
  static constexpr std::size_t kMembersMax = 256;

  [[nodiscard]] std::int64_t prompts() const {
    std::int64_t count = 0;
    spans::Scanner scan((*this)["prompt"]);
    scan.items([&] { count += spans::integer_of(scan.value()) ? 0 : 1; });
    return std::clamp<std::int64_t>(count, 1, 1024);
  }

  const Dialect& dialect_;
  std::map<std::string, std::string_view, std::less<>> members_;
  bool failed_ = false;
  bool too_many_ = false;
};

}  // namespace fettle::gateway
