// Completion: what a model writes, read as it comes. One reader for the forms of OpenAI, Ollama,
// TGI, llama.cpp, Triton and KServe: an event stream, lines of JSON, or one JSON text. The
// gateway's adapters find each event's error, end and text. Pure and bounded; its peer may send
// anything.
#pragma once

#include <cstddef>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>

#include "core/model/time.h"
#include "core/model/value.h"
#include "core/model/words.h"

namespace fettle::probes {

class Completion {
 public:
  static constexpr std::size_t kBytesMax = std::size_t{1} << 20U;
  static constexpr std::size_t kTextMax = 1024;
  /// Of a stream; each is read as JSON.
  static constexpr std::size_t kLinesMax = 8192;

  /// The next bytes of the answer, so long after the question. False: it is too large.
  bool take(std::string_view bytes, core::Duration since);
  /// Before take(): keeps so much more text, so that judge() can remove a long repeated question.
  void allow_echo(std::size_t bytes) { text_max_ = kTextMax + bytes; }
  /// The same for an answer that is one JSON text and no completion, for error().
  void take_whole(std::string_view body) { piece(body, {}); }

  /// So many tokens of it are here: by the server's count, or else one for each event with text.
  std::size_t tokens() const { return tokens_; }
  /// The server has reported its count of tokens.
  bool is_counted() const { return counted_; }

  struct Result {
    core::Outcome outcome = core::Outcome::Pass;
    std::string detail;
    bool of_another_form = false;  // something came, but no completion
  };
  /// Once the answer is whole. Some engines repeat the question before it. Whether its text
  /// loops is for probes/canary/repetition.h to say.
  Result judge(int status, const std::string& question);
  /// The failure that the status or an error in the answer tells, if any.
  std::optional<Result> error(int status) const;
  /// After a judge() that failed: the server began a stream, and its failure does not blame the
  /// request.
  bool is_broken_stream() const;
  /// Of an error in the answer; 0: none.
  int error_code() const { return error_code_; }
  /// Its first kTextMax bytes, and those of allow_echo().
  const std::string& text() const { return text_; }
  /// False for a classifier's labels, which may be alike.
  bool is_prose() const { return !labels_; }
  /// How long Ollama took to get the model ready.
  std::optional<core::Duration> load_duration() const { return load_duration_; }
  /// ttft, gap, tpot, tokens, tokens_per_event, text, model.
  core::Values readings() const;

 private:
  void line(std::string_view text, core::Duration since);
  void not_json(std::string_view text);
  void piece(std::string_view text, core::Duration since);
  Result judge_text(const std::string& question);
  void failed(const nlohmann::json& error);
  void wrote(const std::string& text, core::Duration since);

  std::string kept_;  // what is no whole line yet; of one JSON text: all of it
  core::Duration last_{0};
  std::size_t bytes_ = 0;
  std::size_t lines_ = 0;
  bool one_text_ = false;
  bool has_events_ = false;  // it is a stream of server-sent events
  std::string event_name_;   // of the one that is being read

  std::string text_;
  std::size_t text_max_ = kTextMax;
  std::string model_;
  std::string error_;  // that it reports in the middle of an answer
  int error_code_ = 0;
  std::size_t tokens_ = 0;
  std::size_t events_ = 0;  // with text
  bool counted_ = false;
  std::optional<core::Duration> first_;  // of its tokens
  std::optional<core::Duration> load_duration_;
  core::Duration last_token_{0};
  core::Duration gap_{0};       // the longest between two
  bool aborted_ = false;        // by its finish reason
  bool raw_ = false;            // it is plain text: each token is seen
  bool chosen_ = false;         // it has `choices`, which say when they end
  bool labels_ = false;         // a classifier's, which may be alike
  bool any_ = false;            // something was a piece of an answer
  bool finished_ = false;       // it said that it had written all
  bool no_number_ = false;      // NaN, where a number should be
  bool promises_more_ = false;  // its newest event says that it is not the last
  bool has_word_ = false;       // an event is one word and no JSON, as a server's own [DONE]
  bool garbled_ = false;        // an event is any other text that is no JSON
};

/// What a status other than 2xx says of the node, or of our question.
core::Outcome outcome_of_status(int status);
/// `status 400: message`; of a status that asks for credentials, also what to do.
std::string status_with_advice(int status, const std::string& message);

}  // namespace fettle::probes
