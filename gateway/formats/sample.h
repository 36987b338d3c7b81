// Sample: a greedy answer that the proof has asked for, the places to cut it, and the trial of one
// cut by the code that continues the answers of users.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "gateway/formats/answer.h"
#include "gateway/formats/method.h"

namespace fettle::gateway {

/// A whole streamed response.
struct Sample {
  /// Its events up to the first error.
  static Sample read(Api api, std::uint16_t status, std::string_view content_type,
                     std::string_view body);

  /// The word for what comes before its text.
  [[nodiscard]] const char* kind() const;

  Api api = Api::Chat;
  Framing framing = Framing::ServerSentEvents;
  std::uint16_t status = 0;
  bool is_whole = false;  // and it has only text, reasoning and calls
  bool has_call = false;
  bool used_budget = false;
  std::int64_t tokens = 0;         // by its usage; 0: it has none
  std::int64_t prompt_tokens = 0;  // the same
  std::vector<std::string> events;
  std::vector<std::size_t> text_ends;  // for each event
  std::string text;
  std::string reasoning;
  std::string_view reasoning_key;  // a constant
  std::string model;
};

enum class CutAt : std::uint8_t {
  Word,     // between a word and the blank after it
  Blank,    // after that blank
  Newline,  // after a line break
  Token,    // in JSON, before its first `_`
  Thought   // as Word, but within `<think>`
};
/// At most three lengths of the text, first those where an event ends. After none of them does the
/// text go on as it began, so an engine that begins anew cannot match.
std::vector<std::size_t> cuts_of(const Sample& sample, CutAt at);

/// A request without its budget of tokens, which is a `$`.
struct Question {
  std::string form;
  [[nodiscard]] std::string with_budget(std::int64_t tokens) const;
};

class CutTrial {
 public:
  /// The client has got `length` bytes of the text of `sample`.
  CutTrial(const Sample& sample, const Question& question, std::size_t length,
           const method::Words& words);

  /// Nothing: the gateway would not continue this.
  [[nodiscard]] std::optional<std::string> request() const;
  /// With the response to request(), the client gets the sample again, for some tokens past the
  /// cut. Call it once.
  bool matches(const Sample& response);

 private:
  const Sample& sample_;
  std::size_t length_;
  std::string body_;
  Continuation continuation_;
  Answer answer_;
  std::string got_;  // by the client
};

}  // namespace fettle::gateway
