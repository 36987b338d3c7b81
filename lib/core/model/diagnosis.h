// Diagnosis: what a member has found behind a node's fault or its service's outage, in the node's
// log, its responses and its host. No verdict or repair depends on it.
#pragma once

#include <algorithm>
#include <string>
#include <tuple>

#include "base/bytes.h"
#include "core/model/gates.h"

namespace fettle::core {

struct Diagnosis {
  static constexpr std::size_t kTextBytesMax = 220;  // of each text

  enum class Source : std::uint8_t {
    None,
    ServingLog,  // of a process that has served, or a user's error: it may hold a user's text
    Response,    // to a probe
    StartLog     // of a start that has failed
  };

  Source source = Source::None;
  std::string line;    // the deciding error
  std::string cause;   // a clause of known_errors.h; empty: the error is not known
  std::string advice;  // sentences

  // kGateDiagnosis. None of these holds a user's text, and each is empty if it is not known.
  std::string kind;         // of `cause`, for programs: `gpu_memory`
  std::string type;         // of the exception in `line`: `torch.OutOfMemoryError`
  std::string probe_error;  // what a probe got, if `line` is from elsewhere
  std::string ending;       // a clause: `its process exited with code 1`
  std::string holder;       // a sentence on who holds the memory that is lacking
  /// A clause that follows "Since its last good start,": `the image has changed`.
  std::string changes;
  bool is_lasting = false;  // `cause` outlasts a restart
  /// In an opinion only: the member has not finished a search for the node's present or next fault.
  bool is_pending = false;

  [[nodiscard]] bool may_be_quoted() const { return source > Source::ServingLog; }
  /// A restart cannot cure the cause, or a start has failed already.
  [[nodiscard]] bool needs_operator() const { return is_lasting || source == Source::StartLog; }
  /// Of two diagnoses of one fault, the higher one says more.
  [[nodiscard]] auto rank() const {
    return std::tuple(source == Source::StartLog, !cause.empty(), !type.empty(), source);
  }
  [[nodiscard]] std::size_t longest_text() const {
    return std::max({line.size(), cause.size(), advice.size(), kind.size(), type.size(),
                     probe_error.size(), ending.size(), holder.size(), changes.size()});
  }
  friend bool operator==(const Diagnosis&, const Diagnosis&) = default;
};
constexpr Diagnosis::Source enum_last(Diagnosis::Source /*any*/) {
  return Diagnosis::Source::StartLog;
}

/// The later error, unless the earlier one has a higher rank and no start has failed since, with
/// the facts of both. It is never pending.
Diagnosis combined(const Diagnosis& earlier, const Diagnosis& later);

template <typename Archive>
void fields(Archive& ar, Diagnosis& v) {
  ar(v.source, v.line, v.cause, v.advice);
  since(ar, kGateDiagnosis, v.kind, v.type, v.probe_error, v.ending, v.holder, v.changes,
        v.is_lasting, v.is_pending);
}

}  // namespace fettle::core
