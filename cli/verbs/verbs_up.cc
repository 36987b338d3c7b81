// The verb `fettle up`, and how other commands find its member.
#include <sys/stat.h>

#include <memory>

#include "cli/setup/plan.h"
#include "cli/up/folder.h"
#include "cli/up/up.h"
#include "cli/verbs/verbs.h"

namespace fettle::cli {
namespace {

/// For transform(): the number of bytes.
std::string rewrite_size(std::string& text) {
  const auto bytes = spec::read_size(text);
  if (!bytes) return "not a size such as 512MiB";
  text = std::to_string(*bytes);
  return "";
}

}  // namespace

void add_up(CLI::App& app, Chosen& chosen) {
  const auto options = std::make_shared<up::Options>();  // shared by the parser and the act
  auto* verb = app.add_subcommand(
      "up", "heal one engine or watch several, in the foreground and without files or root");
  verb->add_option(
      "url", options->urls,
      "the inference servers, such as http://gpu1:8000; or `--` and the command that starts one");
  verb->add_option("--receiver", options->receiver, "where alerts go")->type_name("URL");
  verb->add_option("--receiver-kind", options->receiver_kind,
                   setup::choice_of_receiver_kinds() + "; default: by the URL")
      ->type_name("KIND");
  verb->add_option("--file", options->file, "a spec file with playbooks, probes or receivers")
      ->type_name("FILE");
  verb->add_option("--listen", options->listen,
                   "where clients send requests: IP:PORT, or PORT; with a command, the default "
                   "gives way to a port in use")
      ->type_name("ADDR")
      ->capture_default_str();
  verb->add_option("--api-key-file", options->api_key_file,
                   "a file with the servers' API key, for the probes; default: $FETTLE_API_KEY")
      ->type_name("FILE");
  verb->add_option("--tls-ca", options->tls_ca, "the CA of https servers; default: the system's")
      ->type_name("FILE");
  verb->add_option(
          "--path", options->paths,
          "another path that the gateway passes; a final * matches any rest; may be repeated")
      ->type_name("PATH")
      ->allow_extra_args(false);
  verb->add_option("--ui-port", options->ui_port,
                   "the web UI's port on 127.0.0.1; default: the first free one from " +
                       std::to_string(up::kFirstUiPort))
      ->type_name("PORT");
  verb->add_option("--ui-listen", options->ui_listen,
                   "the web UI's address, as in a container; beyond loopback it has TLS, and asks "
                   "for a token")
      ->type_name("ADDR")
      ->excludes("--ui-port");
  verb->add_option(
          "--gateway-memory", options->gateway_memory,
          "the gateway's memory budget, such as 512MiB; default: by its limits, up to 2GiB")
      ->transform(CLI::Validator(rewrite_size, ""))
      ->check(CLI::Range(up::kMemoryBudgetMin, up::kMemoryBudgetMax).description(""))
      ->type_name("SIZE");
  verb->add_option("--access-log", options->access_log, "append a line of JSON for each request")
      ->type_name("FILE");
  verb->add_flag("--verbose", options->verbose, "also print the logs of both programs");
  verb->callback([&chosen, options, verb] {
    options->listen_is_given = verb->count("--listen") > 0;
    options->after_dashes = chosen.after_dashes;
    chosen.act = [&chosen, options]() -> int { up::run(chosen.common, *options); };
  });
}

int take_command_of_up(const CLI::App& app, const std::vector<std::string>& arguments,
                       Chosen& chosen) {
  const auto is_verb = [&](const std::string& word) {
    return !app.get_subcommands([&](const CLI::App* one) { return one->check_name(word); }).empty();
  };
  const auto dashes = std::ranges::find(arguments, "--");
  const auto verb = std::find_if(arguments.begin(), dashes, is_verb);
  if (dashes == arguments.end() || *verb != "up") return static_cast<int>(arguments.size());
  chosen.after_dashes = {dashes + 1, arguments.end()};
  return static_cast<int>(dashes - arguments.begin());
}

void prefer_member_of_up(const CLI::App& app, Chosen& chosen) {
  if (app.count("--socket") > 0 || !chosen.common.server.empty()) return;
  // These set up or undo the system's member, or need none.
  for (const char* verb :
       {"up", "setup", "join", "release", "init", "validate", "test", "schema", "completion"}) {
    if (app.got_subcommand(verb)) return;
  }
  const up::Paths paths = up::paths_of_user();
  if (!up::holder_of(paths)) return;
  const std::string system = std::exchange(chosen.common.socket, paths.socket());
  struct stat entry{};
  if (stat(paths.spec().c_str(), &entry) != 0)
    std::fputs("Your `fettle up` still waits for its engine, and starts fettled only then.\n",
               stderr);
  if (stat(system.c_str(), &entry) != 0) return;
  std::fprintf(stderr,
               "This is the member of your `fettle up`. For the system's fettled: --socket %s\n",
               system.c_str());
}

}  // namespace fettle::cli
