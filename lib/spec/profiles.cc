// Reads an engine's profile, and looks up the built-in ones.
#include <algorithm>

#include "base/text.h"
#include "spec/engines.h"
#include "spec/keys.h"
#include "spec/profile_keys.h"
#include "spec/text.h"

namespace fettle::spec {
namespace profile {
namespace {

using core::OptionType;

constexpr std::int64_t kPortMax = 65535;

core::OptionSpec texts(const char* name, const char* doc) {
  return {.name = name, .list = true, .doc = doc};
}
core::OptionSpec flag(const char* name, const char* doc) {
  return {.name = name, .type = OptionType::Boolean, .doc = doc};
}
core::OptionSpec port(const char* name, bool list, const char* doc) {
  return {.name = name,
          .type = OptionType::Integer,
          .list = list,
          .min = 1,
          .max = kPortMax,
          .doc = doc};
}

std::vector<std::uint16_t> ports_in(const core::Options& options, const std::string& key) {
  std::vector<std::uint16_t> ports;
  for (const std::string& text : core::list_option(options, key))
    ports.push_back(core::parse_address("host:" + text).value_or(core::Address{}).port);
  return ports;
}

void take_part_signs(const core::Options& options, PartSigns& signs) {
  for (const auto& [name, list] : {std::pair("count_flags", &signs.count_flags),
                                   {"rank_flags", &signs.rank_flags},
                                   {"head_flags", &signs.head_flags},
                                   {"separate_with", &signs.separate_with},
                                   {"rank_with", &signs.rank_with},
                                   {"size_flags", &signs.size_flags},
                                   {"local_size_flags", &signs.local_size_flags},
                                   {"workers_flags", &signs.workers_flags},
                                   {"worker_commands", &signs.worker_commands},
                                   {"worker_port_flags", &signs.worker_port_flags},
                                   {"ray_with", &signs.ray_with},
                                   {"ray_commands", &signs.ray_commands},
                                   {"ray_head_flags", &signs.ray_head_flags}}) {
    *list = core::list_option(options, std::string("parts.") + name);
  }
  signs.workers_variable = core::text_option(options, "parts.workers_variable");
  signs.worker_port =
      static_cast<std::uint16_t>(core::integer_option(options, "parts.worker_port", 0));
}

void take_plain_keys(Reader& reader, Engine& engine) {
  const core::Options options = reader.options({.options = profile_keys()});
  const auto take = [&](const std::string& key, auto& into, auto read) {
    if (options.contains(key)) into = read(options, key);
  };
  take("title", engine.title, core::text_option);
  take("aliases", engine.aliases, core::list_option);
  take("tested", engine.tested, core::flag_option);
  take("names", engine.names, core::list_option);
  take("commands", engine.commands, core::list_option);
  take("ports", engine.ports, ports_in);
  engine.container_port = static_cast<std::uint16_t>(
      core::integer_option(options, "container_port", engine.container_port));
  take("only_http", engine.only_http, core::flag_option);
  take("other_ports", engine.other_ports, ports_in);
  for (const auto& [name, setting] : {std::pair("host", &engine.host),
                                      {"port", &engine.port},
                                      {"address", &engine.address},
                                      {"certificate", &engine.certificate}}) {
    take(name + std::string(".flags"), setting->flags, core::list_option);
    take(name + std::string(".variable"), setting->variable, core::text_option);
    take(name + std::string(".default"), setting->otherwise, core::text_option);
  }
  take("host.names", engine.binding.names, core::text_option);
  take("host.wildcard", engine.binding.wildcard, core::text_option);
  take("host.checks_header", engine.binding.checks_header, core::text_option);
  take("host.inherited_by", engine.binding.inherited_by, core::list_option);
  take("host.needs_key_with", engine.binding.needs_key_with, core::list_option);
  take("host.needs_no_key_with", engine.binding.needs_no_key_with, core::list_option);
  take("host.trusts_loopback", engine.binding.trusts_loopback, core::flag_option);
  take("config_flags", engine.config_flags, core::list_option);
  take("config_files", engine.config_files, core::list_option);
  take("key_from", engine.key_from, core::list_option);
  take("key_file_from", engine.key_file_from, core::list_option);
  take("sleeps_with", engine.sleeps_with, core::list_option);
  take("immovable_with", engine.immovable_with, core::list_option);
  take_part_signs(options, engine.parts);
  take("loads_on_demand", engine.loads_on_demand, core::flag_option);
  take("judge_by_work", engine.judges_work, core::flag_option);
  take("paths", engine.paths, core::list_option);
  take("canary", engine.canary, core::text_option);
}

ResponseTest take_test(Reader& reader) {
  const core::Options options = reader.options({.options = response_test_keys()});
  ResponseTest test{core::text_option(options, "path"), core::flag_option(options, "any_status"),
                    core::list_option(options, "contains"), core::texts_option(options, "json")};
  if (options.contains("line")) test.contains.push_back("\n" + core::text_option(options, "line"));
  return test;
}

EngineSign parse_sign(Report& report, const Value& item, const std::string& path) {
  constexpr std::int64_t kUsualRank = 2, kRankMax = 9;
  Reader reader(report, item, path);
  EngineSign sign{.rank = kUsualRank, .all = {take_test(reader)}};
  if (const auto rank = reader.key({.name = "rank", .type = OptionType::Integer, .max = kRankMax}))
    sign.rank = std::get<std::int64_t>(*rank);
  const auto further_test = [&](const char* key) -> std::optional<ResponseTest> {
    const Value* value = reader.take(key);
    if (value == nullptr) return std::nullopt;
    Reader inner(report, *value, reader.path_of(key));
    return take_test(inner);
  };
  if (auto also = further_test("and")) sign.all.push_back(*std::move(also));
  sign.unless = further_test("unless");
  return sign;
}

}  // namespace
}  // namespace profile

const std::vector<core::OptionSpec>& profile_keys() {
  using namespace profile;
  static const std::vector<core::OptionSpec> keys{
      {.name = "title", .doc = "its name in messages"},
      texts("aliases", "other values of `engine` that mean it"),
      flag("tested", "false: `fettle doctor` says that it has met no real server"),
      texts("names", "words in its command, unit or image"),
      texts("commands", "a program, and perhaps its first arguments; a program may end with `*`"),
      port("ports", true, "its usual ports; the first is the default in a node's address"),
      port("container_port", false, "its port in its image; default: the first of `ports`"),
      flag("only_http", "setup may send HTTP to each port of such a command"),
      port("other_ports", true, "the exceptions to `only_http`"),
      texts("host.flags", "the flags that set its address, for `--in-place`"),
      {.name = "host.variable", .doc = "the variable that does"},
      {.name = "host.default", .doc = "the address without either"},
      {.name = "host.names",
       .doc = "which addresses of a name it binds; default: ipv4",
       .words = {"ipv4", "first", "all", "ignored"}},
      {.name = "host.wildcard",
       .doc = "which IP versions `0.0.0.0` and `::` take; default: usual",
       .words = {"usual", "both", "own"}},
      {.name = "host.checks_header",
       .doc = "what must be on loopback for it to refuse a foreign `Host`; default: never",
       .words = {"never", "listener", "connection"}},
      texts("host.inherited_by", "the flags of other listeners whose default is its address"),
      texts("host.needs_key_with", "each condition under which only loopback needs no API key"),
      texts("host.needs_no_key_with", "each condition that lifts that demand"),
      flag("host.trusts_loopback", "it allows its clients more while it listens only on loopback"),
      texts("port.flags", "the same for its port"),
      {.name = "port.variable", .doc = "the variable that sets its port"},
      {.name = "port.default", .doc = "the port without either; default: as its `--help` says"},
      texts("address.flags", "the flags that set both, as HOST:PORT"),
      {.name = "address.variable", .doc = "the variable that sets both"},
      {.name = "address.default", .doc = "HOST:PORT without either"},
      texts("config_flags", "the flags that name a YAML file with more flags as its keys"),
      texts("config_files", "INI files that it reads unasked; relative to `~/.config`"),
      texts("key_from", "the flags and variables that give it an API key"),
      texts("key_file_from", "those that name a file of API keys"),
      texts("sleeps_with", "each condition under which it unloads an idle model"),
      texts("immovable_with",
            "each flag or variable, perhaps with `=VALUE`, that bars `--in-place`"),
      texts("certificate.flags", "the flags that turn on HTTPS, which `--in-place` refuses"),
      {.name = "certificate.variable", .doc = "the variable that does"},
      texts("parts.count_flags", "the flags that set the number of hosts of one model"),
      texts("parts.rank_flags", "the flags that set a host's rank; the head's is 0"),
      texts("parts.head_flags", "the flags that name the head's host"),
      texts("parts.separate_with", "each `--flag` with which every rank is a node of its own"),
      texts("parts.rank_with", "each condition under which it is a rank without an API"),
      texts("parts.size_flags", "the flags that set the number of data-parallel ranks"),
      texts("parts.local_size_flags", "the flags that set how many of those this command runs"),
      texts("parts.workers_flags", "the flags that list its workers, as HOST:PORT with commas"),
      {.name = "parts.workers_variable", .doc = "the variable that does"},
      texts("parts.worker_commands", "the program of such a worker"),
      texts("parts.worker_port_flags", "the flags that set a worker's port"),
      port("parts.worker_port", false, "a worker's port without those"),
      texts("parts.ray_with", "each `--flag=VALUE` with which it computes in Ray"),
      texts("parts.ray_commands", "the program that Ray runs on each host"),
      texts("parts.ray_head_flags", "that program's flags that name Ray's head, as HOST:PORT"),
      flag("loads_on_demand", "it loads the model that a request names"),
      flag("judge_by_work", "the default of that key for its services"),
      {.name = "paths", .type = OptionType::Path, .list = true, .doc = "added to `traffic.paths`"},
      {.name = "canary",
       .doc = "the keys of a canary that `fettle up` and setup suggest; or `none`"}};
  return keys;
}

const std::vector<core::OptionSpec>& response_test_keys() {
  using namespace profile;
  static const std::vector<core::OptionSpec> keys{
      {.name = "path", .type = OptionType::Path, .required = true, .doc = "the path of a GET"},
      flag("any_status", "the status need not be 200"),
      texts("contains", "texts that the body has"),
      {.name = "line", .doc = "a line of the body begins with this"},
      {.name = "json",
       .doc = "texts by their place in JSON; a final `*` matches any rest, and `none` no text",
       .map_of = core::MapOf::Places}};
  return keys;
}

void parse_engine(Section& section, const Value& item, const std::string& path) {
  Reader reader(section.report, item, path);
  const std::string name = take_name(section, reader, section.names.engines);
  Engine& engine = section.engines.try_emplace(name, Engine{.title = name}).first->second;
  engine.probes.clear();
  engine.paths.clear();
  engine.judges_work = false;
  need_some(reader, "probes", "what a service of this engine is watched by");
  parse_probes(section, reader, engine.probes);
  profile::take_plain_keys(reader, engine);
  if (reader.has("recognize")) engine.signs.clear();
  reader.each("recognize", [&](const Value& sign, const std::string& at) {
    engine.signs.push_back(profile::parse_sign(section.report, sign, at));
  });
}

bool Engine::is_started_by(std::string_view program, std::string_view argument) const {
  return is_one_of(commands, program, argument);
}

bool is_one_of(const std::vector<std::string>& commands, std::string_view program,
               std::string_view argument) {
  const std::string name = lower_case(std::string(program.substr(program.rfind('/') + 1)));
  return std::ranges::any_of(commands, [&](std::string_view command) {
    const std::string_view first = command.substr(0, command.find(' '));
    const bool is_named =
        first.ends_with('*') ? name.starts_with(first.substr(0, first.size() - 1)) : name == first;
    if (!is_named || first == command) return is_named;
    command.remove_prefix(first.size() + 1);
    return command.substr(0, command.find(' ')) == argument;
  });
}

const Engine& profile_of(const std::string& name) {
  static const Engine kNone;
  const auto found = builtin_engines().find(name);
  return found == builtin_engines().end() ? kNone : found->second;
}

std::string engine_started_by(std::string_view program, std::string_view argument) {
  for (const auto& [name, engine] : builtin_engines()) {
    if (engine.is_started_by(program, argument)) return name;
  }
  return "";
}

}  // namespace fettle::spec
