// Adapter: all that differs between APIs. Each has a file api_*.cc, and a line in adapters.inc.
// Pure.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "gateway/formats/edits.h"
#include "gateway/formats/event.h"
#include "gateway/formats/json_spans.h"
#include "gateway/formats/method.h"
#include "gateway/formats/request.h"
#include "gateway/formats/transcript.h"

namespace fettle::gateway {

class AskedFor;
class Seam;

/// The names and forms of an API. A `$` stands for a value. What the API lacks is empty.
struct Dialect {
  const char* key = "";  // in a Continuation. Empty: its streams are never continued
  std::string_view title;
  std::string_view path;
  std::string_view options;  // the member of a request that has its budget and stop sequences
  std::string_view stop = "stop";
  std::string_view prompt_tokens = "prompt_tokens";  // in its usage, as is the next
  std::string_view output_tokens = "completion_tokens";
  bool takes_flags = true;  // see method::kFlags

  // Members of the proof's requests.
  std::string_view sampling = R"("max_tokens":$,"temperature":0)";
  std::string_view question = R"("messages":[{"role":"user","content":$}])";
  std::string_view thinks = R"(,"chat_template_kwargs":{"enable_thinking":true,"thinking":true})";
  std::string_view does_not_think =
      R"(,"chat_template_kwargs":{"enable_thinking":false,"thinking":false})";
  std::string_view tools;   // the members that name a tool, and its parameters
  std::string_view schema;  // of the output
  std::string_view logprobs;
  std::string_view usage;
};

/// How the gateway ends an answer itself.
struct Ending {
  enum class Why : std::uint8_t { Finished, Budget, Stop };  // Finished: the client has the reason
  Why why = Why::Finished;
  std::string_view stop;  // the sequence
  bool wants_usage = false;
  std::int64_t prompt_tokens = 0;
};

/// Rewrites the events of a later attempt, so that they follow those that the client has.
class Splice {
 public:
  Splice() = default;
  virtual ~Splice() = default;
  Splice(const Splice&) = delete;
  Splice& operator=(const Splice&) = delete;

  /// For an event whose data is a JSON object: any number of events. Nothing: it cannot follow.
  virtual std::optional<std::string> rewrite(const EventParts& parts) = 0;
};

/// What a Splice works with. The references outlive it.
struct Joint {
  Framing framing;
  const Transcript& transcript;  // it notes each event that the Splice returns
  Seam& seam;
  std::int64_t spent = 0;  // tokens of the answer that the attempt counts as prompt
  bool continues = false;  // else it has begun anew
};

class Adapter {
 public:
  Adapter(Api its_api, const Dialect& its_dialect) : api(its_api), dialect(its_dialect) {}
  virtual ~Adapter() = default;
  Adapter(const Adapter&) = delete;
  Adapter& operator=(const Adapter&) = delete;

  /// In one pass, without allocating. `joined`: as for fields_of_event().
  EventParts read(Framing framing, std::string_view event, std::string& joined) const;
  [[nodiscard]] bool is_continuable() const { return *dialect.key != '\0'; }
  [[nodiscard]] Usage usage_in(std::string_view usage) const;
  /// The engine has counted `spent` tokens of the answer as prompt.
  [[nodiscard]] std::string corrected_usage(std::string_view usage, std::int64_t spent) const;

  /// For a whole response with status 200: its engine has marked it as cut short.
  [[nodiscard]] virtual bool is_aborted(std::string_view response) const;
  /// The JSON that constrains the output of a request; empty: there is none.
  [[nodiscard]] virtual std::string_view format_in(const AskedFor& asked) const;
  /// What puts the begun answer at the end of the request. Nothing: it has no place for that.
  [[nodiscard]] virtual std::optional<Edits> with_answer(const AskedFor& asked,
                                                         const Written& written,
                                                         const method::Words& words) const;
  /// Null: the events pass as they are.
  [[nodiscard]] virtual std::unique_ptr<Splice> splice(const Joint& joint) const;
  [[nodiscard]] virtual std::string closing(Framing framing, const Transcript& transcript,
                                            const Ending& ending) const;
  /// An event that says nothing, and that the SDKs count. Only after the stream's opening.
  [[nodiscard]] virtual std::string sign_of_life(Framing framing,
                                                 const Transcript& transcript) const;
  [[nodiscard]] virtual std::string error_event(Framing framing, const Transcript& transcript,
                                                std::string_view code,
                                                std::string_view message) const;

  const Api api;
  const Dialect dialect;

 protected:
  /// Fills in the parts of `parts.data`, which `scan` reads.
  virtual EventIs decode(spans::Scanner& scan, EventParts& parts) const = 0;
};

const Adapter& adapter_of(Api api);

#define FETTLE_ADAPTER(api, function) const Adapter& function();
#include "gateway/formats/adapters.inc"
#undef FETTLE_ADAPTER

inline constexpr Api kAllApis[] = {
#define FETTLE_ADAPTER(api, function) Api::api,
#include "gateway/formats/adapters.inc"
#undef FETTLE_ADAPTER
};

/// The members that mean the same in the events of all APIs.
struct CommonMembers {
  void read(std::string_view key, spans::Scanner& scan) {
    if (key == "object" || key == "type") {
      const std::string_view value = scan.value();
      if (key == "type") type = value;
      failed |= value == R"("error")";
    } else if (key == "error") {
      failed |= spans::is_set(scan.value());
    }
  }
  /// For an event that has no form of its API.
  EventIs other_event(EventParts& parts) const {
    if (failed) return EventIs::Error;
    if (type == R"("ping")" || type == R"("keepalive")") return EventIs::Idle;
    parts.opaque = true;
    return EventIs::Tokens;
  }

  std::string_view type;
  bool failed = false;
};

/// Adds `more` to a count in `object`, if it is there.
std::string with_count_moved(std::string_view object, std::string_view key, std::int64_t more);

/// A `finish_reason` or `stop_reason`, as JSON, with which an engine gives a response up.
inline bool is_failure_reason(std::string_view reason) {
  return reason == R"("abort")" || reason == R"("error")";
}

inline std::string_view or_else(std::string_view value, std::string_view other) {
  return value.empty() ? other : value;
}

}  // namespace fettle::gateway
