#include "cli/up/read_options.h"

#include <fcntl.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>

#include "base/text.h"
#include "cli/setup/named_servers.h"
#include "cli/setup/plan.h"
#include "cli/up/engine_command.h"
#include "cli/up/entrypoint.h"
#include "cli/up/folder.h"
#include "cli/up/lost_gpu.h"
#include "cli/up/member_files.h"
#include "cli/up/user_unit.h"
#include "io/host/proc_files.h"
#include "io/loop/service.h"
#include "io/net/whereabouts.h"
#include "spec/document.h"

namespace fettle::cli::up {
namespace {

/// The gateway would only log that it cannot write there.
Result<std::string> open_access_log(const std::string& path) {
  if (path.empty()) return path;
  const int flags = O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NONBLOCK;
  const io::Descriptor file(open(path.c_str(), flags, S_IRUSR | S_IWUSR));
  if (file.get() < 0) {
    return fail(Code::Invalid, io::system_error("--access-log " + printable(path)).error().what);
  }
  std::error_code ignored;
  return std::filesystem::absolute(path, ignored).string();
}

bool is_in_path(const std::string& name) {
  const char* path = std::getenv("PATH");
  return std::ranges::any_of(
      setup::split(path == nullptr ? "" : path, ":"),
      [&](const std::string& folder) { return access((folder + "/" + name).c_str(), X_OK) == 0; });
}

/// `fettle up -- gpu1:8000` named a server before `--` could begin a command, and still does.
/// A host may be named as a program is, so `-- ollama` is a server if that name resolves.
bool names_server(const std::string& word) {
  const auto urls = spec::read_server_urls({word});
  if (!urls || word.contains(':')) return urls.has_value() || word.contains("://");
  if (word.contains('/')) return false;
  const std::string& host = urls->front().address.host;
  return !io::look_up_names({host})[host].empty();
}

/// `ollama serve` is a command also on a host named ollama.
bool names_servers(const std::vector<std::string>& words) {
  if (words.empty()) return false;
  if (!is_in_path(words.front())) return names_server(words.front());
  const auto is_flag = [](const std::string& word) {
    return word.starts_with('-') || word == "serve";
  };
  return std::ranges::none_of(words, is_flag) && std::ranges::all_of(words, names_server);
}

Status read_servers(const Options& options, Settings& settings) {
  std::vector<std::string> urls = options.urls;
  const std::vector<std::string>& rest = options.after_dashes;
  if (urls.empty() && rest.empty()) {
    return fail(Code::Invalid,
                "A URL or a command is required: `fettle up http://gpu1:8000`, or `fettle up -- "
                "vllm serve MODEL`.");
  }
  const bool needs_command = !options.name.empty() || options.no_gateway || options.in_place;
  if (options.in_place && !urls.empty())
    return fail(Code::Invalid,
                "--in-place takes a command, and no URL. --listen names the clients' address.");
  if (needs_command && rest.empty()) {
    return fail(Code::Invalid,
                "--name and --no-gateway need `--` and the engine's command. For servers that run "
                "already, use `fettle setup`.");
  }
  std::ranges::copy(
      rest, std::back_inserter(!needs_command && names_servers(rest) ? urls : settings.command));
  FETTLE_TRY(settings.urls, spec::read_server_urls(urls));
  if (settings.command.empty()) {
    FETTLE_TRY(settings.urls, setup::resolve_servers(settings.urls, settings.listen));
    return {};
  }
  settings.engine_node =
      setup::name_from((options.name.empty() ? "engine" : options.name) + "-" + settings.host);
  for (const spec::ServerUrl& url : settings.urls) {
    if (settings.urls.size() > 1 || url.address.port == 0) {
      return fail(Code::Invalid, "A command takes at most one URL, with the engine's port.");
    }
  }
  if (options.listen_is_given && !options.in_place &&
      value_in_command(settings.command, "--port") == std::to_string(settings.listen.port)) {
    return fail(Code::Invalid, "--listen has the engine's own port. Give one of the two another.");
  }
  // Without a name, earlier releases passed that word on.
  if (!options.name.empty() && !options.in_place &&
      setup::has(settings.command, setup::kPortPlaceholder))
    return fail(Code::Invalid, "{port} needs --in-place. Add that, or write the engine's port.");
  return check_command(settings.command);
}

Status read_receiver(const Options& options, Settings& settings) {
  setup::Options receiver{.receiver = options.receiver, .receiver_kind = options.receiver_kind};
  // With URLs alone, a variable that was set for `fettle setup` must not begin to send alerts.
  const char* variable = settings.command.empty() ? nullptr : std::getenv("FETTLE_RECEIVER");
  if (variable != nullptr && receiver.receiver.empty()) receiver.receiver = variable;
  FETTLE_CHECK(setup::check_options(receiver));
  settings.receiver_url = receiver.receiver;
  settings.receiver_kind = setup::kind_of_receiver(receiver);
  return {};
}

}  // namespace

Result<Settings> settings_of(const Options& options,
                             const std::optional<setup::ContainerSettings>& container) {
  Settings settings{.paths = paths_of_user(),
                    .more_paths = options.paths,
                    .gateway_memory = options.gateway_memory,
                    .folder = options.folder,
                    .has_gateway = !options.no_gateway,
                    .container = container};
  const std::string host = container ? container->host : io::host_name();
  settings.host = host.substr(0, host.find('.'));
  if (!options.name.empty()) {
    FETTLE_TRY(settings.paths, paths_of_name(options.name));
    settings.is_unit = io::text_of_process(getpid(), "cgroup").contains(unit_of_name(options.name));
  }
  if (container) {
    settings.container_gpus = gpus_of_container(settings.paths);
    settings.warnings["history"] = about_lost_history();
  }
  FETTLE_TRY(settings.listen, spec::read_listen_option("--listen", options.listen));
  Status servers = read_servers(options, settings);
  if (!servers && !options.urls.empty() && !options.urls.front().empty() &&
      is_in_path(options.urls.front())) {
    servers.error().what += " If that is a command, put `--` before it.";
  }
  FETTLE_CHECK(servers);
  FETTLE_CHECK(read_receiver(options, settings));
  settings.chooses_port =
      !settings.command.empty() && !options.listen_is_given && !options.in_place;
  return settings;
}

Status read_named_files(const Options& options, const std::string& last_good, Settings& settings) {
  if (!options.file.empty()) {
    Status usable = read_own_file(options.file, settings);
    if (usable) usable = check_own_spec(settings);
    if (!usable && last_good.empty()) return usable;
    if (!usable) settings.file = {options.file, last_good};
  }
  FETTLE_TRY(settings.api_key, setup::read_api_key(options.api_key_file));
  FETTLE_TRY(settings.tls_ca, setup::absolute_ca(options.tls_ca));
  std::error_code ignored;
  if (!options.api_key_file.empty()) {
    settings.api_key_file = std::filesystem::absolute(options.api_key_file, ignored);
  }
  FETTLE_TRY(settings.access_log, open_access_log(options.access_log));
  return {};
}

}  // namespace fettle::cli::up
