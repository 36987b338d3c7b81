#include "cli/up/changes.h"

#include <algorithm>
#include <array>
#include <set>

#include "base/text.h"
#include "cli/up/engine_command.h"

namespace fettle::cli::up {
namespace repeats {
namespace {

using setup::has;
using setup::Words;

/// Calls `visit` with the name and the member of each option that is installed.
void for_each_option(const auto& visit) {
  visit("url", &Options::urls);
  visit("listen", &Options::listen);
  visit("in-place", &Options::in_place);
  visit("no-gateway", &Options::no_gateway);
  visit("receiver", &Options::receiver);
  visit("receiver-kind", &Options::receiver_kind);
  visit("file", &Options::file);
  visit("path", &Options::paths);
  visit("api-key-file", &Options::api_key_file);
  visit("tls-ca", &Options::tls_ca);
  visit("ui-listen", &Options::ui_listen);
  visit("ui-port", &Options::ui_port);
  visit("gateway-memory", &Options::gateway_memory);
  visit("access-log", &Options::access_log);
  visit("verbose", &Options::verbose);
}

constexpr auto kExclusions =
    std::to_array<std::pair<std::string_view, std::string_view>>({{"no-gateway", "in-place"},
                                                                  {"no-gateway", "listen"},
                                                                  {"no-gateway", "path"},
                                                                  {"no-gateway", "gateway-memory"},
                                                                  {"no-gateway", "access-log"},
                                                                  {"in-place", "url"},
                                                                  {"ui-listen", "ui-port"}});

std::string value_in_words(const std::string& value) { return " " + setup::shell_word(value); }
std::string value_in_words(const Words& values) { return " " + joined(values, " "); }
std::string value_in_words(bool /*is_set*/) { return ""; }
std::string value_in_words(std::unsigned_integral auto value) {
  return " " + std::to_string(value);
}

/// By name, the values of the options that are set.
std::map<std::string, std::string> options_in(const Options& options) {
  std::map<std::string, std::string> all;
  for_each_option([&](const std::string& name, auto member) {
    if (name == "listen" ? options.listen_is_given : options.*member != Options{}.*member)
      all[name] = value_in_words(options.*member);
  });
  return all;
}

std::string flag_of(const std::string& name) { return name == "url" ? "the URL" : "--" + name; }

std::string shown_option(const std::string& name, const std::string& value) {
  return flag_of(name) + (name == "receiver" ? "" : value);
}

/// Each flag with its values, and each word before the first flag.
std::vector<Words> groups_of(const Words& command) {
  std::vector<Words> groups;
  bool has_flag = false;
  for (const std::string& word : command) {
    const bool is_flag =
        word.starts_with('-') && word.find_first_not_of("-.0123456789") != std::string::npos;
    has_flag = has_flag || is_flag;
    if (!has_flag || is_flag) groups.emplace_back();
    groups.back().push_back(word);
  }
  return groups;
}

std::string shown_group(Words group) {
  for (std::string& word : group) {
    const std::size_t end = word.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_");
    if (end > 0 && end < word.size() && word[end] == '=') word = word.substr(0, end) + "=...";
  }
  return shown_command(group, "");
}

/// The groups of `command` that `other` lacks.
Words only_in(const Words& command, const Words& other) {
  std::vector<Words> rest = groups_of(other);
  Words shown;
  for (const Words& group : groups_of(command)) {
    const auto found = std::ranges::find(rest, group);
    if (found == rest.end()) {
      shown.push_back(shown_group(group));
    } else {
      rest.erase(found);
    }
  }
  return shown;
}

class Comparison {
 public:
  Comparison(const Installation& installed, const Installation& given)
      : old_(installed), changes_{.next = given} {
    for (const std::string& name : given.options.drop)
      drops_.insert(name.starts_with("--") ? name.substr(2) : name);
  }

  Result<Changes> run() {
    FETTLE_CHECK(check_drops());
    keep_options();
    keep_variables();
    compare_command();
    compare_options();
    compare_variables();
    add("Kept, although left out", kept_);
    if (!kept_.empty()) changes_.lines.push_back("  To remove one, add: --drop " + first_kept_);
    return changes_;
  }

 private:
  [[nodiscard]] Status check_drops() const {
    for (const std::string& name : drops_) {
      const std::string drop = "--drop " + printable(name) + ": ";
      if (options_in(changes_.next.options).contains(name))
        return fail(Code::Invalid, drop + "that option is also given.");
      if (!options_in(old_.options).contains(name) && !old_.environment.contains(name) &&
          !changes_.next.environment.contains(name))
        return fail(Code::Invalid, drop + "no such option or variable is installed.");
    }
    return {};
  }

  void keep_options() {
    Options& next = changes_.next.options;
    const auto given = options_in(next), before = options_in(old_.options);
    for_each_option([&](const std::string& name, auto member) {
      const auto excludes = [&](const auto& pair) {
        return (pair.first == name && given.contains(std::string(pair.second))) ||
               (pair.second == name && given.contains(std::string(pair.first)));
      };
      const bool is_of_old_receiver =
          name == "receiver-kind" && next.receiver != old_.options.receiver;
      if (given.contains(name) || !before.contains(name) || drops_.contains(name) ||
          is_of_old_receiver || std::ranges::any_of(kExclusions, excludes))
        return;
      next.*member = old_.options.*member;
      if (name == "listen") next.listen_is_given = true;
      note_kept(name, shown_option(name, before.at(name)));
    });
  }

  void keep_variables() {
    for (const auto& [name, value] : old_.environment) {
      if (!drops_.contains(name) && changes_.next.environment.emplace(name, value).second)
        note_kept(name, "$" + name);
    }
    for (const std::string& name : drops_) changes_.next.environment.erase(name);
  }

  void note_kept(const std::string& name, const std::string& shown) {
    if (kept_.empty()) first_kept_ = name;
    kept_.push_back(shown);
  }

  void compare_command() {
    const Options &before = old_.options, &next = changes_.next.options;
    add("The command loses", only_in(before.after_dashes, next.after_dashes), " ");
    add("The command gains", only_in(next.after_dashes, before.after_dashes), " ");
    if (changes_.lines.empty() && before.after_dashes != next.after_dashes)
      add("The command", {"has its flags in another order"});
    if (before.folder != next.folder) add("New folder", {next.folder + ", was " + before.folder});
    changes_.of_engine = !changes_.lines.empty();
  }

  void compare_options() {
    const auto before = options_in(old_.options), next = options_in(changes_.next.options);
    Words added, changed, removed;
    for (const auto& [name, value] : next) {
      if (before.contains(name) && before.at(name) == value) continue;
      (before.contains(name) ? changed : added).push_back(shown_option(name, value));
      changes_.fixed_options.push_back(flag_of(name));
    }
    for (const auto& [name, value] : before) {
      if (next.contains(name)) continue;
      removed.push_back(shown_option(name, value));
      changes_.fixed_options.push_back(flag_of(name));
    }
    add("New options", added);
    add("Changed options", changed);
    add("Removed options", removed);
  }

  void compare_variables() {
    const auto &before = old_.environment, &next = changes_.next.environment;
    Words added, changed, removed;
    for (const auto& [name, value] : next) {
      if (!before.contains(name)) added.push_back(name);
      if (before.contains(name) && before.at(name) != value) changed.push_back(name);
    }
    for (const auto& [name, value] : before) {
      if (!next.contains(name)) removed.push_back(name);
    }
    for (const char* own : {"FETTLE_API_KEY", "FETTLE_RECEIVER"}) {
      if (has(added, own) || has(changed, own) || has(removed, own))
        changes_.fixed_options.emplace_back(own);
    }
    changes_.of_engine = changes_.of_engine || before != next;
    add("New variables", added);
    add("Changed variables", changed);
    add("Removed variables", removed);
  }

  void add(std::string label, const Words& items, std::string_view between = ", ") {
    constexpr std::size_t kLabelWidth = 25;
    label.resize(kLabelWidth, ' ');
    if (!items.empty()) changes_.lines.push_back(printable(label + joined(items, between)));
  }

  const Installation& old_;
  Changes changes_;
  std::set<std::string> drops_;
  Words kept_;
  std::string first_kept_;
};

bool needs_start(const Present& present) { return present.is_down && !present.is_stopped; }

std::string why_restart(const Changes& changes, const Present& present) {
  if (!changes.fixed_options.empty())
    return "it reads " + joined(changes.fixed_options) + " only at its start";
  if (!changes.of_engine && present.is_other_program) return "another version of it still runs";
  if (!changes.of_engine && !needs_start(present)) return "";
  if (!present.takes_commands) return "it cannot restart this engine alone";
  if (present.old_addresses == present.new_addresses) return "";
  return "the gateway moves from " + present.old_addresses + " to " + present.new_addresses;
}

}  // namespace
}  // namespace repeats

Result<Changes> changes_between(const Installation& installed, const Installation& given) {
  return repeats::Comparison(installed, given).run();
}

Procedure choose_procedure(const Changes& changes, const Present& present) {
  using enum Procedure::Kind;
  const bool differs = changes.of_engine || !changes.fixed_options.empty();
  const Procedure::Kind restart = differs && present.has_served ? RestartOnTrial : Restart;
  if (!present.is_watched || !present.has_served) return {restart};
  std::string why = repeats::why_restart(changes, present);
  if (!why.empty()) return {restart, std::move(why)};
  return {differs || repeats::needs_start(present) ? HandOver : Nothing};
}

}  // namespace fettle::cli::up
