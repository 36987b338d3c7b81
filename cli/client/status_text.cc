// What `fettle status`, `members` and `nodes` print.
#include <algorithm>
#include <array>
#include <cstdio>
#include <regex>

#include "base/text.h"
#include "cli/client/node_tables.h"
#include "cli/client/summary_text.h"
#include "cli/client/tables.h"
#include "core/model/unit_name.h"
#include "io/loop/service.h"

namespace fettle::cli {
namespace {

/// nlohmann's empty() is false for every string.
bool is_blank(const ordered_json& text) {
  return text.is_string() && text.get_ref<const std::string&>().empty();
}

std::string ms_text(const ordered_json& value) {
  if (!value.is_number_float()) return value.is_null() ? "-" : value.dump() + " ms";
  std::array<char, 32> text{};
  std::snprintf(text.data(), text.size(), "%.2f ms", value.get<double>());
  return text.data();
}

Table members_table(const ordered_json& members) {
  Table table({"MEMBER", "ROLE", "STATE", "ZONE", "RTT", "VERSION", "ADDRESS"});
  for (const ordered_json& one : members) {
    table.row({cell(one["name"]), cell(one["role"]), coloured(cell(one["state"])),
               cell(one["zone"]), ms_text(one["rtt_ms"]), cell(one["version"]),
               cell(one["address"])});
  }
  return table;
}

bool would_be_diverted(const ordered_json& node) {
  const ordered_json one = node.value("diversion", ordered_json());
  return one.is_object() && !one.value("would_since", ordered_json()).is_null();
}

/// The reason of its verdict, or else of its diversion.
std::string reason_cell(const ordered_json& node) {
  const bool only_diverted =
      (node.value("diverted", false) || would_be_diverted(node)) && is_blank(node["reason"]);
  return cell(only_diverted ? node["diversion"]["reason"] : node["reason"]);
}

/// `yes`, or why not: `isolated`, `HAProxy does not send`.
std::string traffic_of(const ordered_json& node) {
  if (node.value("diverted", false)) return "diverted";
  if (node["gets_traffic"] == true) return would_be_diverted(node) ? "yes (would divert)" : "yes";
  if (node["admin"] == "in_service") return "not sent";
  return coloured(cell(node["admin"])) + (node["by_person"] == true ? " by an operator" : "");
}

/// Below a table of nodes: what happens next to each that needs something, except to `said`.
void print_next_acts(const ordered_json& nodes, const std::string& said = "") {
  constexpr std::size_t kShownMax = 10;
  std::size_t count = 0;
  for (const ordered_json& node : nodes) {
    const std::string next = next_act_text(node);
    if (next.empty() || node["name"] == said || ++count > kShownMax) continue;
    const std::string unit = runs_as(node);
    std::string text = "next for " + cell(node["name"]);
    if (!unit.empty()) text += " (" + unit + ")";
    line(text.append(": ").append(next));
  }
  if (count > kShownMax)
    line("and " + std::to_string(count - kShownMax) + " more: fettle why NODE");
}

void print_nodes_of(const ordered_json& service, bool verbose) {
  static const std::regex kVotes(R"( \((\d+ of \d+ observers|(reported by|seen from) [^)]*)\))");
  line("");
  Table table({"NODE", "ADDRESS", "ROLE", "VERDICT", "TRAFFIC", "SINCE", "REASON"});
  for (const ordered_json& node : service["nodes"]) {
    table.row({cell(node["name"]), cell(node["address"]), cell(node["role"]),
               coloured(cell(node["verdict"])), traffic_of(node), time_cell(node["since"]),
               verbose ? reason_cell(node) : std::regex_replace(reason_cell(node), kVotes, "")});
  }
  table.print();
  print_next_acts(service["nodes"], verbose ? "" : cell(service["summary"]["node"]));
}

/// `otherwise`: as in print_summary().
void print_service(const ordered_json& service, bool verbose, const std::string& otherwise) {
  const ordered_json& nodes = service["nodes"];
  const ordered_json& summary = service["summary"];
  print_summary(summary, nodes.size() > 1 ? "service " : "", otherwise);
  if (nodes.size() == 1 && nodes[0]["unit"] != core::kUpUnit) {
    const std::string unit = runs_as_parts(nodes[0]);
    labelled_line("runs as", unit.empty() ? "a server at " + cell(nodes[0]["address"]) : unit);
  }
  if (verbose || nodes.size() > 1) print_nodes_of(service, verbose);
}

std::string maintained_host_text(const ordered_json& one) {
  const std::string host = one["host"] == core::kUpUnit ? io::host_name() : cell(one["host"]);
  const std::string until = " until " + time_cell(one["until"]);
  const std::string waits = list_of(one["waits_for"]);
  if (one["ended"] == true)
    return "MAINTENANCE: host " + host + " is returning, without alerts" + until + ": " + waits;
  return "MAINTENANCE: host " + host + until + ", by " + cell(one["by"]) +
         (is_blank(one["reason"]) ? "" : " (" + cell(one["reason"]) + ")") + ": " +
         (one["work_can_begin"] == true ? "drained" : waits) +
         ". To end it: fettle restore --host " + host;
}

/// What operators have ordered.
void print_orders(const ordered_json& status) {
  for (const ordered_json& freeze : status["freezes"]) {
    const std::string what =
        is_blank(freeze["service"]) ? "everything" : "service " + cell(freeze["service"]);
    line("NO REPAIRS (fettle freeze): " + what + " until " + time_cell(freeze["until"]) + " by " +
         cell(freeze["by"]) + ": " + cell(freeze["reason"]));
  }
  for (const ordered_json& silence : status["silences"]) {
    line("SILENCED: nobody is alerted for " + cell(silence["name"]) + " until " +
         time_cell(silence["until"]) + ", by " + cell(silence["by"]) + ": " +
         cell(silence["reason"]));
  }
  for (const ordered_json& window : status["maintenance"]) {
    if (window["until"].is_null()) continue;
    line("MAINTENANCE: " + cell(window["name"]) + " (" + list_of(window["nodes"]) + ") until " +
         time_cell(window["until"]));
  }
  for (const ordered_json& one : status.value("maintained_hosts", ordered_json::array()))
    line(maintained_host_text(one));
}

/// What is under way, and what waits for an operator.
void print_work(const ordered_json& status) {
  for (const ordered_json& one : status.value("observing", ordered_json::array())) {
    line("observing: playbook " + cell(one["playbook"]) + " would have acted " +
         cell(one["times"]) + (one["times"] == 1 ? " time" : " times") + " since " +
         time_cell(one["since"]) + "; in " + cell(one["in_vain"]) +
         " of them the node was healthy within 5 minutes without this playbook");
  }
  for (const ordered_json& one : status["undelivered"]) {
    line("ALERTS DO NOT GET OUT to " + cell(one["receiver"]) + " since " + time_cell(one["since"]) +
         ": " + cell(one["reason"]));
  }
  for (const ordered_json& run : status.value("awaiting", ordered_json::array())) {
    line("WAITS FOR YOU: run " + cell(run["id"]) + " of " + cell(run["playbook"]) + " on " +
         cell(run["node"]) + ": " + cell(run["reason"]) + ". " + answers_to(run));
  }
  for (const ordered_json& one : status.value("rollouts", ordered_json::array())) {
    const std::string name = cell(one["name"]);
    const bool asks = one["waits_for_person"];
    std::string text = (asks ? "WAITS FOR YOU: rollout " : "rollout ") + name + " of " +
                       cell(one["service"]) + ": " + cell(one["now"]);
    if (asks) {
      text.append(". To go on: fettle rollout resume ").append(name);
      text.append(". To take it back: fettle rollout abort ").append(name);
    }
    line(text);
  }
  for (const ordered_json& one : status.value("drills", ordered_json::array())) {
    line("DRILL " + cell(one["drill"]) + ": " + cell(one["node"]) + " is broken on purpose (" +
         cell(one["fault"]) + "). To end that: fettle drill stop " + cell(one["drill"]));
  }
  for (const ordered_json& one : status.value("doubts", ordered_json::array())) {
    line("playbook " + cell(one["playbook"]) +
         (one["asks"] == true ? " asks before it acts" : " will ask before it acts") + ": drill " +
         cell(one["drill"]) + " failed: " + cell(one["reason"]));
  }
}

/// Those that no summary has as its cause.
std::vector<std::string> further_problems(const ordered_json& status) {
  std::vector<std::string> problems;
  for (const ordered_json& problem : status["problems"]) {
    const auto has_it = [&](const ordered_json& service) {
      return service.value("/summary/cause"_json_pointer, "").contains(cell(problem));
    };
    if (std::ranges::none_of(status["services"], has_it)) problems.push_back(cell(problem));
  }
  return problems;
}

void print_cluster(const ordered_json& status) {
  const ordered_json& cluster = status["cluster"];
  const bool alone = cluster["members"].size() == 1;
  const bool leads = !alone && !status.contains("own_view");
  const ordered_json& open = status["open_faults"];
  line("");
  line(bold(cell(cluster["name"])) + ": " +
       (leads ? "leader " + cell(cluster["leader"]) + ", term " + cell(cluster["term"]) + ", "
              : "") +
       "spec revision " + cell(status["revision"]) + ", " + cell(open) + " open incident" +
       (open == 1 ? "" : "s"));
  if (!alone) members_table(cluster["members"]).print();
}

/// Empty for one host.
std::string hosts_text(const ordered_json& members) {
  if (members.size() < 2) return "";
  std::vector<std::string> away;
  for (const ordered_json& one : members) {
    if (one["state"] == "lost" || one["state"] == "unreachable" || one.contains("lost_since"))
      away.push_back(cell(one["name"]));
  }
  const std::string all = std::to_string(members.size());
  if (away.empty()) return "All " + all + " are connected.";
  return std::to_string(members.size() - away.size()) + " of " + all + " are connected, but not " +
         few(away) + ".";
}

}  // namespace

void print_status(const ordered_json& status, bool verbose) {
  const bool own_view = status.contains("own_view");
  if (own_view) line("NO LEADER, this host's own view\n");
  const std::vector<std::string> problems = further_problems(status);
  const bool has_task = !problems.empty() || !status["undelivered"].empty() ||
                        !status.value("awaiting", ordered_json::array()).empty();
  const ordered_json& services = status["services"];
  for (const ordered_json& service : services) {
    print_service(service, verbose || own_view, has_task ? "See below." : "Nothing.");
    if (&service != &services.back() || services.size() > 1 || service["nodes"].size() > 1)
      line("");
  }
  if (services.empty())
    line(
        "No service yet. If Fettle or its engine has just started, try again soon. If you write "
        "the spec yourself: fettle apply -f DIR");
  labelled_line("hosts", hosts_text(status["cluster"]["members"]));
  for (const ordered_json& note : status["notes"]) labelled_line("note", note);
  for (const std::string& problem : problems) line("PROBLEM: " + problem);
  print_orders(status);
  print_work(status);
  if (verbose) print_cluster(status);
}

void print_members(const ordered_json& answer) {
  members_table(answer["members"]).print();
  line("");
  if (answer["quorum_rtt_ms"].is_number()) {
    line("a commit waits " + ms_text(answer["quorum_rtt_ms"]) + " for a majority, as " +
         cell(answer["leader"]) + " measures it, and for the disk");
  }
  const ordered_json& timing = answer["timing"];
  line("this member waits " + cell(timing["election_timeout_ms"]) +
       " ms for a leader that is silent (" + (timing["from"] == "file" ? "set" : "measured") + ")");
}

void print_nodes(const ordered_json& answer) {
  Table table({"NODE", "SERVICE", "ADDRESS", "VERDICT", "TRAFFIC", "SINCE", "REASON"});
  for (const ordered_json& node : answer["nodes"]) {
    table.row({cell(node["name"]), cell(node["service"]), cell(node["address"]),
               coloured(cell(node["verdict"])), traffic_of(node), time_cell(node["since"]),
               reason_cell(node)});
  }
  table.print();
  print_next_acts(answer["nodes"]);
}

}  // namespace fettle::cli
