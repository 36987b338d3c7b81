// The part of a removal that starts what `fettle stop` has stopped. fettled does that, so that its
// history has no stop in force either.
#include <chrono>
#include <thread>

#include "cli/client/client.h"
#include "cli/client/output.h"
#include "cli/uninstall/removal.h"

namespace fettle::cli::uninstall {
namespace {

/// systemd and a container runtime carry an order out without its sender, so the model need not
/// have loaded by the end of the wait.
Status start_stopped_node(const std::string& node) {
  constexpr int kPollsMax = 50;
  constexpr std::chrono::milliseconds kEvery(200);
  Client client{Daemon{}};
  const auto failure = [&](const std::string& why) {
    return fail(Code::Io, node + " was not started: " + why + ". Start it yourself.");
  };
  const auto answer = client.post("/v1/start", {{"name", node}, {"reason", "Fettle is removed"}});
  if (!answer) return failure(answer.error().what);
  for (int i = 0; answer->contains("run") && i < kPollsMax; ++i) {
    const auto run = client.get("/v1/runs/" + cell(answer->at("run")));
    if (!run) return failure(run.error().what);
    const ordered_json& start = run->at("steps").at(0);
    if (start["state"] == "succeeded") break;
    if (start["state"] == "failed" || (i + 1 == kPollsMax && start["state"] != "running"))
      return failure(cell(start["reason"]));
    std::this_thread::sleep_for(kEvery);
  }
  return {};
}

}  // namespace

void add_stopped_engines(Removal& removal) {
  const auto status = Client(Daemon{}).get("/v1/status?consistency=stale");
  if (!status) {
    removal.notes.emplace_back(
        "fettled does not respond. If `fettle stop` has stopped an engine, start that yourself.");
    return;
  }
  for (const ordered_json& service : status->at("services")) {
    for (const ordered_json& node : service["nodes"]) {
      if (!node.value("stop", ordered_json()).is_object() || node["host"] != status->at("member"))
        continue;
      const std::string name = cell(node["name"]);
      removal.steps.push_back({"Start " + name + ", which `fettle stop` has stopped",
                               [name] { return start_stopped_node(name); }});
    }
  }
}

}  // namespace fettle::cli::uninstall
