// The verbs that show the state, and those about the spec.
#include "cli/client/tables.h"
#include "cli/commands/container_checks.h"
#include "cli/commands/requests.h"
#include "cli/setup/running_haproxy.h"
#include "cli/setup/unit/find_units.h"
#include "cli/verbs/verbs.h"

namespace fettle::cli {

/// Only the member on the node's host has the readings.
static void print_conditions(const Common& common, const std::string& node) {
  const auto read =
      Client(static_cast<const Daemon&>(common)).get("/v1/nodes/" + url_part(node) + "/conditions");
  if (!read || !read->contains("conditions")) return;
  for (const auto& [playbook, text] : read->at("conditions").items())
    line("now:      " + printable(playbook) + ": " + cell(text));
}

static void add_requests(CLI::App& app, Chosen& chosen) {
  const auto options = std::make_shared<RequestsOptions>();
  auto* requests = app.add_subcommand("requests", "list recent requests at this host's gateway");
  requests->add_option("id", options->id, "only this X-Request-Id, with its attempts")
      ->type_name("ID");
  requests
      ->add_flag("--end", options->end, "end the request with that ID; its client gets an error")
      ->needs("id");
  requests->add_option("--service", options->service, "only of this service")->type_name("NAME");
  requests->add_option("--node", options->node, "only those with an attempt there")
      ->type_name("NODE");
  requests
      ->add_option("--result", options->results,
                   "only these, such as saved,lost; refused: by the gateway, rejected: by a node, "
                   "left: by its client")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->transform(one_of({"running", "waiting", "rescuing", "ok", "saved", "lost", "refused",
                          "rejected", "left"}));
  requests->add_option("--limit", options->limit, "at most so many, up to 200")
      ->type_name("N")
      ->capture_default_str();
  requests->callback([&chosen, options] {
    chosen.takes(options->service, Takes::ServiceFilter);
    chosen.takes(options->node, Takes::NodeFilter);
    chosen.act = [&chosen, options] { return show_requests(chosen.common, *options); };
  });
}

/// Each option that is given becomes a part of `query`, which the server checks.
static void add_incident_filters(CLI::App& command, const std::shared_ptr<std::string>& query) {
  const auto add = [&](const std::string& key, const char* type, const char* help) {
    const auto take = [query, key](const std::string& value) {
      *query += (query->empty() ? "?" : "&") + key + "=" + fettle::url_part(value);
    };
    command.add_option_function<std::string>("--" + key, take, help)
        ->type_name(type)
        ->excludes(command.get_option("id"));
  };
  add("since", "DURATION", "only the faults of this time, such as 7d");
  add("limit", "N", "at most so many incidents; a table has 100 by default");
  add("before", "ID", "only those with a lower ID");
}

void add_views(CLI::App& app, Chosen& chosen) {
  auto* status = app.add_subcommand("status", "show whether users are served");
  add_verbose(*status, chosen, "also show each node, the members and the spec's revision");
  status->add_flag("--check", chosen.check, "print one line; use Nagios exit codes");
  status->callback([&] {
    chosen.act = [&] {
      if (chosen.check) return cli::check_status(chosen.common);
      const int code = cli::show(chosen.common, "/v1/status", [&](const ordered_json& view) {
        cli::print_status(view, chosen.common.verbose);
      });
      std::fflush(stdout);
      for (const std::string& change :
           chosen.common.server.empty() ? setup::changes_of_moved_units() : setup::Words{})
        std::fprintf(stderr, "WARNING: %s\n", printable(change).c_str());
      return code;
    };
  });
  app.add_subcommand("members", "list the cluster's members")->callback([&] {
    chosen.act = [&] { return cli::show(chosen.common, "/v1/members", cli::print_members); };
  });
  using Print = void (*)(const nlohmann::ordered_json&);
  const auto query = std::make_shared<std::string>();  // of the list
  const auto list = [&](const char* verb, const char* help, Print all, Print one) {
    auto* command = app.add_subcommand(verb, help);
    command->add_option("id", chosen.id, "only this one, in full")
        ->type_name(std::string_view(verb) == "nodes" ? "NODE" : "ID");
    command->callback([&chosen, command, verb, all, one, query] {
      const bool is_paged = std::string_view(verb) == "incidents" && command->count("--limit") == 0;
      if (std::string_view(verb) == "nodes") chosen.takes(chosen.id, Takes::NodeFilter);
      chosen.act = [&chosen, verb, all, one, query, is_paged] {
        if (is_paged && chosen.common.format == Format::Table)
          *query += query->empty() ? "?limit=100" : "&limit=100";
        const std::string path = std::string("/v1/") + verb;
        if (chosen.common.format == cli::Format::Markdown) {
          return cli::post_mortem(chosen.common, chosen.id);
        }
        if (chosen.id.empty()) return cli::show(chosen.common, path + *query, all);
        return cli::show(chosen.common, path + "/" + fettle::url_part(chosen.id), one);
      };
    });
    return command;
  };
  list("nodes", "list nodes: verdict and traffic", cli::print_nodes, cli::print_node);
  add_incident_filters(
      *list("incidents", "list incidents, newest first", cli::print_incidents, cli::print_incident),
      query);
  list("runs", "list playbook runs, newest first", cli::print_runs, cli::print_run);
  add_requests(app, chosen);

  auto* why = app.add_subcommand("why", "show what Fettle does next at an engine, and why");
  add_verbose(*why, chosen, "also show the rules, guards and limits that apply");
  why->add_option("node", chosen.id, kOneEngineHelp);
  why->callback([&] {
    chosen.takes(chosen.id, Takes::Node);
    chosen.act = [&] {
      const auto print = [&](const ordered_json& view) {
        cli::print_why(view, chosen.common.verbose);
      };
      const int code =
          cli::show(chosen.common, "/v1/nodes/" + fettle::url_part(chosen.id) + "/why", print);
      if (code == 0 && chosen.common.format == Format::Table)
        print_conditions(chosen.common, chosen.id);
      return code;
    };
  });

  auto* doctor = app.add_subcommand("doctor", "check the probes, the traffic and the alerts");
  add_verbose(*doctor, chosen, "also show the checks that pass, and all limits");
  doctor
      ->add_option("--through", chosen.id,
                   "also send a request to this load balancer URL, and check the request log")
      ->transform(spec::with_lower_case_scheme)
      ->type_name("URL");
  doctor->callback([&] {
    chosen.act = [&] {
      return cli::doctor(chosen.common, chosen.id, [&](nlohmann::ordered_json& checks) {
        if (adapt_checks_to_up(chosen.common.socket, checks)) return;
        setup::add_haproxy_checks(checks);
        setup::add_unit_checks(checks);
        add_container_checks(chosen.common, checks);
      });
    };
  });

  auto* events = app.add_subcommand("events", "list events");
  events->add_flag("--follow", chosen.events.follow, "stream new events");
  events->add_option("--since", chosen.events.since, "after this event (index, or index.n)")
      ->type_name("N");
  events->callback([&] { chosen.act = [&] { return cli::events(chosen.common, chosen.events); }; });
}

void add_spec(CLI::App& app, Chosen& chosen) {
  const auto verb = [&](const char* name, const char* help, auto act) {
    auto* command = app.add_subcommand(name, help);
    command->add_option("-f,--file", chosen.spec.files, "a YAML file, or a folder of them")
        ->required();
    command->callback([&chosen, act] {
      chosen.act = [&chosen, act] { return act(chosen.common, chosen.spec); };
    });
    return command;
  };
  auto* apply = verb("apply", "commit the files as the new spec", cli::apply);
  auto* prune = apply->add_flag("--prune", chosen.spec.prune, "also delete what the files omit");
  apply
      ->add_option("--force", chosen.spec.force,
                   "also delete isolated nodes. restore: once they are back in traffic; abandon: "
                   "leave them isolated at the load balancer")
      ->transform(one_of({"restore", "abandon"}))
      ->needs(prune);
  apply->add_flag("--dry-run", chosen.spec.dry_run, "only show the difference");
  verb("diff", "show what apply would change", cli::diff);
  auto* spec = app.add_subcommand("spec", "print the applied spec, with URL secrets redacted");
  spec->add_option("--revision", chosen.spec.revision, "an earlier one");
  spec->add_flag("--history", chosen.spec.history, "list recent revisions, with time and author");
  spec->callback([&] { chosen.act = [&] { return cli::show_spec(chosen.common, chosen.spec); }; });
  auto* back = app.add_subcommand("rollback", "apply an earlier revision of the spec again");
  back->add_option("revision", chosen.spec.revision, "its number: fettle spec --history")
      ->required();
  back->add_option("--reason", chosen.spec.reason, "for the journal");
  auto* deletes =
      back->add_flag("--prune", chosen.spec.prune, "also delete what that revision omits");
  back->add_option("--force", chosen.spec.force, "as in `apply`")
      ->transform(one_of({"restore", "abandon"}))
      ->needs(deletes);
  back->add_flag("--dry-run", chosen.spec.dry_run, "only show the difference");
  back->callback([&] { chosen.act = [&] { return cli::rollback(chosen.common, chosen.spec); }; });
  app.add_subcommand("schema", "print the JSON Schema of spec files, for editors")->callback([&] {
    chosen.act = cli::print_schema;
  });
  verb("validate", "check the files; needs no daemon", cli::validate)
      ->add_flag("--syntax", chosen.spec.syntax,
                 "also accept what this version does not support yet");
  auto* test = app.add_subcommand("test", "run playbook tests; needs no daemon");
  test->add_option("files", chosen.test.files, "YAML files with `tests`, or folders")->required();
  test->add_flag("--timeline", chosen.test.timeline, "also print the timelines of passed tests");
  test->callback([&] { chosen.act = [&] { return cli::test(chosen.common, chosen.test); }; });
}

void add_report(CLI::App& app, Chosen& chosen) {
  auto* report = app.add_subcommand("report", "show a period's availability, faults and losses");
  report->add_option("service", chosen.report.service, "only this one");
  report->add_option("--since", chosen.report.since, "the period; default: 7d")
      ->type_name("DURATION");
  report->add_option("--limit", chosen.report.limit, "list so many faults and stops; default: 100")
      ->type_name("N");
  report->callback([&] {
    chosen.takes(chosen.report.service, Takes::ServiceFilter);
    chosen.act = [&] { return cli::show_report(chosen.common, chosen.report); };
  });
}

void add_slo(CLI::App& app, Chosen& chosen) {
  auto* slo = app.add_subcommand("slo", "show availability and error budgets");
  slo->add_option("service", chosen.slo.service, "only this one");
  slo->add_option("--window", chosen.slo.window, "the period, such as 7d; default: `slo.window`")
      ->type_name("DURATION");
  slo->callback([&] {
    chosen.takes(chosen.slo.service, Takes::ServiceFilter);
    chosen.act = [&] { return cli::show_slo(chosen.common, chosen.slo); };
  });
}

}  // namespace fettle::cli
