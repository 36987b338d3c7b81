#include "cli/setup/report.h"

#include <cstdio>

#include "base/text.h"
#include "cli/setup/coverage.h"
#include "cli/setup/steps.h"
#include "core/model/spec/gateway_watch.h"

namespace fettle::cli::setup {
namespace {

void heading(const std::string& text) { std::printf("\n%s\n", bold(text).c_str()); }

void print_changes(const std::string& title, const std::vector<Change>& changes) {
  if (!changes.empty()) heading(title);
  for (const Change& change : changes) {
    std::printf("  - %s\n", printable(change.text).c_str());
    for (const std::string& line : change.lines) {
      std::printf("        %s\n", printable(line).c_str());
    }
  }
}

void print_changes(const Balancer& balancer) {
  if (balancer.changes.empty()) return;
  print_changes(balancer.kind == "haproxy" ? "No load balancer was found"
                                           : "Change this at " + balancer.title + " yourself",
                balancer.changes);
  if (balancer.kind != "nginx") return;
  if (!balancer.not_edited.empty()) std::printf("  %s\n", printable(balancer.not_edited).c_str());
  std::printf("  Line numbers are those before any change. Afterwards: %s\n",
              balancer.container.empty()
                  ? "nginx -t && nginx -s reload"
                  : "create nginx's container anew, as by\n  docker compose up -d --force-recreate "
                    "--no-deps SERVICE");
}

void print_edits(const Connection& connection) {
  for (const EditedFile& file : connection.files) {
    heading("Edit " + printable(file.path));
    for (std::string line : file.diff) {
      std::ranges::replace(line, '\t', ' ');
      std::printf("  %s\n", printable(line).c_str());
    }
  }
  std::printf("\nSetup keeps the originals in %s, and puts them back if nginx fails.\n",
              kOriginalsFolder);
  if (!connection.recreates) {
    std::printf("It reloads nginx.\n");
    return;
  }
  std::printf("It recreates only the container of %s. %s\n",
              printable(connection.nginx.container).c_str(),
              bold("That cuts the requests that run through nginx.").c_str());
}

ordered_json edits_document(const Plan& plan) {
  ordered_json edits = ordered_json::array();
  if (!plan.connection) return edits;
  for (const EditedFile& file : plan.connection->files) {
    Words diff = file.diff;
    for (std::string& line : diff) line = printable(line);
    edits.push_back({{"path", file.path}, {"diff", diff}});
  }
  return edits;
}

ordered_json changes_document(const std::vector<Change>& all) {
  ordered_json changes = ordered_json::array();
  for (const Change& change : all) {
    changes.push_back({{"text", change.text}, {"lines", change.lines}});
  }
  return changes;
}

ordered_json balancers_document(const Plan& plan) {
  ordered_json balancers = ordered_json::array();
  for (const Balancer& balancer : plan.balancers) {
    balancers.push_back({{"kind", balancer.kind},
                         {"config", balancer.config},
                         {"changes", changes_document(balancer.changes)},
                         {"not_edited", balancer.not_edited}});
  }
  return balancers;
}

bool is_shown(const File& file) { return !file.secret && !file.path.starts_with(kTlsFolder); }

/// For showing a drop-in whose copy of the command comes from a private file.
File without_command(const File& drop_in) {
  File shown{drop_in.path, with_hidden_command(drop_in.text)};
  if (drop_in.before)
    shown.before = drop_in.changes() ? with_hidden_command(*drop_in.before) + "\n" : shown.text;
  return shown;
}

/// With the drop-ins, which come first.
std::vector<File> all_files(const Plan& plan) {
  std::vector<File> files;
  for (const UnitMove& one : plan.moves) {
    if (one.drop_in.path.empty()) continue;
    files.push_back(one.drop_in);
    if (one.drop_in.secret) files.back() = without_command(one.drop_in);
  }
  files.insert(files.end(), plan.files.begin(), plan.files.end());
  return files;
}

ordered_json moves_document(const Plan& plan) {
  ordered_json moves = ordered_json::array();
  for (const UnitMove& one : plan.moves) {
    moves.push_back({{"unit", one.unit},
                     {"listen", InPlace{.listen = one.move.listen}.addresses()},
                     {"engine", to_string(one.move.engine)},
                     {"restarts", one.restarts}});
  }
  return moves;
}

const char* change_of(const File& file) {
  if (!file.before) return "create";
  if (!file.changes()) return "keep";
  return file.text.starts_with(*file.before) ? "extend" : "replace";
}

void print_file(const File& file) {
  heading(file.path);
  const Words lines = split(file.text, "\n");
  const Words old = file.before ? split(*file.before, "\n") : lines;
  for (const std::string& line : lines) {
    std::string shown = line;
    std::ranges::replace(shown, '\t', ' ');
    std::printf("%c %s\n", has(old, line) ? ' ' : '+', printable(shown).c_str());
  }
  const auto lost = std::ranges::count_if(old, [&](const auto& line) { return !has(lines, line); });
  if (lost > 0) std::printf("- %td of the present file's lines would be removed\n", lost);
}

/// The simulation always lets Fettle act.
void print_deaths(const std::vector<Death>& deaths, bool observes) {
  const char* how = observes ? "(simulated without `mode: observe`)" : "(simulated)";
  Words skipped;
  for (const Death& death : deaths) {
    if (death.steps.empty()) {
      skipped.push_back(death.node);
      continue;
    }
    heading("If " + death.node + " crashed and stayed down " + how);
    for (const Step& step : death.steps) {
      const double seconds = std::chrono::duration<double>(step.after).count();
      std::printf("  %6.1f s  %s\n", seconds, printable(step.text).c_str());
    }
  }
  if (!skipped.empty()) std::printf("\nNot simulated, to save time: %s\n", few(skipped).c_str());
}

std::vector<Words> coverages(const Plan& plan) {
  std::vector<Words> all;
  if (!plan.spec) return all;
  for (const core::ServiceSpec& service : plan.spec->services) {
    if (service.judges_work && std::ranges::count(plan.services, service.name, &Service::name) > 0)
      all.push_back(coverage_of(service, std::string("at the service in ") + kSpecPath));
  }
  return all;
}

bool has_containers(const Plan& plan) {
  return std::ranges::any_of(plan.services, [](const Service& service) {
    return std::ranges::any_of(service.nodes,
                               [](const Node& node) { return !node.asked.container.empty(); });
  });
}

/// `needs`: also what the table has no column for.
ordered_json nodes_document(const Plan& plan, bool needs) {
  const bool containers = needs || has_containers(plan);
  ordered_json nodes = ordered_json::array();
  for (const Service& service : plan.services) {
    for (const Node& node : service.nodes) {
      nodes.push_back({{"service", service.name},
                       {"name", node.name},
                       {"address", to_string(node.address)},
                       {"engine", node.asked.identity.engine},
                       {"model", node.asked.identity.model},
                       {"unit", node.asked.unit}});
      if (containers) nodes.back()["container"] = node.asked.container;
      if (!needs) continue;
      const Identity& is = node.asked.identity;
      nodes.back().update(ordered_json{{"needs_key", is.needs_key},
                                       {"tls", is.tls.has_value()},
                                       {"lacks_metrics", is.lacks_metrics}});
    }
  }
  return nodes;
}

bool is_fettles_own(const File& file) {
  return !file.before && (file.path.starts_with("/etc/fettle/") || file.path == kDropInPath);
}

/// What a fault of the service will mean to its users.
std::string protection_of(const Service& service, const core::ServiceSpec& spec) {
  if (spec.observes) return "Fettle only watches " + service.name + ", and changes nothing.";
  const auto restarted = std::ranges::count_if(service.nodes, [](const Node& node) {
    return !node.asked.restarts().empty() && !node.asked.auto_removed;
  });
  const bool has_gateway = spec.traffic.kind == core::kGatewayKind;
  if (service.nodes.size() == 1) {
    const std::string fails = "If " + service.name + " crashes or hangs, Fettle ";
    if (restarted == 0) return fails + "notices that, but cannot restart it.";
    if (!has_gateway) return fails + "restarts it. Requests fail meanwhile.";
    return fails + "restarts it. Requests " + (service.in_place ? "" : "at the gateway ") +
           "wait meanwhile.";
  }
  const std::string restart = restarted == std::ssize(service.nodes)
                                  ? "Fettle restarts it."
                                  : "Fettle can restart " + std::to_string(restarted) + " of the " +
                                        std::to_string(service.nodes.size()) + " nodes.";
  return "If a node of " + service.name + " crashes or hangs, " +
         (has_gateway                 ? "its requests move to another. "
          : spec.traffic.kind.empty() ? "it keeps its traffic. "
                                      : "it is taken out of traffic. ") +
         restart;
}

Words effects_of(const Plan& plan) {
  Words effects;
  if (!plan.spec || !plan.obstacle.empty()) return effects;
  for (const Service& service : plan.services) {
    const auto spec =
        std::ranges::find(plan.spec->services, service.name, &core::ServiceSpec::name);
    if (spec != plan.spec->services.end()) effects.push_back(protection_of(service, *spec));
  }
  if (!plan.spec->route.receiver.empty())
    effects.push_back("Alerts go to your receiver, which is named " + plan.spec->route.receiver +
                      ".");
  return effects;
}

}  // namespace

void print_found(const Found& found, const Plan& plan, Shown shown) {
  const auto line = [&](const char* label, const std::string& text) {
    if (text.empty() && shown != Shown::All && !plan.services.empty()) return;
    std::printf("%-14s%s\n", label, text.empty() ? "none found" : printable(text).c_str());
  };
  const bool gateway = !plan.gateway_addresses().empty();
  if (gateway) line("Gateway", joined(plan.gateway_addresses()));
  if ((found.balancers.empty() && !gateway) || !found.haproxy_files.empty() ||
      !found.socket.empty()) {
    line("HAProxy", few(found.haproxy_files));
    line("Admin socket", found.socket);
  }
  for (const Balancer& balancer : found.balancers) {
    const std::string in = balancer.container.empty() ? "" : ", container " + balancer.container;
    line(balancer.title.c_str(),
         balancer.config.empty() ? "runs; see the notes" : balancer.config + in);
  }
  line("GPUs", few(found.gpus));
  for (const HostAccess& one : found.access) {
    if (shown == Shown::All || !one.problem.empty()) line(one.title.c_str(), access_text(one));
  }
  if (plan.services.empty()) return line("Servers", "");
  std::printf("\n");
  Words columns{"SERVICE", "NODE", "ADDRESS", "ENGINE", "MODEL", "UNIT"};
  if (has_containers(plan)) columns.emplace_back("CONTAINER");
  Table table(columns);
  for (const ordered_json& node : nodes_document(plan, false)) {
    Words cells;
    for (const ordered_json& value : node) cells.push_back(cell(value));
    table.row(cells);
  }
  table.print();
}

void print_plan(const Plan& plan, const std::vector<Death>& deaths, Shown shown) {
  print_items("With this setup", effects_of(plan));
  Words changes;
  bool hides_files = false;
  for (const File& file : all_files(plan)) {
    const bool is_hidden = shown == Shown::Effects && is_fettles_own(file);
    hides_files = hides_files || is_hidden;
    if (is_hidden) continue;
    if (is_shown(file) && file.changes()) print_file(file);
    changes.push_back(change_of(file) + (" " + file.path));
  }
  if (hides_files) changes.emplace_back("create Fettle's own files; --dry-run shows them");
  if (shown == Shown::All) print_deaths(deaths, plan.observes);
  for (const Words& lines : coverages(plan)) std::printf("\n%s\n", joined(lines, "\n").c_str());
  print_items("Change this in HAProxy's configuration (setup never edits it)", plan.advice);
  for (const Balancer& balancer : plan.balancers) print_changes(balancer);
  print_changes("Change this at your containers (required)", plan.container_changes);
  print_changes("For restarts", plan.restart_changes);
  print_changes("Bring the traffic to Fettle's gateway, once it runs", plan.gateway_changes);
  if (!plan.gateway_offer.empty()) print_items("Optional", {plan.gateway_offer});
  print_items("Please note", plan.notes);
  print_items("Files", changes);
  if (plan.connection) print_edits(*plan.connection);
  std::printf("\n");
}

void print_next_steps(const Plan& plan, bool invites, Shown shown) {
  for (const UnitMove& one : plan.moves) {
    if (one.drop_in.path.empty()) continue;
    std::printf("%s serves at %s, through the gateway. To undo that: fettle uninstall\n",
                one.unit.c_str(), addresses_text(one.move.listen).c_str());
  }
  std::printf("fettled is running. Next:\n");
  for (const Balancer& balancer : plan.balancers) {
    if (balancer.changes.empty() || plan.connection) continue;
    std::printf("  # first follow the steps for %s above\n", balancer.title.c_str());
  }
  if (!plan.container_changes.empty()) std::printf("  # first change your containers as above\n");
  if (!plan.gateway_changes.empty()) std::printf("  # bring the traffic to the gateway as above\n");
  std::printf("  fettle status\n  fettle doctor\n");
  if (plan.spec && !plan.spec->route.receiver.empty()) {
    std::printf("  fettle alert test %s\n", plan.spec->route.receiver.c_str());
  }
  if (plan.observes) std::printf("  fettle incidents    # what Fettle would have done\n");
  for (const Service& service : plan.services) {
    if (plan.observes || !service.no_drill.empty() || shown != Shown::All) continue;
    std::printf("  fettle drill start %s    # kills one node\n", service.drill().c_str());
    std::printf("  fettle drill start %s    # freezes one\n", service.hang_drill().c_str());
  }
  if (plan.founds_group && !invites) {
    std::printf("  fettle member invite NAME --role agent    # or voter, from three hosts on\n");
  } else if (!invites && shown == Shown::All) {
    std::printf("  fettle setup --invite NAME    # prints the command for another GPU host\n");
  }
  const bool tls = plan.member.api_beyond_loopback;
  std::printf("The web UI: %s://%s/%s\n", tls ? "https" : "http",
              to_string(plan.member.listen_api).c_str(),
              tls ? " (to sign in: fettle token create NAME --role operator)" : "");
}

ordered_json document_of(const Found& found, const Plan& plan, const std::vector<Death>& deaths) {
  ordered_json files = ordered_json::array();
  for (const File& file : all_files(plan)) {
    files.push_back({{"path", file.path}, {"change", change_of(file)}, {"text", nullptr}});
    if (is_shown(file)) files.back()["text"] = file.text;
  }
  ordered_json played = ordered_json::array();
  for (const Death& death : deaths) {
    ordered_json steps = ordered_json::array();
    for (const Step& step : death.steps) {
      steps.push_back(
          {{"after_ms", step.after / std::chrono::milliseconds(1)}, {"text", step.text}});
    }
    played.push_back({{"node", death.node}, {"steps", steps}});
  }
  return {{"member", plan.member.name},
          {"haproxy",
           {{"files", found.haproxy_files}, {"socket", found.socket}, {"advice", plan.advice}}},
          {"balancers", balancers_document(plan)},
          {"container_changes", changes_document(plan.container_changes)},
          {"restart_changes", changes_document(plan.restart_changes)},
          {"gateway",
           {{"listen", plan.gateway_addresses()},
            {"changes", changes_document(plan.gateway_changes)},
            {"offer", plan.gateway_offer}}},
          {"moves", moves_document(plan)},
          {"edits", edits_document(plan)},
          {"recreates_nginx", plan.connection && plan.connection->recreates},
          {"gpus", found.gpus},
          {"host_access", problems_by_key(found.access)},
          {"nodes", nodes_document(plan, true)},
          {"files", files},
          {"deaths", played},
          {"coverage", coverages(plan)},
          {"observe", plan.observes},
          {"notes", plan.notes},
          {"obstacle", plan.obstacle}};
}

}  // namespace fettle::cli::setup
