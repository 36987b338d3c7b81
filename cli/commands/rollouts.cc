// fettle rollout: starts a new version of a service and follows it, or says a word about one that
// goes on. Ctrl-C ends only this command: the group goes on with the rollout.
#include <cstdio>
#include <thread>

#include "cli/client/tables.h"
#include "cli/commands/commands.h"

namespace fettle::cli {
namespace {

/// Tells each change on stderr, until it is over or waits for a person.
int follow_rollout(const Common& common, Client& client, const std::string& name) {
  constexpr auto kEvery = std::chrono::milliseconds(500);
  std::string told;
  for (;;) {
    const auto rollout = client.find("rollout", name);
    if (!rollout) return say(rollout.error());
    const std::string state = rollout->value("state", "");
    const std::string now = rollout->value("now", "");
    const bool over = !(*rollout)["finished_at"].is_null();
    if (!over && now != told) std::fprintf(stderr, "%s\n", now.c_str());
    told = now;
    const bool asks = rollout->value("waits_for_person", false);
    if (asks) {
      std::fprintf(stderr,
                   "To go on: fettle rollout resume %s. To take it back: fettle rollout "
                   "abort %s\n",
                   name.c_str(), name.c_str());
    }
    if (over || asks) {
      if (common.format != Format::Table) print_document(common.format, *rollout);
      if (over) std::fprintf(stderr, "%s: %s\n", state.c_str(), cell((*rollout)["reason"]).c_str());
      return state == "succeeded" ? 0 : 1;
    }
    std::this_thread::sleep_for(kEvery);
  }
}

}  // namespace

int show_rollouts(const Common& common, const RolloutOptions& options) {
  Client client(common);
  const std::string& name = options.name;
  if (options.follow) {
    if (name.empty()) return say({Code::Invalid, "--follow needs the name of a rollout"});
    return follow_rollout(common, client, name);
  }
  if (name.empty()) return show(common, "/v1/rollouts", print_rollouts);
  auto rollout = client.find("rollout", name);
  if (!rollout) return say(rollout.error());
  if (common.format != Format::Table) {
    print_document(common.format, *rollout);
  } else {
    print_rollouts({{"rollouts", ordered_json::array({std::move(*rollout)})}});
  }
  return 0;
}

int steer_rollout(const Common& common, const RolloutOptions& options) {
  Client client(common);
  ordered_json body = ordered_json::object();
  if (!options.reason.empty()) body["reason"] = options.reason;
  if (options.force) body["force"] = true;
  const auto answer =
      client.post("/v1/rollouts/" + url_part(options.name) + "/" + options.verb, body);
  if (!answer || options.no_wait || options.verb != "start") return tell(common, answer);
  std::fprintf(stderr, "%s\n", answer->value("message", "").c_str());
  std::fprintf(
      stderr,
      "Ctrl-C ends only this command. To follow it again: fettle rollout status %s --follow. "
      "To take it back: fettle rollout abort %s\n",
      options.name.c_str(), options.name.c_str());
  return follow_rollout(common, client, options.name);
}

}  // namespace fettle::cli
