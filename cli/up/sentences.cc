#include "cli/up/sentences.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "cli/setup/coverage.h"
#include "cli/setup/membership/model_match.h"
#include "cli/setup/words.h"
#include "cli/up/engine_command.h"
#include "cli/up/user_unit.h"
#include "core/model/metrics_flag.h"

namespace fettle::cli::up {
namespace {

using setup::shell_word;

constexpr const char* kNoAlerts = "`fettle up` sends no alert without `--receiver URL`.";

std::string text_at(const nlohmann::ordered_json& object, const char* key) {
  const auto found = object.find(key);
  return found != object.end() && found->is_string() ? found->get<std::string>() : "";
}

/// Without its reason. Empty: not worth a line.
std::string what_happened(const nlohmann::ordered_json& event) {
  const std::string kind = text_at(event, "kind");
  const std::string node = text_at(event, "node");
  const std::string value = text_at(event, "value");
  if (kind == "verdict.changed") return value == "unknown" ? "" : node + " is " + value;
  if (kind == "node.admin_changed" && value == "in_service") return node + " is back in traffic";
  if (kind == "node.admin_changed" && value == "draining") return node + " is being drained";
  if (kind == "node.admin_changed") return node + " is out of traffic";
  if (kind == "node.diverted") return node + " is diverted, so it gets no new requests for now";
  if (kind == "node.diversion_ended") return node + " is no longer diverted";
  if (kind == "node.requests_ended") return node + " hangs";
  if (kind == "run.started" && !value.starts_with("builtin-"))
    return "The playbook " + value + " runs for " + node;
  if (kind == "run.finished" && value == "failed") return "A run for " + node + " has failed";
  if (kind == "alert.sent") return "An alert was sent to " + value;
  if (kind == "alert.failed") return "An alert did not reach " + value;
  const auto incident = event.find("incident");
  if (incident == event.end() || !incident->is_number()) return "";
  const std::string start =
      "Incident " + incident->dump() + " of " + (node.empty() ? text_at(event, "service") : node);
  if (kind == "incident.resolved") return start + " is resolved";
  return kind == "incident.opened" && node.empty() ? start : "";  // a node's has its verdict
}

const char* clause_of(gateway::Saved how) {
  switch (how) {
    case gateway::Saved::Moved:
      return "began anew";
    case gateway::Saved::Continued:
      return "continued in mid-response";
    case gateway::Saved::Waited:
      return "waited for a node";
  }
  return "";
}

const char* clause_of(gateway::Lost why) {
  using gateway::Lost;
  switch (why) {
    case Lost::ServerError:
      return "the node is running, and returned an error";
    case Lost::NotRepeatable:
      return "such a request cannot be repeated";
    case Lost::NotContinuable:
      return "such a response cannot be continued";
    case Lost::Unproven:
      return "the engine has not shown that it continues responses; see `fettle doctor`";
    case Lost::TwoDeaths:
      return "it ran at a second crash too";
    case Lost::Fatal:
      return "it caused two crashes, so it is refused from now on";
    case Lost::Refused:
      return "it had caused two crashes before";
    case Lost::Attempts:
      return "three attempts failed";
    case Lost::NoServer:
      return "nothing could serve in time";
    case Lost::ClientLeft:
      return "the client left during the rescue";
    case Lost::Unserved:
      return "the client got nothing, and gave up";
    case Lost::Ended:
      return "an operator ended it";
    case Lost::Shutdown:
      return "the gateway stopped, or the request took too long";
  }
  return "";
}

/// Nobody can connect to a wildcard from another host, and browsers refuse it.
std::string where_to_connect(const char* scheme, core::Address at, const char* path) {
  if (!spec::is_wildcard(at.host)) return scheme + to_string(at) + path;
  at.host = at.host.contains(':') ? "::1" : "127.0.0.1";
  return scheme + to_string(at) + path + ", or at any other address of this host";
}

std::string address_for_clients(const Settings& settings, const Server& first) {
  const bool tls =
      !settings.has_gateway && std::ranges::any_of(settings.urls, &spec::ServerUrl::https);
  const char* path = first.identity.has_own_api ? "/" : "/v1";
  if (settings.container && spec::is_wildcard(settings.listen.host)) {
    const core::Address service{settings.container->service, settings.listen.port};
    return "http://" + to_string(service) + path +
           " in Compose's network, or to its published port";
  }
  return where_to_connect(tls ? "https://" : "http://", settings.listen, path);
}

}  // namespace

std::string setup_command(const Settings& settings) {
  const bool from_variable = !settings.api_key.empty() && settings.api_key_file.empty();
  std::string command = from_variable ? "sudo --preserve-env=FETTLE_API_KEY" : "sudo";
  command += " fettle setup --listen " + shell_word(to_string(settings.listen));
  const auto add = [&](const std::string& option, const std::string& value) {
    if (!value.empty()) command += option + " " + shell_word(value);
  };
  add(" --api-key-file", settings.api_key_file);
  add(" --tls-ca", settings.tls_ca);
  for (const std::string& path : settings.more_paths) add(" --path", path);
  for (const spec::ServerUrl& server : settings.urls) add("", server.url());
  return command;
}

std::vector<std::string> about_limits(const Settings& settings, const core::Spec& spec) {
  std::vector<std::string> lines;
  if (!settings.command.empty()) {
    const core::ServiceSpec& service = spec.services.front();
    const bool restarts = !service.observes && !service.nodes.front().unit.empty();
    const std::string requests = settings.has_gateway ? "wait" : "fail";
    lines.push_back(
        (restarts ? "Fettle restarts the engine if it fails. Requests " + requests + " meanwhile."
                  : "Fettle only watches the engine, and does not restart it.") +
        (settings.is_unit || settings.container ? "" : " Ctrl-C stops both."));
  }
  if (!settings.alerts()) lines.emplace_back(kNoAlerts);
  if (settings.in_place) std::ranges::copy(settings.in_place->warnings, std::back_inserter(lines));
  if (!settings.command.empty()) return lines;
  lines.insert(lines.end(),
               {"`fettle up` restarts no node unless it has started it: fettle up -- COMMAND",
                "To keep this set-up, stop it, install the package, and add `--receiver URL` to:",
                "  " + setup_command(settings), "Ctrl-C stops."});
  return lines;
}

std::vector<std::string> about_coverage(const Settings& settings, const core::Spec& spec,
                                        const Server& first) {
  std::vector<std::string> lines;
  for (const core::ServiceSpec& service : spec.services) {
    const core::Options& traffic = service.traffic.options;
    const std::vector<std::string> own =
        setup::coverage_of(service, settings.file ? "into " + settings.file->name
                                                  : "after `version: 2` into a file for --file");
    lines.insert(lines.end(), own.begin(), own.end());
    if (first.identity.has_own_api && settings.has_gateway && !traffic.contains("paths") &&
        !core::flag_option(traffic, "transparent"))
      lines.emplace_back(setup::kOnlyKnownPaths);
  }
  return lines;
}

std::vector<std::string> about_addresses(const Settings& settings, const Server& first) {
  const bool tls = settings.web_ui_has_tls();
  std::vector<std::string> lines{
      "Send requests to  " + address_for_clients(settings, first),
      "Web UI            " + where_to_connect(tls ? "https://" : "http://", settings.web_ui, "/")};
  if (settings.container && !tls) lines.pop_back();  // only the container reaches it
  if (!tls) return lines;
  lines.push_back("  for its token   " + settings.cli() + " token create browser --role operator");
  lines.push_back("  its CA is       " + printable(settings.paths.ca()));
  return lines;
}

std::string greeting(const Settings& settings, const core::Spec& spec, const Server& first) {
  std::vector<std::string> lines = about_addresses(settings, first);
  lines.push_back("In another shell  " + settings.cli() + " status; also why, requests, doctor");
  if (!settings.receiver_url.empty())
    lines.push_back("To test alerts    " + settings.cli() + " alert test oncall");
  return "\n" + joined(lines, "\n") + "\n\n" + joined(about_limits(settings, spec), "\n") + "\n";
}

std::vector<std::string> about_server(const Server& server, bool has_key) {
  const setup::Identity& is = server.identity;
  std::string model = is.several_models ? "several models" : "a model that it does not name";
  if (!is.listed_model.empty()) model = is.listed_model;
  const bool known = !is.engine.empty() && is.engine != "generic";
  std::vector<std::string> lines{server.name + " serves " + model + " (" +
                                 (known ? is.engine : "unknown engine") + ", " + server.url() +
                                 ")"};
  if (is.has_own_api) {
    lines = {server.name + " runs " + (known ? is.engine : "a server that Fettle does not know") +
             " (" + server.url() + ")"};
  }
  if (is.needs_key && has_key) {
    lines.push_back(server.name + " refuses the API key (" + is.refusal +
                    "). Correct FETTLE_API_KEY or --api-key-file and start again, or no response "
                    "is continued.");
  } else if (is.needs_key) {
    lines.push_back(server.name + " asks for an API key (" + is.refusal +
                    "). Set FETTLE_API_KEY or pass --api-key-file, or no response is continued.");
  }
  if (is.lacks_progress) {
    lines.push_back(server.name + " has no metrics. " + core::metrics_advice(is.engine));
  }
  for (std::string& line : lines) line = printable(line);
  return lines;
}

std::vector<std::string> about_peers(const Server& server, const std::vector<Service>& services) {
  const auto own = std::ranges::find(
      services, server.name, [](const Service& service) { return service.servers.back().name; });
  std::vector<std::string> lines;
  if (own->servers.size() == 1 && services.size() > 1) {
    const Server& first = services.front().servers.front();
    lines.push_back(server.name + " and " + first.name +
                    " do not list the same model, so neither takes over the other's requests.");
    if (!setup::serves_same_model(server.identity, first.identity).has_value())
      lines.back() += std::string(" ") + setup::kHowToNameReplicas;
  }
  const auto twin = std::ranges::find(own->servers, server.numeric, &Server::numeric);
  if (twin->name != server.name) {
    lines.push_back(server.name + " and " + twin->name + " are both at " +
                    to_string(server.numeric) + ". If that is one server, name it once.");
  }
  for (std::string& line : lines) line = printable(line);
  return lines;
}

std::string summary(const Settings& settings, const Server& first) {
  std::string text = "Send requests to " + address_for_clients(settings, first);
  if (settings.command.empty()) return text;
  // Ollama's list changes while it runs.
  const setup::Identity& is = first.identity;
  const bool is_fixed = !is.listed_model.empty() && is.engine != "ollama";
  if (!is.has_own_api)
    text += ". Model: " + (is_fixed ? is.listed_model : "any that the engine lists");
  return printable(text + ". Command: `" + shown_command(settings.command, settings.api_key) + "`");
}

std::string about_unwatched(const Server& engine, const std::vector<Server>& others) {
  if (engine.is_foreign) {
    return "No process of the command owns " + engine.url() +
           ", so Fettle alerts but cannot restart it. For a container or a unit, use `fettle "
           "setup`.";
  }
  if (others.empty()) return "";
  std::vector<std::string> names;
  for (const Server& one : others) {
    const std::string& model = one.identity.listed_model;
    names.push_back(one.url() + (model.empty() ? "" : " (" + model + ")"));
  }
  return printable(
      "The command also serves " + few(names) + ". Fettle watches and uses only " + engine.url() +
      ". Start each server with its own `fettle up --name NAME`, or choose one: `fettle up " +
      others.front().url() + " -- COMMAND`");
}

std::string why_not_exposed(const core::Address& engine, const Settings& settings) {
  std::string text = "The moved engine listens at " + to_string(engine) +
                     ", where other hosts would bypass the gateway and your firewall. Let it "
                     "listen on 127.0.0.1, as by {host} beside {port}.";
  if (core::is_loopback(settings.listen.host)) {
    text += " For clients on other hosts, pass --listen 0.0.0.0:" +
            std::to_string(settings.listen.port) + ".";
  }
  return text;
}

std::string about_replaced_program(const Settings& settings) {
  if (settings.container)
    return "Fettle's copy was replaced or removed, and the old version still runs. When the engine "
           "may restart, recreate its container with `docker compose up -d`.";
  return "Fettle was upgraded or removed, and the old version still runs. The new one must restart "
         "the engine, and the port is closed meanwhile. When that suits you, " +
         (settings.is_unit
              ? "run `systemctl --user restart " + unit_of_name(settings.paths.name) + "`"
              : "start `fettle up` again.");
}

std::string event_sentence(const nlohmann::ordered_json& event) {
  const std::string what = what_happened(event);
  const std::string reason = text_at(event, "kind") == "alert.sent" ? "" : text_at(event, "reason");
  const bool repeats_verdict = reason.starts_with(text_at(event, "node") + " is ");
  return printable(what.empty() || reason.empty() || repeats_verdict ? what : what + ": " + reason);
}

bool says_healthy(const nlohmann::ordered_json& event) {
  return text_at(event, "kind") == "verdict.changed" && text_at(event, "value") == "healthy";
}

void RescueTally::add(const gateway::RescueReport& report) {
  Sum& sum = sums_[{report.result, report.server}];
  ++sum.requests;
  sum.pause = std::max(sum.pause, report.pause);
}

std::vector<std::string> RescueTally::take() {
  std::vector<std::string> lines;
  for (const auto& [key, sum] : std::exchange(sums_, {})) {
    const auto& [result, server] = key;
    const bool saved = std::holds_alternative<gateway::Saved>(result);
    std::string line = saved ? "Saved " : "Lost ";
    line += std::to_string(sum.requests) + (sum.requests == 1 ? " request" : " requests");
    if (!server.empty()) line += " that failed at " + server;
    line += ": ";
    line += std::visit([](auto one) { return clause_of(one); }, result);
    const auto pause = std::chrono::ceil<std::chrono::milliseconds>(sum.pause).count();
    if (saved && pause > 0) {
      line += sum.requests == 1 ? ", after a pause of " : ", after pauses of up to ";
      line += std::to_string(pause) + " ms";
    }
    lines.push_back(printable(line));
  }
  return lines;
}

void RefusalTally::add(const std::string& service, const gateway::Reply& reply) {
  if (!reply.status) return;
  for (const auto& [reason, count] :
       counts_[service].growth(reply.process, reply.status->refused)) {
    sums_[reason].requests += count;
  }
}

std::vector<std::string> RefusalTally::take(core::Time now) {
  std::vector<std::string> lines;
  for (auto& [reason, sum] : sums_) {
    if (sum.requests == 0 || now < sum.due) continue;
    lines.push_back("The gateway refused " + std::to_string(sum.requests) +
                    (sum.requests == 1 ? " request: " : " requests: ") +
                    printable(gateway::refusal_named(reason).why));
    sum = {.due = now + kEvery};
  }
  return lines;
}

void adapt_checks(nlohmann::ordered_json& doctor, const std::vector<std::string>& warnings) {
  for (const std::string& text : warnings) {
    doctor["checks"].push_back({{"about", "fettle up"},
                                {"well", nullptr},
                                {"text", text},
                                {"warning", true},
                                {"pending", false}});
  }
  bool well = true;
  for (nlohmann::ordered_json& check : doctor["checks"]) {
    if (text_at(check, "cause") == "no_route") {
      check["well"] = nullptr;
      check["text"] = kNoAlerts;
    }
    if (text_at(check, "cause") == "no_deadman") {
      constexpr std::string_view kPlace = "the spec";
      std::string text = text_at(check, "text");
      if (const auto at = text.find(kPlace); at != std::string::npos)
        check["text"] = text.replace(at, kPlace.size(), "a file for `fettle up --file`");
    }
    well = well && check["well"] != false;
  }
  doctor["well"] = well;
}

}  // namespace fettle::cli::up
