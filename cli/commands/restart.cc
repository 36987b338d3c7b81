// fettle restart, stop and start: each follows its planned run step by step. Ctrl-C ends only the
// command, and the cluster goes on with the run.
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <string_view>
#include <thread>

#include "cli/client/node_tables.h"
#include "cli/client/tables.h"
#include "cli/commands/commands.h"

namespace fettle::cli {
namespace {

/// What the steps of Fettle's own playbook do, by the end of their ids.
std::string progress_of(const std::string& id, const std::string& node) {
  constexpr std::array<std::pair<std::string_view, std::string_view>, 7> kWords{
      {{"out", "leaves traffic"},
       {"idle", "out of traffic; its last responses are ending"},
       {"restart", "restarts"},
       {"stop", "stops"},
       {"start", "starts"},
       {"healthy", "is up; Fettle checks whether it is healthy"},
       {"return", "healthy; it gets its traffic back"}}};
  const std::string step = id.substr(std::min(node.size() + 1, id.size()));
  const auto found = std::ranges::find(kWords, step, &decltype(kWords)::value_type::first);
  return found == kWords.end() ? step : std::string(found->second);
}

/// Tells each change of the present step once, on stderr.
class Progress {
 public:
  void show(const ordered_json& run) {
    for (const ordered_json& step : run["steps"]) {
      if (step["id"] != run["step"]) continue;
      const std::string node = cell(step["node"]);
      const bool waits = step["state"] == "waiting" && step["id"] != waiting_for_health(node);
      std::string text = node + ": " + progress_of(cell(step["id"]), node);
      if (waits) text += " (" + cell(step["reason"]) + ")";
      if (step["state"] == "pending") text = node + ": waits for another run; see fettle runs";
      if (text != told_) std::fprintf(stderr, "%s\n", text.c_str());
      told_ = text;
    }
  }

 private:
  static std::string waiting_for_health(const std::string& node) { return node + "-healthy"; }
  std::string told_;
};

/// The run has paused, and a person at the terminal decides. True: it is told, so go on looking.
bool decide(Client& client, const ordered_json& run, const char* verb) {
  const std::string number = cell(run["id"]);
  const std::string why = cell(run["reason"]);
  if (isatty(STDIN_FILENO) == 0) {
    std::fprintf(stderr,
                 "%s.\nTo %s it all the same, which cuts them: fettle resume %s\n"
                 "To give its traffic back and stop here: fettle cancel %s\n",
                 why.c_str(), verb, number.c_str(), number.c_str());
    return false;
  }
  std::fprintf(stderr,
               "%s.\nIt is out of traffic, and gets that back if nobody answers within an hour.\n"
               "Cut them, and %s it all the same? [y/N] ",
               why.c_str(), verb);
  const int answer = std::getchar();
  for (int rest = answer; rest != '\n' && rest != EOF;) rest = std::getchar();
  const bool yes = answer == 'y' || answer == 'Y';
  const auto told =
      client.post("/v1/runs/" + number + (yes ? "/resume" : "/cancel"), ordered_json::object());
  if (!told) say(told.error());
  return told.has_value();
}

/// Returns the exit code once the run of the `answer` has ended or waits for an operator.
int follow_planned_run(const Common& common, Client& client, const ordered_json& answer,
                       const char* verb) {
  constexpr auto kEvery = std::chrono::milliseconds(200);
  const std::string number = cell(answer.at("run"));
  std::fprintf(stderr, "Ctrl-C ends only this command. To cancel the %s: fettle cancel %s\n", verb,
               number.c_str());
  Progress progress;
  for (;;) {
    const auto run = client.get("/v1/runs/" + number);
    if (!run) return say(run.error());
    const std::string state = run->value("state", "");
    if (state != "running" && state != "waiting") {
      if (common.format != Format::Table) print_document(common.format, *run);
      if (state == "succeeded") return 0;
      std::fprintf(stderr, "%s: %s\nMore: fettle runs %s\n", state.c_str(),
                   cell((*run)["reason"]).c_str(), number.c_str());
      return 1;
    }
    if ((*run)["awaits"] == "resume" && !decide(client, *run, verb)) return 1;
    progress.show(*run);
    std::this_thread::sleep_for(kEvery);
  }
}

/// The nodes that `name` means, as /v1/services has them.
std::vector<ordered_json> nodes_called(Client& client, const std::string& name) {
  std::vector<ordered_json> nodes;
  const ordered_json all = client.get("/v1/services").value_or(ordered_json::object());
  for (const ordered_json& service : all.value("services", ordered_json::array())) {
    for (const ordered_json& node : service["nodes"]) {
      if (service["name"] == name || node["name"] == name) nodes.push_back(node);
    }
  }
  return nodes;
}

}  // namespace

int restart(const Common& common, const RestartOptions& options) {
  Client client(common);
  ordered_json body{{"names", options.names}};
  if (!options.reason.empty()) body["reason"] = options.reason;
  if (options.force) body["force"] = true;
  if (options.cut_requests) body["cut_requests"] = true;
  const auto answer = client.post("/v1/restart", body);
  if (!answer || options.no_wait) return tell(common, answer);
  if (options.force) std::fprintf(stderr, "%s\n", answer->value("message", "").c_str());
  const int code = follow_planned_run(common, client, *answer, "restart");
  if (code == 0 && common.format == Format::Table)
    std::printf("done: each was restarted and is healthy\n");
  return code;
}

int stop(const Common& common, const StopOptions& options) {
  Client client(common);
  const auto answer = client.post("/v1/stop",
                                         {{"name", options.name},
                                          {"for", options.length},
                                          {"reason", options.reason},
                                          {"force", options.force},
                                          {"cut_requests", options.cut_requests}});
  if (!answer || options.no_wait) return tell(common, answer);
  const int code = follow_planned_run(common, client, *answer, "stop");
  if (code != 0 || common.format != Format::Table) return code;
  const auto nodes = nodes_called(client, options.name);
  line(printable(options.name) + " is stopped. " +
       (nodes.size() == 1 ? next_act_text(nodes[0]) : "To start it: fettle start " + options.name));
  return 0;
}

int start(const Common& common, const StopOptions& options) {
  Client client(common);
  const auto answer =
      client.post("/v1/start", {{"name", options.name}, {"reason", options.reason}});
  if (!answer || options.no_wait || !answer->contains("run")) return tell(common, answer);
  const int code = follow_planned_run(common, client, *answer, "start");
  if (code == 1)
    std::fprintf(stderr, "The engine's output: fettle logs %s\n", options.name.c_str());
  if (code != 0 || common.format != Format::Table) return code;
  line(printable(options.name) + " has started, and is healthy.");
  for (const ordered_json& node : nodes_called(client, options.name)) {
    if (node["by_person"] == true)
      line("An operator keeps it out of traffic. To end that: fettle restore " +
           cell(node["name"]));
  }
  return 0;
}

}  // namespace fettle::cli
