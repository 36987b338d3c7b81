// fettle drill: breaks a node on purpose and follows what becomes of that, or ends it at once.
// Ctrl-C ends only this command: the group goes on with the drill.
#include <cstdio>
#include <thread>

#include "cli/client/tables.h"
#include "cli/commands/commands.h"

namespace fettle::cli {
namespace {

/// What is known of it by now, as a line.
std::string stand_of(const ordered_json& report) {
  const auto after = [&](const char* what, const char* key) {
    return report[key].is_null() ? ""
                                 : std::string(", ") + what + " after " + cell(report[key]) + " ms";
  };
  return cell(report["state"]) + after("detected", "detected_ms") +
         after("out of traffic", "out_ms") + after(recovery_word(report), "healed_ms");
}

/// Tells each change on stderr, until it is over. Exit code 1: it did not pass.
int follow(const Common& common, Client& client, const std::string& name) {
  constexpr auto kEvery = std::chrono::milliseconds(500);
  std::string told;
  for (;;) {
    const auto drill = client.find("drill", name);
    if (!drill) return say(drill.error());
    if ((*drill)["reports"].empty()) return say({Code::NotFound, name + " is not known any more"});
    const ordered_json& report = (*drill)["reports"].back();
    const std::string now = stand_of(report);
    if (now != told) std::fprintf(stderr, "%s\n", now.c_str());
    told = now;
    if (!report["finished_at"].is_null()) {
      if (common.format == Format::Table) {
        print_report(report);
      } else {
        print_document(common.format, report);
      }
      return report["state"] == "passed" ? 0 : 1;
    }
    std::this_thread::sleep_for(kEvery);
  }
}

}  // namespace

int show_drill(const Common& common, const DrillOptions& options) {
  Client client(common);
  const std::string& name = options.name;
  if (options.follow) return follow(common, client, name);
  const auto drill = client.find("drill", name);
  if (!drill) return say(drill.error());
  const ordered_json& reports = (*drill)["reports"];
  if (common.format != Format::Table) {
    print_document(common.format, {{"reports", reports}});
    return 0;
  }
  if (reports.empty() && (*drill)["refused"] == "") {
    std::printf("%s has not begun yet. To begin it: fettle drill start %s\n", name.c_str(),
                name.c_str());
  }
  for (const ordered_json& report : reports) print_report(report);
  const ordered_json& refused = (*drill)["refused"];
  if (refused != "") std::printf("It is due, and waits: %s\n", cell(refused).c_str());
  return 0;
}

int steer_drill(const Common& common, const DrillOptions& options) {
  Client client(common);
  ordered_json body = ordered_json::object();
  if (!options.reason.empty()) body["reason"] = options.reason;
  if (!options.node.empty()) body["node"] = options.node;
  const auto answer =
      client.post("/v1/drills/" + url_part(options.name) + "/" + options.verb, body);
  if (!answer || options.no_wait || options.verb != "start") return tell(common, answer);
  std::fprintf(stderr, "%s\n", answer->value("message", "").c_str());
  return follow(common, client, options.name);
}

}  // namespace fettle::cli
