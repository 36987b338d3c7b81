// AskedFor: the members of a client's request, found in one pass.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "gateway/formats/adapter.h"
#include "gateway/formats/edits.h"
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
    if (members_.empty() || failed_) return;
    before_end_ = body.substr(static_cast<std::size_t>(scan.position() - body.data()) - 1, 0);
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

  /// The last item of the conversation. Empty: there is none.
  struct LastItem {
    std::string_view whole;
    std::string_view role;
    std::string_view type;
    std::string_view content;
  };
  /// `list`: the member that holds the conversation. It is the same in each call, and read once.
  [[nodiscard]] const LastItem& last_item(std::string_view list) const {
    if (last_) return *last_;
    LastItem& last = last_.emplace();
    spans::Scanner scan((*this)[list]);
    scan.items([&] {
      const char* const begin = scan.position();
      last = {};
      scan.members([&](std::string_view key) {
        if (key == "role") last.role = scan.value();
        if (key == "type") last.type = scan.value();
        if (key == "content") last.content = scan.value();
      });
      last.whole = {begin, scan.position()};
    });
    if (scan.failed()) last = {};
    return last;
  }
  /// Replaces the value of a member of the request, or adds the member.
  void set(Edits& edits, std::string_view key, std::string_view value) const {
    if (const std::string_view old = (*this)[key]; !old.empty()) {
      edits.replace(old, std::string(value));
    } else if (before_end_.data() != nullptr) {
      edits.replace(before_end_, spans::filled(",$:$", spans::quote(key), value));
    }
  }
  [[nodiscard]] std::size_t kept_bytes() const {
    constexpr std::size_t kMemberBytes = 96;
    std::size_t bytes = 0;
    for (const auto& [key, value] : members_) bytes += kMemberBytes + key.size();
    return bytes;
  }

  const std::string_view body;

 private:
  static constexpr std::size_t kMembersMax = 256;

  [[nodiscard]] std::int64_t prompts() const {
    std::int64_t count = 0;
    if (!(*this)["prompt"].starts_with('[')) return 1;
    spans::Scanner scan((*this)["prompt"]);
    scan.items([&] { count += spans::integer_of(scan.value()) ? 0 : 1; });
    return std::clamp<std::int64_t>(count, 1, 1024);
  }

  const Dialect& dialect_;
  std::map<std::string, std::string_view, std::less<>> members_;
  std::string_view before_end_;  // empty, at the closing brace; null: no member can be added
  mutable std::optional<LastItem> last_;
  bool failed_ = false;
  bool too_many_ = false;
};

}  // namespace fettle::gateway
