// fettled: the daemon. Exit codes: 0 ended cleanly; 1 it could not start, or --check found what
// would fail now; 2 bad usage or bad files, nothing changed; 3 --check found errors in the spec
// alone; 74 the disk failed, and 75 it is full: it is to be started again after both; 76 the log
// needs a newer version, or this member's state is not the others' (no restart helps).
#include <CLI/CLI.hpp>
#include <csignal>
#include <cstdio>

#include "daemon/common/log.h"
#include "daemon/look_around.h"
#include "daemon/member.h"
#include "daemon/recovery.h"
#include "daemon/stored_reader.h"
#include "io/loop/service.h"
#include "io/net/whereabouts.h"
#include "manual/describe.h"
#include "probes/host/nvml_reader.h"

namespace {

using fettle::Code;
using fettle::Error;
namespace daemon_log = fettle::daemon::log;

constexpr int kExitFailed = 1;
constexpr int kExitBadInput = 2;
constexpr int kExitBadSpec = 3;  // package/postinst tells it from a bad member file
/// A kept connection for each probe of each node; a service manager's usual soft limit is 1024.
constexpr std::size_t kDescriptorsWanted = 65'536;

int say(const Error& error) {
  std::fprintf(stderr, "%s\n", error.what.c_str());
  if (error.code == Code::Corrupt) return fettle::daemon::kExitDiskFailed;
  const bool input = error.code == Code::Invalid || error.code == Code::NotFound;
  return input ? kExitBadInput : kExitFailed;
}

void print(const std::vector<fettle::spec::Diagnostic>& diagnostics) {
  for (const auto& one : diagnostics) std::fprintf(stderr, "%s\n", to_string(one).c_str());
}

int check(const fettle::daemon::MemberFiles& files) {
  for (const std::string& line : files.spec_errors) std::fprintf(stderr, "%s\n", line.c_str());
  print(files.unresolved.errors);
  if (!files.spec_errors.empty() || !files.unresolved.errors.empty()) {
    std::fprintf(stderr, "the host configuration is good, but the spec is not\n");
    return kExitBadSpec;
  }
  for (const std::string& note : files.notes) std::fprintf(stderr, "%s\n", note.c_str());
  print(files.unresolved.warnings);
  if (files.spec) {
    print(fettle::spec::check_host_names(*files.spec,
                                         {fettle::io::look_up_names, fettle::io::is_here}));
  }
  if (files.member.is_agent()) {
    std::fprintf(stderr,
                 "an agent has no spec files, so no playbook was checked. `fettle doctor` checks "
                 "them against this host's `allow`\n");
  } else if (files.member.spec_files.empty()) {
    std::fprintf(stderr, "it names no spec files (`spec: [FILES]`), so none was checked\n");
  }
  const auto [found, warnings] = fettle::daemon::look_around(files);
  for (const std::string& one : warnings) std::fprintf(stderr, "warning: %s\n", one.c_str());
  for (const std::string& one : found) std::fprintf(stderr, "%s\n", one.c_str());
  if (!found.empty()) {
    std::printf("the files are valid, but %zu thing%s would fail now\n", found.size(),
                found.size() == 1 ? "" : "s");
    return kExitFailed;
  }
  std::printf("the files are good\n");
  return 0;
}

int recover(const fettle::daemon::MemberFiles& files, const fettle::daemon::RecoveryOrder& order) {
  const auto done = fettle::daemon::recover_alone(files, order);
  if (!done) return say(done.error());
  std::printf("%s\n", done->c_str());
  return 0;
}

/// Only for `fettle` (cli/commands/stored_history.h): a line with status and time, then the body.
int print_stored(const std::string& data_dir, const std::string& target) {
  const auto read = fettle::daemon::read_stored(data_dir, target);
  if (!read) return say(read.error());
  std::printf("%d %s\n%s", read->response.status, std::to_string(read->as_of.ms).c_str(),
              read->response.body.c_str());
  return 0;
}

/// Returns the exit code. Nothing: the member is to be started again.
std::optional<int> run(fettle::daemon::MemberFiles files) {
  for (const std::string& note : files.notes) daemon_log::warn(note);
  for (const auto& one : files.unresolved.errors) daemon_log::warn("spec: " + to_string(one));
  const std::string name = files.member.name;
  auto member = fettle::daemon::Member::start(std::move(files));
  if (!member) {
    daemon_log::flush();
    return say(member.error());
  }
  {
    const fettle::io::Signals signals((*member)->loop(), {SIGTERM, SIGINT, SIGHUP},
                                      [&member](int signal) {
                                        if (signal == SIGHUP) return (*member)->reload();
                                        fettle::io::notify_manager("STOPPING=1\nSTATUS=stopping");
                                        (*member)->stop();
                                      });
    daemon_log::info("fettled " FETTLE_VERSION " is up name=" + name);
    (*member)->run();
  }
  const bool wants_restart = (*member)->wants_restart();
  member->reset();
  if (wants_restart) return std::nullopt;
  daemon_log::info("fettled ended");
  daemon_log::flush();
  return 0;
}

fettle::manual::About about() {
  return {.section = 8,
          .description =
              "fettled probes the nodes of AI services, takes failed ones out of traffic, repairs "
              "them and sends alerts. It runs as fettled.service and logs to stderr. SIGTERM stops "
              "it; diversions end, and isolated nodes stay isolated. SIGHUP reloads the files.",
          .exit_codes = {{"0", "clean exit; with --check: no problem found"},
                         {"1", "it could not start; with --check: something would fail now"},
                         {"2", "bad usage or configuration"},
                         {"3", "with --check: only the spec is invalid"},
                         {"74", "the disk failed; start it again"},
                         {"75", "the disk is full; start it again"},
                         {"76", "the log needs a newer version, or this member's state differs"}},
          .files = {{"/etc/fettle/fettled.yaml", "host configuration; names the spec files"},
                    {"/var/lib/fettle", "the data directory"},
                    {"/run/fettle/fettle.sock", "the socket for fettle(1)"}},
          .see_also = "fettle(1), /usr/share/doc/fettle/docs/operate/service.md"};
}

}  // namespace

int main(int argc, char** argv) {
  if (argc == 2 && argv[1] == fettle::probes::kNvmlReaderArgument) {
    fettle::probes::run_nvml_reader();
  }
  if (argc == 4 && argv[1] == std::string_view("--read-stored"))
    return print_stored(argv[2], argv[3]);
  CLI::App app("fettled: the self-healing watchdog for AI service nodes");
  std::string config = "/etc/fettle/fettled.yaml";
  bool only_check = false;
  fettle::daemon::RecoveryOrder recovery;
  app.add_option("--config", config, "host configuration")
      ->type_name("FILE")
      ->capture_default_str();
  app.add_flag("--check", only_check, "check the configuration and exit");
  auto* alone = app.add_option("--recover-alone", recovery.cluster,
                               "DANGEROUS: if the other voters are permanently lost, make this "
                               "host a cluster of one, with a new generation. CLUSTER is its name")
                    ->type_name("CLUSTER");
  app.add_option("--from", recovery.snapshot_file,
                 "with --recover-alone: use this file from `fettle snapshot save`")
      ->type_name("FILE")
      ->needs(alone);
  app.add_flag("--no-holders", recovery.no_holders,
               "with --recover-alone: nobody holds a lease of the old cluster any more, so new "
               "ones are granted at once")
      ->needs(alone);
  app.add_option("--after-generation", recovery.after_generation,
                 "with --recover-alone: the generation of the lost cluster, if it was recovered "
                 "before and the copy is older than that")
      ->check(CLI::Range(1, 1000))
      ->needs(alone);
  app.set_version_flag("--version", std::string("fettled " FETTLE_VERSION));
  fettle::manual::add_manual(app, "fettled", about());
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : kExitBadInput;
  }
  std::signal(SIGPIPE, SIG_IGN);
  auto files = fettle::daemon::read_member_files(config);
  if (!files) return say(files.error());
  if (only_check) return check(*files);
  if (alone->count() > 0) return recover(*files, recovery);
  daemon_log::open(files->member.log_level);
  fettle::io::raise_descriptor_limit(kDescriptorsWanted);
  for (; files; files = fettle::daemon::read_member_files(config)) {
    if (const auto code = run(std::move(*files))) return *code;
  }
  return say(files.error());
}
