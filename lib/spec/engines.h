// Engines: what Fettle knows of each kind of inference server, as YAML in etc/engines/, which is
// built in. A spec's own `engines` come beside these; one of the same name takes its place, but is
// still recognised and found as that one was. docs/reference/profiles.md describes the keys.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/model/model.h"

namespace fettle::spec {

/// What the response to a GET must be like.
struct ResponseTest {
  std::string path;
  bool any_status = false;            // else 200
  std::vector<std::string> contains;  // a line break also matches the beginning of the body
  /// Texts by their place. A final `*` matches any rest, and `none` a place without a text.
  core::Texts json;
};

/// One way to recognise an engine.
struct EngineSign {
  std::int64_t rank = 0;  // of several signs that match, the lowest wins
  std::vector<ResponseTest> all;
  std::optional<ResponseTest> unless;
};

/// How an engine is told one thing. A flag wins over the variable.
struct EngineSetting {
  std::vector<std::string> flags;
  std::string variable;
  std::string otherwise;
};

/// Which addresses an engine binds for its `host`, and what else it decides by that.
/// docs/reference/profiles.md has the words.
struct HostBinding {
  std::string names = "ipv4";
  std::string wildcard = "usual";
  std::string checks_header = "never";    // when it refuses a foreign `Host`
  std::vector<std::string> inherited_by;  // flags whose default is that host
  std::vector<std::string> needs_key_with, needs_no_key_with;  // conditions, beyond loopback
  bool trusts_loopback = false;  // it allows its clients more while it listens only there
};

/// How the commands of a model on several hosts show their roles. docs/reference/profiles.md has
/// the keys.
struct PartSigns {
  std::vector<std::string> count_flags, rank_flags, head_flags, separate_with;
  std::vector<std::string> rank_with, size_flags, local_size_flags;
  std::vector<std::string> workers_flags, worker_commands, worker_port_flags;
  std::string workers_variable;
  std::uint16_t worker_port = 0;
  std::vector<std::string> ray_with, ray_commands, ray_head_flags;
};

/// Whether a command that begins with these two words is one of a profile's `commands`. A third
/// word of such a command is not compared.
bool is_one_of(const std::vector<std::string>& commands, std::string_view program,
               std::string_view argument);

struct Engine {
  std::vector<core::ProbeSpec> probes;  // a service may add to them, and change those it names
  std::string title;
  std::vector<std::string> aliases;
  bool tested = true;  // it has met a real server
  std::vector<EngineSign> signs;
  std::vector<std::string> names;     // in a command, a unit or an image
  std::vector<std::string> commands;  // that start it: a program, and perhaps its first argument
  std::vector<std::uint16_t> ports;   // the first is the default in a spec
  std::uint16_t container_port = 0;   // 0: the first of `ports`
  bool only_http = false;             // at all its ports, but for `other_ports`
  std::vector<std::uint16_t> other_ports;
  EngineSetting host, port, certificate;
  EngineSetting address;  // host and port in one value
  HostBinding binding;
  std::vector<std::string> config_flags;    // name a YAML file with flags as its keys
  std::vector<std::string> config_files;    // INI files that it reads unasked; a later one wins
  std::vector<std::string> immovable_with, sleeps_with;  // conditions: see engine_settings.h
  std::vector<std::string> key_from, key_file_from;      // flags and variables
  PartSigns parts;
  bool loads_on_demand = false;
  bool judges_work = false;        // the default of its services
  std::vector<std::string> paths;  // that the gateway passes
  std::string canary;              // a probe in YAML, as an example for its operator

  /// Whether a command that begins with these two words starts it.
  [[nodiscard]] bool is_started_by(std::string_view program, std::string_view argument) const;
};
using Engines = std::map<std::string, Engine>;

/// The texts of etc/engines/, by file name.
const std::vector<core::SourceFile>& engine_files();
/// What they say.
const Engines& builtin_engines();
/// Those, and the `engines` of a file as far as they are valid.
Engines engines_with(const core::SourceFile& file);
std::vector<std::string> names_of(const Engines& engines);
/// The built-in profile of that name, or one that says nothing.
const Engine& profile_of(const std::string& name);
/// The built-in profile that a command starts, by its first two words. Empty: none.
std::string engine_started_by(std::string_view program, std::string_view argument);

}  // namespace fettle::spec
