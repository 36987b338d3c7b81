// Forms: the spellings of a value that mean the same, and its canonical one. Only canonical values
// reach the replicated engine. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "core/model/model.h"

namespace fettle::spec {

/// These do not count in a fixed word, and neither does case.
inline constexpr std::string_view kWordSeparators = "-_. ";

/// `word` and its synonyms, in lower case and without separators.
std::vector<std::string> spellings_of(std::string_view word);
/// The one of `words` that `text` spells: `llamacpp` for `llama.cpp`. An exact match wins. Nothing
/// if there is none, or several.
std::optional<std::string> match_word(std::string_view text, const std::vector<std::string>& words);

/// The scheme that an address may have when it is written as a URL.
enum class Scheme : std::uint8_t {
  Http,
  Https,
  Either,  // of a member, which always uses TLS; the URL must name the port
};
/// `host:port`, perhaps with a scheme before it and `/` or `/v1` after it. A URL that says more
/// than that is an error, whose text is the cause; the text is empty if it is no address at all.
Result<core::Address> read_address(std::string_view text, Scheme scheme);
/// Where to listen: the same with a numeric host, or `localhost`, or a bare port on loopback.
Result<core::Address> read_listener(std::string_view text);

/// `HTTP://Host/Path` as `http://Host/Path`.
std::string with_lower_case_scheme(std::string url);

/// `Daily 9:00` as `daily 09:00`, and `2:00 - 4:00` as `02:00-04:00`.
std::string canonical_times(std::string_view text);

/// An expression in which `duration("1m30s")` has become `duration("90s")`.
class CanonicalCondition {
 public:
  explicit CanonicalCondition(std::string_view written);

  const std::string& text() const { return text_; }
  /// Where the byte `at` of text() is in the written expression.
  std::size_t written_offset(std::size_t at) const;

 private:
  struct Replacement {
    std::size_t end;
    std::size_t written_end;
  };
  std::string text_;
  std::vector<Replacement> replacements_;
};

}  // namespace fettle::spec
