// The field `unit` of a node or part says how it is run. The rules of repair only compare it.
//
//   vllm.service                                   a unit of the system's systemd
//   alice/vllm.service                             a unit of that user's systemd
//   container/vllm                                 a container (container_name.h)
//   command/alice /usr/bin/supervisorctl restart   the node's `restart_user` and `restart_command`
//   fettle-up                                      the command of `fettle up -- COMMAND`
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/model/allow.h"
#include "core/model/container_name.h"

namespace fettle::core {

enum class UnitKind : std::uint8_t { System, User, Container, ByCommand, Up };
/// It does not check that `unit` is valid.
UnitKind unit_kind(std::string_view unit);

inline constexpr const char* kUpUnit = "fettle-up";
/// Flags in the input of `unit.stop`, as UnitOrder has them.
inline constexpr const char* kOnlyIfNew = "only_if_new";
inline constexpr const char* kStaysStopped = "stays_stopped";

/// A login name or a numeric user ID.
bool is_user_name(std::string_view name);
/// True for a value that the key `unit` of a spec takes.
bool is_unit_option(std::string_view unit);
/// True for a valid value of any kind.
bool is_valid_unit(std::string_view unit);

struct SystemdUnit {
  std::string user;  // empty: the system's systemd
  std::string name;
};
SystemdUnit systemd_unit_of(std::string_view unit);

struct RestartCommand {
  /// Of the field `unit`, which each task and report about the node carries.
  static constexpr std::size_t kBytesMax = 1024;

  std::string user;
  std::vector<std::string> argv;
};
std::string unit_of_command(const RestartCommand& command);
/// Empty for a unit of another kind.
RestartCommand restart_command_of(std::string_view unit);

/// For messages: `vllm.service`, or `container vllm`. It has no argument of a command.
std::string unit_in_words(const std::string& unit);

/// What a host's allow-list must hold: `allow.WORD` has a pattern for `value`.
struct AllowEntry {
  std::string word;
  std::string value;
};
/// For an action that declares this word and uses this value. The actions on a unit all declare
/// `units`, but a container needs `containers`, and a restart command needs `exec` and `users`.
std::vector<AllowEntry> allow_entries(const std::string& word, const std::string& value);
/// The first of those that the list lacks.
std::optional<AllowEntry> missing_entry(const AllowList& allow, const std::string& word,
                                        const std::string& value);

}  // namespace fettle::core
