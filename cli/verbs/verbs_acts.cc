// The verbs that act on nodes, runs and messages.
#include "cli/client/tables.h"
#include "cli/verbs/verbs.h"

namespace fettle::cli {

void add_acts(CLI::App& app, Chosen& chosen) {
  const auto on_node = [&](const char* name, const char* help, auto act) {
    auto* command = app.add_subcommand(name, help);
    command->add_option("node", chosen.node.node, kOneEngineHelp);
    command->add_option("--reason", chosen.node.reason, "for the journal");
    command->add_flag("--no-wait", chosen.node.no_wait, "do not wait for the run to end");
    command->callback([&chosen, act] {
      if (chosen.node.host.empty()) chosen.takes(chosen.node.node, Takes::Node);
      chosen.act = [&chosen, act] { return act(chosen.common, chosen.node); };
    });
    return command;
  };
  auto* isolate = on_node("isolate", "take a node out of traffic", cli::isolate);
  isolate->add_flag("--force", chosen.node.force, "ignore the service's limits");
  isolate
      ->add_option("--for", chosen.node.length,
                   "how long: 30m, 2h; default: until `fettle restore`")
      ->type_name("DURATION");
  auto* drain =
      on_node("drain", "isolate a node and wait for its running requests to end", cli::drain);
  drain->add_flag("--force", chosen.node.force, "ignore the service's limits");
  drain->add_option("--timeout", chosen.node.patience, "the longest wait; default 5m")
      ->type_name("DURATION");
  on_node("switch", "move a node's traffic to a warm standby, until `fettle restore`",
          cli::switch_to_standby);
  const auto add_host = [&](CLI::App* command, const char* help) {
    // An empty name, as from an unset variable, must not stand for the only node.
    const auto has_name = [](const std::string& name) { return name.empty() ? "it is empty" : ""; };
    return command->add_option("--host", chosen.node.host, help)
        ->type_name("HOST")
        ->check(has_name)
        ->excludes(command->get_option("node"));
  };
  auto* restore = on_node("restore", "return a node to traffic", cli::restore);
  restore->add_flag("--force", chosen.node.force, "even if its new version was worse")
      ->excludes(add_host(restore, "end this host's maintenance, and wait until it serves"));
  auto* maintain =
      on_node("maintain", "drain a node or a host for planned work, without alerts", cli::maintain);
  maintain->add_option("--for", chosen.node.length, "time limit: 30m, 2h; for a host 1h by default")
      ->type_name("DURATION");
  maintain
      ->add_flag("--force", chosen.node.force,
                 "even if the cluster would lose its quorum, or a service its last node")
      ->needs(add_host(maintain, "a member's whole host: its nodes, gateway and leadership"));

  const auto on_run = [&](const char* name, const char* help, auto act) {
    auto* command = app.add_subcommand(name, help);
    command->add_option("run", chosen.run.run, "the run's number")->required();
    command->add_option("--reason", chosen.run.reason, "for the journal");
    command->add_flag("--no-wait", chosen.run.no_wait, "do not wait for the run to end");
    command->callback(
        [&chosen, act] { chosen.act = [&chosen, act] { return act(chosen.common, chosen.run); }; });
  };
  on_run("cancel", "cancel a run; it is not restarted automatically", cli::cancel);
  on_run("retry", "retry a failed or cancelled run from the step where it ended", cli::retry);
  on_run("approve", "approve a run, so that it starts", cli::approve);
  on_run("resume", "continue a paused run after the failed step", cli::resume);

  auto* freeze = app.add_subcommand("freeze", "suspend actions; probes and alerts continue");
  freeze->add_option("--for", chosen.freeze.length, "how long, at most 30d")
      ->type_name("DURATION")
      ->capture_default_str();
  freeze->add_option("--reason", chosen.freeze.reason, "shown everywhere");
  freeze->add_option("--service", chosen.freeze.service, "only this one");
  freeze->callback([&] {
    chosen.takes(chosen.freeze.service, Takes::ServiceFilter);
    chosen.act = [&] { return cli::freeze(chosen.common, chosen.freeze); };
  });
  auto* unfreeze = app.add_subcommand("unfreeze", "end a freeze");
  unfreeze->add_option("--service", chosen.freeze.service, "only this one");
  unfreeze->callback([&] {
    chosen.takes(chosen.freeze.service, Takes::ServiceFilter);
    chosen.act = [&] { return cli::unfreeze(chosen.common, chosen.freeze); };
  });
}

void add_repairs(CLI::App& app, Chosen& chosen) {
  auto* restart = app.add_subcommand(
      "restart", "restart an engine, or replicas in turn, without lost requests");
  restart->add_option("names", chosen.restart.names,
                      "nodes, or services for all of their nodes; default: the only engine");
  restart->add_option("--reason", chosen.restart.reason, "for the journal");
  restart->add_flag("--force", chosen.restart.force,
                    "even the last node in service, one that might not start again, or without a "
                    "load balancer: aborts requests");
  restart->add_flag("--cut-requests", chosen.restart.cut_requests,
                    "even without a load balancer: aborts requests, but keeps all other guards");
  restart->add_flag("--no-wait", chosen.restart.no_wait, "do not wait for it to end");
  restart->callback([&] {
    if (chosen.restart.names.empty()) chosen.restart.names.emplace_back();
    for (std::string& name : chosen.restart.names) chosen.takes(name, Takes::NodeOrService);
    chosen.act = [&] { return cli::restart(chosen.common, chosen.restart); };
  });
  auto* accept = app.add_subcommand("accept", "accept other results after a change of the model");
  accept->add_option("name", chosen.accept.name,
                     "a node, or a service for all of its nodes; default: the only engine");
  accept->add_option("--reason", chosen.accept.reason, "for the journal");
  accept->callback([&] {
    chosen.takes(chosen.accept.name, Takes::NodeOrService);
    chosen.act = [&] { return cli::accept(chosen.common, chosen.accept); };
  });
  auto* run = app.add_subcommand("run", "start a playbook for a node");
  run->add_option("playbook", chosen.playbook.playbook, "its name in the spec")->required();
  run->add_option("--node", chosen.playbook.node, kOneEngineHelp);
  run->add_option("--reason", chosen.playbook.reason, "for the journal");
  run->add_flag("--no-wait", chosen.playbook.no_wait, "do not wait for it to end");
  run->add_flag("--dry-run", chosen.playbook.dry_run, "only show what it would do now");
  run->callback([&] {
    chosen.takes(chosen.playbook.node, Takes::Node);
    chosen.act = [&] { return cli::run_playbook(chosen.common, chosen.playbook); };
  });
}

void add_rollouts(CLI::App& app, Chosen& chosen) {
  auto* rollout = app.add_subcommand("rollout", "roll out new service versions");
  rollout->require_subcommand(1);
  const auto verb = [&](const char* name, const char* help) {
    auto* command = rollout->add_subcommand(name, help);
    command->add_option("name", chosen.rollout.name, "its name in the spec")->required();
    command->add_option("--reason", chosen.rollout.reason, "for the journal");
    command->callback([&chosen, name] {
      chosen.rollout.verb = name;
      chosen.act = [&chosen] { return cli::steer_rollout(chosen.common, chosen.rollout); };
    });
    return command;
  };
  auto* start = verb("start", "deploy the new version in stages");
  start->add_flag("--force", chosen.rollout.force,
                  "even without `compensate`: a worse version is only isolated");
  start->add_flag("--no-wait", chosen.rollout.no_wait, "do not wait for it to end");
  verb("pause", "pause after the current nodes");
  verb("resume", "continue a rollout that is paused or waiting");
  verb("abort", "roll back to the old version, or retry a failed rollback");
  auto* status = rollout->add_subcommand("status", "show rollout progress");
  status->add_option("name", chosen.rollout.name, "only this one");
  status->add_flag("--follow", chosen.rollout.follow, "until it ends or needs an operator");
  status->callback(
      [&] { chosen.act = [&] { return cli::show_rollouts(chosen.common, chosen.rollout); }; });
}

void add_drills(CLI::App& app, Chosen& chosen) {
  auto* drill = app.add_subcommand("drill", "inject a fault to test detection and repair");
  drill->require_subcommand(1);
  const auto verb = [&](const char* name, const char* help) {
    auto* command = drill->add_subcommand(name, help);
    command->add_option("name", chosen.drill.name, "its name in the spec")->required();
    command->add_option("--reason", chosen.drill.reason, "for the journal");
    command->callback([&chosen, name] {
      chosen.drill.verb = name;
      chosen.takes(chosen.drill.node, Takes::NodeFilter);
      chosen.act = [&chosen] { return cli::steer_drill(chosen.common, chosen.drill); };
    });
    return command;
  };
  auto* start = verb("start", "inject the drill's fault now");
  start->add_option("--node", chosen.drill.node, "the target node");
  start->add_flag("--no-wait", chosen.drill.no_wait, "do not wait for it to end");
  verb("stop", "end the fault at once");
  auto* list = drill->add_subcommand("list", "list the drills and their latest results");
  list->callback([&] {
    chosen.act = [&] { return cli::show(chosen.common, "/v1/drills", cli::print_drills); };
  });
  auto* report = drill->add_subcommand("report", "show a drill's recent and expected results");
  report->add_option("name", chosen.drill.name, "its name in the spec")->required();
  report->add_flag("--follow", chosen.drill.follow, "until the running drill ends");
  report->callback(
      [&] { chosen.act = [&] { return cli::show_drill(chosen.common, chosen.drill); }; });
}

void add_incidents(CLI::App& app, Chosen& chosen) {
  const auto verb = [&](const char* name, const char* help, auto act) {
    auto* command = app.add_subcommand(name, help);
    command->add_option("incident", chosen.incident.incident, "its number")->required();
    command->add_option("--reason", chosen.incident.reason, "for the journal");
    command->callback([&chosen, act] {
      chosen.act = [&chosen, act] { return act(chosen.common, chosen.incident); };
    });
  };
  verb("ack", "acknowledge an incident: its alert is not repeated", cli::acknowledge);
  verb("resolve", "close an incident that cannot close itself", cli::resolve);
}

void add_silences(CLI::App& app, Chosen& chosen) {
  auto* silence = app.add_subcommand("silence", "suppress alerts for nodes and services");
  silence->require_subcommand(1);
  auto* add = silence->add_subcommand("add", "suppress alerts; repairs continue");
  add->add_option("name", chosen.silence.name,
                  "a node or a service; node/NAME if it is both; default: the only engine");
  add->add_option("--for", chosen.silence.length, "how long, at most 30d")
      ->type_name("DURATION")
      ->required();
  add->add_option("--reason", chosen.silence.reason, "shown everywhere");
  add->callback([&] {
    chosen.takes(chosen.silence.name, Takes::NodeOrService);
    chosen.act = [&] { return cli::silence_add(chosen.common, chosen.silence); };
  });
  auto* remove = silence->add_subcommand("remove", "end a silence");
  remove->add_option("name", chosen.silence.name, "the node or service; default: the only engine");
  remove->callback([&] {
    chosen.takes(chosen.silence.name, Takes::NodeOrService);
    chosen.act = [&] { return cli::silence_remove(chosen.common, chosen.silence); };
  });
  silence->add_subcommand("list", "list silences and their ends")->callback([&] {
    chosen.act = [&] { return cli::show(chosen.common, "/v1/silences", cli::print_silences); };
  });
  auto* maintenance = app.add_subcommand("maintenance", "the maintenance windows of the spec");
  maintenance->require_subcommand(1);
  maintenance->add_subcommand("list", "list the windows, and which are open")->callback([&] {
    chosen.act = [&] {
      return cli::show(chosen.common, "/v1/maintenance", cli::print_maintenance);
    };
  });
}

void add_alerts(CLI::App& app, Chosen& chosen) {
  auto* alert = app.add_subcommand("alert", "test alert delivery");
  alert->require_subcommand(1);
  auto* test = alert->add_subcommand("test", "send a test message to a receiver");
  test->add_option("receiver", chosen.id, "its name in the spec")->required();
  test->callback(
      [&] { chosen.act = [&] { return cli::test_receiver(chosen.common, chosen.id); }; });
}

}  // namespace fettle::cli
