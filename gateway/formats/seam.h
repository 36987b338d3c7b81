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
  /// Drops what the client has.
  std::string pass_text(std::string_view text);
  std::string pass_reasoning(std::string_view reasoning);
  /// The new text may become the end of a stop sequence that began before the seam, which the new
  /// engine cannot see.
  [[nodiscard]] bool may_stop() const { return !stops_.empty() && !fresh_.empty(); }
  /// Such a sequence that is complete, so the answer ends at the seam. Empty: there is none.
  [[nodiscard]] std::string_view stop() const { return stop_; }
  /// The new text begins as the client's did. This peer is not set up like the one of the proof.
  [[nodiscard]] bool has_begun_anew() const { return has_begun_anew_; }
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

  struct BegunStop {
    std::string whole;
    std::size_t sent = 0;

    [[nodiscard]] std::string_view rest() const { return std::string_view(whole).substr(sent); }
  };

  Repeat echo_;
  Repeat reasoning_echo_;
  Repeat blanks_;
  std::vector<BegunStop> stops_;
  std::string fresh_;  // the text since the seam, while `stops_` has any
  std::string stop_;
  std::string beginning_;  // of the client's text, as far as the new text has not repeated it
  bool has_begun_anew_ = false;
};

}  // namespace fettle::gateway
