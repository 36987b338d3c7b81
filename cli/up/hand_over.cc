#include "cli/up/hand_over.h"

#include <unistd.h>

#include <cstdio>

#include "base/text.h"
#include "cli/setup/adopt/description.h"
#include "cli/setup/plan.h"
#include "cli/up/entrypoint.h"
#include "cli/up/folder.h"
#include "cli/up/install.h"
#include "cli/up/last_run.h"
#include "cli/up/stored.h"
#include "cli/up/user_unit.h"

namespace fettle::cli::up {
namespace {

namespace adopt = setup::adopt;

void describe_receiver(const Installation& installed, adopt::Description& it) {
  setup::Options receiver{.receiver = installed.options.receiver,
                          .receiver_kind = installed.options.receiver_kind};
  if (receiver.receiver.empty() && installed.environment.contains("FETTLE_RECEIVER"))
    receiver.receiver = installed.environment.at("FETTLE_RECEIVER");
  if (receiver.receiver.empty()) return;
  it.secrets[kReceiverSecret] = receiver.receiver;
  it.receiver_kind = setup::kind_of_receiver(receiver);
}

Status print_description(const Paths& paths) {
  FETTLE_TRY(const Installation installed, read_installation(paths));
  const auto record = read_record(paths);
  if (!record || !record->served || record->server.is_foreign)
    return fail(Code::Conflict, "Its command has not served yet. Wait until it does.");
  if (access(paths.trial().c_str(), F_OK) == 0)
    return fail(Code::Conflict, "A new command is on trial. Wait until that has ended.");
  const Options& options = installed.options;
  adopt::Description it{.command = options.after_dashes,
                        .folder = options.folder,
                        .environment = installed.environment,
                        .in_place = options.in_place,
                        .has_gateway = !options.no_gateway,
                        .listen_port = record->listen.port,
                        .paths = options.paths,
                        .node = record->server.name,
                        .engine_port = record->server.address.port,
                        .https = record->server.https,
                        .sleeps = record->server.sleeps,
                        .file = {options.file, record->file},
                        .secrets = record->file_secrets};
  describe_receiver(installed, it);
  if (!record->api_key.empty()) it.secrets[kKeySecret] = record->api_key;
  if (!options.access_log.empty()) it.other_options.emplace_back("--access-log");
  if (options.gateway_memory > 0) it.other_options.emplace_back("--gateway-memory");
  std::puts(to_json(it).c_str());
  return {};
}

Status remove_installation(const Paths& paths) {
  for (const InstalledEngine& engine : installed_engines()) {
    if (engine.paths.name == paths.name) FETTLE_CHECK(uninstall(engine));
  }
  Paths taken = paths;
  if (const auto folder = Folder::take(taken)) (*folder)->record_end(kTakenOver);
  return {};
}

}  // namespace

Status hand_over(const std::string& name, const std::string& step) {
  FETTLE_TRY(const Paths paths, paths_of_name(name));
  const std::string unit = unit_of_name(name);
  if (step == adopt::kDescribe) return print_description(paths);
  if (step == adopt::kFinish) return remove_installation(paths);
  if (step == adopt::kStop) {
    FETTLE_CHECK(user_systemctl({"disable", "--now", "--no-block", unit}));
    return {};
  }
  if (step != adopt::kResume) return fail(Code::Invalid, "--hand-over is only for `fettle setup`.");
  FETTLE_CHECK(user_systemctl({"enable", "--now", unit}));
  return {};
}

std::string how_to_invite(const Paths& paths, const std::string& host) {
  const std::string refusal = "A `fettle up` cannot have other hosts. ";
  const std::string command = "\n  sudo fettle setup --invite " + printable(host);
  if (find_history_in_container()) {
    return refusal +
           "In the folder of the Compose project, run `fettle uninstall` and `docker compose up "
           "-d`, and then:" +
           command;
  }
  const auto record = read_record(paths);
  if (!record) return refusal + "Stop it, and give its URLs to this command:" + command + " URL...";
  const auto installed = read_installation(paths);
  if (!installed) {
    return refusal + "Stop it, and start it again with " +
           (paths.name.empty() ? "`--name NAME --install`" : "--install") +
           ". Then this moves its engine into a cluster:" + command;
  }
  const std::string effect = refusal + "This restarts the engine of " + paths.name +
                             " in a cluster, with its address, receiver and file";
  if (!installed->options.in_place || !core::is_loopback(record->listen.host))
    return effect + ":" + command;
  return effect + ". It also opens the engine to the network, where " + printable(host) +
         " must reach it:" + command + " --listen 0.0.0.0:" + std::to_string(record->listen.port);
}

}  // namespace fettle::cli::up
