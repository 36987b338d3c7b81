// What `fettle why` prints.
#include "cli/client/node_tables.h"
#include "cli/client/output.h"
#include "cli/client/summary_text.h"
#include "cli/client/tables.h"
#include "core/model/unit_name.h"

namespace fettle::cli {
namespace {

/// `kept_out_by` has the value `a person`, which programs may match.
std::string keeper_of(const ordered_json& why) {
  return why["kept_out_by"] == "a person" ? "an operator" : cell(why["kept_out_by"]);
}

/// Whether it gets traffic, and who decided that.
std::string place_of(const ordered_json& why) {
  if (why.value("diverted", false)) return "diverted: gets no new requests";
  if (why["admin"] == "in_service") return "gets traffic";
  return coloured(cell(why["admin"])) + " by " + keeper_of(why) + ": gets no traffic";
}

/// The operator's own playbooks.
void print_playbooks(const ordered_json& why) {
  for (const ordered_json& other : why["unmet"]) line("not now:  " + cell(other));
  const ordered_json trace = why.value("playbooks", ordered_json::object());
  for (const auto& [playbook, text] : trace.items())
    line("playbook: " + printable(playbook) + ": " + cell(text));
}

void print_rules(const ordered_json& why) {
  if (why.value("stop", ordered_json()).is_object()) {
    line(bold(cell(why["node"])) + " of " + cell(why["service"]) + " is " + cell(why["reason"]));
    return print_unit_and_next_act(why);
  }
  line(bold(cell(why["node"])) + " of " + cell(why["service"]) + ": " +
       coloured(cell(why["verdict"])) +
       (why["reason"] == "" ? "" : " (" + cell(why["reason"]) + ")") + ", " + place_of(why));
  if (why.value("mode", "") == "observe") {
    line("mode:     " + cell(why["service"]) + " only observes: Fettle changes nothing by itself");
  }
  print_unit_and_next_act(why);
  print_diversion(why);
  for (const ordered_json& run : why["runs"]) {
    line("running:  run " + cell(run["id"]) + " of " + cell(run["playbook"]) + ", step " +
         cell(run["step"]) + ": " + cell(run["reason"]));
  }
  if (!why["would"].is_null()) {
    const std::string steps = list_of(why["would"]["steps"]);
    line("would do: " + cell(why["would"]["playbook"]) + " (" + cell(why["would"]["mode"]) +
         "): " + steps + ". " + cell(why["would"]["reason"]));
  }
  for (const ordered_json& block : why["blocked_by"]) {
    line("held by:  " + cell(block["rule"]) + ": " + cell(block["reason"]) +
         (block["until"].is_null() ? "" : ", until " + time_cell(block["until"])));
    const std::string meaning = block.value("meaning", "");
    if (!meaning.empty()) line("          (rule: " + cell(meaning) + ")");
  }
  for (const ordered_json& other : why["others"]) line("also:     " + cell(other));
  print_playbooks(why);
  for (const ordered_json& host : why["pending_hosts"]) {
    line("pending:  the load balancer on " + cell(host) + " is not in the wanted state");
  }
  for (const ordered_json& guard : why["stop_guards"]) {
    line("guard:    " + cell(guard["guard"]) + ": " + cell(guard["condition"]));
    line("          stops, by initiator: " + cell(guard["responses"]));
  }
  const ordered_json& limit = why["hang_limit"];
  line("hung if:  " + cell(limit["text"]) + " (limit `" + cell(limit["name"]) + "`" +
       (limit["key"] == "" ? "" : ", key `" + cell(limit["key"]) + "`") + ")");
}

}  // namespace

void print_why(const ordered_json& why, bool verbose) {
  print_summary(why["summary"]);
  if (verbose) {
    line("");
    return print_rules(why);
  }
  if (why["unit"] != core::kUpUnit) labelled_line("runs as", runs_as_parts(why));
  for (const ordered_json& other : why["others"]) labelled_line("also", other);
  print_playbooks(why);
  if (!why["incident"].is_null())
    labelled_line("more", "fettle incidents " + cell(why["incident"]));
}

}  // namespace fettle::cli
