#include "core/model/unit_name.h"

#include <algorithm>

namespace fettle::core {
namespace {

constexpr std::string_view kCommandPrefix = "command/";

}  // namespace

UnitKind unit_kind(std::string_view unit) {
  if (is_container(unit)) return UnitKind::Container;
  if (unit.starts_with(kCommandPrefix)) return UnitKind::ByCommand;
  if (unit == kUpUnit) return UnitKind::Up;
  return unit.contains('/') ? UnitKind::User : UnitKind::System;
}

bool is_user_name(std::string_view name) {
  constexpr std::size_t kNameBytesMax = 64;
  return !name.empty() && name.size() <= kNameBytesMax && !name.starts_with('-') &&
         !name.starts_with('.') && std::ranges::all_of(name, [](char c) {
           return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
                  std::string_view("0123456789_.@-").contains(c);
         });
}

bool is_unit_option(std::string_view unit) {
  if (unit_kind(unit) != UnitKind::User) return is_unit(unit) || unit == kUpUnit;
  const SystemdUnit named = systemd_unit_of(unit);
  return is_user_name(named.user) && is_unit(named.name);
}

bool is_valid_unit(std::string_view unit) {
  const RestartCommand command = restart_command_of(unit);
  if (command.argv.empty()) return is_unit_option(unit) || is_container_name(container_of(unit));
  return is_user_name(command.user) && is_plain_path(command.argv.front()) && !unit.contains('\0');
}

SystemdUnit systemd_unit_of(std::string_view unit) {
  const std::size_t slash = unit.find('/');
  if (slash == std::string_view::npos) return {.name = std::string(unit)};
  return {std::string(unit.substr(0, slash)), std::string(unit.substr(slash + 1))};
}

/// A blank separates the words, and a backslash keeps the next character within its word.
std::string unit_of_command(const RestartCommand& command) {
  std::string unit = std::string(kCommandPrefix) + command.user;
  for (const std::string& word : command.argv) {
    unit += ' ';
    for (const char c : word) {
      if (c == ' ' || c == '\\') unit += '\\';
      unit += c;
    }
  }
  return unit;
}

RestartCommand restart_command_of(std::string_view unit) {
  RestartCommand command;
  if (unit_kind(unit) != UnitKind::ByCommand) return command;
  bool escaped = false;
  for (const char c : unit.substr(kCommandPrefix.size())) {
    if (escaped || (c != ' ' && c != '\\')) {
      (command.argv.empty() ? command.user : command.argv.back()) += c;
    } else if (c == ' ') {
      command.argv.emplace_back();
    }
    escaped = !escaped && c == '\\';
  }
  return command;
}

std::string unit_in_words(const std::string& unit) {
  switch (unit_kind(unit)) {
    case UnitKind::Container:
      return "container " + container_of(unit);
    case UnitKind::ByCommand:
      return "the server of its `restart_command`";
    case UnitKind::Up:
      return "the command of `fettle up`";
    default:
      return unit;
  }
}

std::vector<AllowEntry> allow_entries(const std::string& word, const std::string& value) {
  if (word != "units") return {{word, value}};
  if (is_container(value)) return {{"containers", without_replica(container_of(value))}};
  const RestartCommand command = restart_command_of(value);
  if (command.argv.empty()) return {{word, value}};
  return {{"exec", command.argv.front()}, {"users", command.user}};
}

std::optional<AllowEntry> missing_entry(const AllowList& allow, const std::string& word,
                                        const std::string& value) {
  for (const AllowEntry& entry : allow_entries(word, value)) {
    if (!allows(allow, entry.word, entry.value)) return entry;
  }
  return std::nullopt;
}

}  // namespace fettle::core
