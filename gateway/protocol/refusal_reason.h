// Why the gateway itself refuses a client. The reasons travel by name, so a reader may meet one of
// a newer release. Pure.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

namespace fettle::gateway {

enum class RefusalReason : std::uint8_t {
  TooManyConnections,
  ConnectionReset,
  NoMemory,
  BadRequest,
  HeadTooLarge,
  TooLarge,
  TooSlow,
  PathNotAllowed,
  ModelNotFound,
  KeyRefused
};

struct RefusalKind {
  std::string_view name;     // in messages and metrics
  bool is_shortage = false;  // of the gateway's resources, so a user has lost a request
  std::string_view why;      // for operators
};

/// In the order of RefusalReason.
inline constexpr std::array<RefusalKind, 10> kRefusalKinds{{
    {"too_many_connections", true,
     "it had too many connections (503). Raise its limit on open files, or add a gateway"},
    {"connection_reset", true,
     "it had too many connections even to respond. Raise its limit on open files, or add a "
     "gateway"},
    {"no_memory", true, "its memory budget was used up (503). Give it more memory"},
    {"bad_request", false, "the HTTP was invalid (400)"},
    {"head_too_large", false, "the head was above 64 KiB or 200 headers (431)"},
    {"too_large", false, "the body was too large (413)"},
    {"too_slow", false, "the client was too slow to send (408), or to read"},
    {"path_not_allowed", false,
     "the path is closed (403). `traffic.paths` or `fettle up --path` opens one"},
    {"model_not_found", false, "no service has the `model` that was named (404)"},
    {"key_refused", false, "it lacked the API key, at a path that the engine leaves open (401)"},
}};

inline const RefusalKind& kind_of(RefusalReason reason) {
  return kRefusalKinds.at(static_cast<std::size_t>(reason));
}

inline std::string_view name_of(RefusalReason reason) { return kind_of(reason).name; }

/// For an unknown name, the result refers to `name`.
inline RefusalKind refusal_named(std::string_view name) {
  const auto* found = std::ranges::find(kRefusalKinds, name, &RefusalKind::name);
  return found == kRefusalKinds.end() ? RefusalKind{name, false, name} : *found;
}

/// Follows ServiceStatus::refused of one service from survey to survey.
class RefusalCounts {
 public:
  using Counts = std::map<std::string, std::uint64_t>;

  /// Those that have grown since the last call, by how much. Each process counts from zero.
  Counts growth(const std::string& process, const Counts& counts) {
    if (std::exchange(process_, process) != process) seen_.clear();
    Counts grown;
    for (const auto& [reason, count] : counts) {
      const std::uint64_t before = std::exchange(seen_[reason], count);
      if (count > before) grown[reason] = count - before;
    }
    return grown;
  }
  [[nodiscard]] bool has_begun() const { return !process_.empty(); }

 private:
  std::string process_;
  Counts seen_;
};

}  // namespace fettle::gateway
