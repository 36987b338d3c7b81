// Seam: turns the text of a new attempt into what follows the text that the client has.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "gateway/formats/rest.h"

namespace fettle::gateway {

class Seam {
 public:
  /// `sent`: the client's text.
  Seam(RestPlan plan, std::string_view sent);

  /// It may still change text or reasoning.
  [[nodiscard]] bool is_open() const;
  /// Drops what the client has, and holds back what may become a stop sequence that began before
  /// the seam, which the new engine cannot see. `is_last`: no more text follows.
  std::string pass_text(std::string_view text, bool is_last);
  std::string pass_reasoning(std::string_view reasoning);
  /// Such a stop sequence is complete: the answer ends here.
  [[nodiscard]] bool has_stopped() const { return stopped_; }
  [[nodiscard]] std::size_t kept_bytes() const;

 private:
  /// Text that is expected again.
  struct Repeat {
    std::string text;
    std::size_t seen = 0;

    [[nodiscard]] bool is_due() const { return seen < text.size(); }
    /// Removes it from the beginning of `fresh`. At the first difference it is no longer due.
    void drop_from(std::string_view& fresh);
    /// The same, but white space does not count, because templates trim it.
    void drop_loosely_from(std::string_view& fresh);
  };

  Repeat echo_;
  Repeat reasoning_echo_;
  Repeat blanks_;
  std::vector<std::string> stop_ends_;  // each would complete a stop sequence
  std::string held_;
  bool stopped_ = false;
};

}  // namespace fettle::gateway
