// Edits: changes to a request's body, which copy nothing of it until they are applied. So it costs
// little to find out whether a large request can be changed. Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace fettle::gateway {

class Edits {
 public:
  /// `body` must outlive the calls of the methods.
  explicit Edits(std::string_view body) : body_(body) {}

  /// `part` lies in the body, and overlaps no earlier part. An empty one is a place to insert at;
  /// texts at one place stay in the order of these calls.
  Edits& replace(std::string_view part, std::string text) {
    const auto at = static_cast<std::size_t>(part.data() - body_.data());
    edits_.insert(std::ranges::upper_bound(edits_, at, {}, &Edit::at),
                  {at, part.size(), std::move(text)});
    return *this;
  }
  Edits& insert_after(std::string_view part, std::string text) {
    return replace(part.substr(part.size()), std::move(text));
  }

  [[nodiscard]] std::string applied() const {
    std::size_t size = body_.size();
    for (const Edit& edit : edits_) size += edit.text.size();
    std::string out;
    out.reserve(size);
    std::size_t copied = 0;
    for (const Edit& edit : edits_) {
      out.append(body_.substr(copied, edit.at - copied)).append(edit.text);
      copied = edit.at + edit.size;
    }
    out.append(body_.substr(copied));
    return out;
  }

 private:
  struct Edit {
    std::size_t at = 0;
    std::size_t size = 0;  // of what it replaces
    std::string text;
  };

  std::string_view body_;
  std::vector<Edit> edits_;  // by `at`
};

}  // namespace fettle::gateway
