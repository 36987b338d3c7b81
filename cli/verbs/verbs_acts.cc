// The verbs that act on nodes, runs and messages.
#include "cli/client/tables.h"
#include "cli/verbs/verbs.h"

namespace fettle::cli {

void add_acts(CLI::App& app, Chosen& chosen) {
  const auto on_node = [&](const char* name, const char* help, auto act) {
    auto* command = app.add_subcommand(name, help);
    command->add_option("node", chosen.node.node, "the node")->required();
    command->add_option("--reason", chosen.node.reason, "for the journal");
    command->add_flag("--no-wait", chosen.node.no_wait, "do not follow the run to its end");
    command->callback([&chosen, act] {
      chosen.act = [&chosen, act] { return act(chosen.common, chosen.node); };
    });
    return command;
  };
  auto* isolate = on_node("isolate", "take a node out of the traffic", cli::isolate);
  isolate->add_flag("--force", chosen.node.force, "also beyond the service's limits");
  isolate
      ->add_option("--for", chosen.node.length,
                   "so long: 30m, 2h; default: until a person restores it")
      ->type_name("DURATION");
  on_node("drain", "take a node out of the traffic and wait for its last answer", cli::drain)
      ->add_option("--timeout", chosen.node.patience, "wait at most so long; default 5m")
      ->type_name("DURATION");
  on_node("restore", "give a node its traffic back", cli::restore)
      ->add_flag("--force", chosen.node.force, "also one whose new version was worse");
  on_node("maintain", "planned work: take a node out, wait for its last answer, page nobody",
          cli::maintain)
      ->add_option("--for", chosen.node.length, "at most so long: 30m, 2h")
      ->type_name("DURATION");

  const auto on_run = [&](const char* name, const char* help, auto act) {
    auto* command = app.add_subcommand(name, help);
    command->add_option("run", chosen.run.run, "the run's number")->required();
    command->add_option("--reason", chosen.run.reason, "for the journal");
    command->add_flag("--no-wait", chosen.run.no_wait, "do not follow the run to its end");
    command->callback(
        [&chosen, act] { chosen.act = [&chosen, act] { return act(chosen.common, chosen.run); }; });
  };
  on_run("cancel", "stop an open run; Fettle does not start it again by itself", cli::cancel);
  on_run("retry", "have a failed or cancelled run go on from the step it ended at", cli::retry);
  on_run("approve", "let a run begin that asks first", cli::approve);
  on_run("resume", "let a paused run go on after the step that failed", cli::resume);

  auto* freeze = app.add_subcommand("freeze", "Fettle watches but does not act, for a while");
  freeze->add_option("--for", chosen.freeze.length, "how long, at most 30d")
      ->type_name("DURATION")
      ->capture_default_str();
  freeze->add_option("--reason", chosen.freeze.reason, "shown everywhere");
  freeze->add_option("--service", chosen.freeze.service, "only this one");
  freeze->callback([&] { chosen.act = [&] { return cli::freeze(chosen.common, chosen.freeze); }; });
  auto* unfreeze = app.add_subcommand("unfreeze", "act again");
  unfreeze->add_option("--service", chosen.freeze.service, "only this one");
  unfreeze->callback(
      [&] { chosen.act = [&] { return cli::unfreeze(chosen.common, chosen.freeze); }; });
}

void add_repairs(CLI::App& app, Chosen& chosen) {
  auto* restart = app.add_subcommand(
      "restart", "restart nodes one after another, without a lost answer or a page");
  restart->add_option("names", chosen.restart.names, "nodes, or services for all of their nodes")
      ->required();
  restart->add_option("--reason", chosen.restart.reason, "for the journal");
  restart->add_flag("--force", chosen.restart.force,
                    "also the last node in service, or where nobody steers the traffic: answers "
                    "are cut");
  restart->add_flag("--no-wait", chosen.restart.no_wait, "do not follow it to its end");
  restart->callback(
      [&] { chosen.act = [&] { return cli::restart(chosen.common, chosen.restart); }; });
  auto* run = app.add_subcommand("run", "start a playbook for a node");
  run->add_option("playbook", chosen.playbook.playbook, "its name in the spec")->required();
  run->add_option("--node", chosen.playbook.node, "the node")->required();
  run->add_option("--reason", chosen.playbook.reason, "for the journal");
  run->add_flag("--no-wait", chosen.playbook.no_wait, "do not follow it to its end");
  run->add_flag("--dry-run", chosen.playbook.dry_run, "only show what it would do now");
  run->callback(
      [&] { chosen.act = [&] { return cli::run_playbook(chosen.common, chosen.playbook); }; });
}

void add_rollouts(CLI::App& app, Chosen& chosen) {
  auto* rollout = app.add_subcommand("rollout", "new versions of services");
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
  auto* start = verb("start", "bring the new version to some nodes after the others");
  start->add_flag("--force", chosen.rollout.force,
                  "also without a way back: a worse version is only taken out of traffic");
  start->add_flag("--no-wait", chosen.rollout.no_wait, "do not follow it to its end");
  verb("pause", "begin no other node");
  verb("resume", "go on: with what was seen so far, or with what waits for you");
  verb("abort", "give its nodes the old version back; also after that has failed");
  auto* status = rollout->add_subcommand("status", "how each stands");
  status->add_option("name", chosen.rollout.name, "only this one");
  status->add_flag("--follow", chosen.rollout.follow, "until it is over, or waits for a person");
  status->callback(
      [&] { chosen.act = [&] { return cli::show_rollouts(chosen.common, chosen.rollout); }; });
}

void add_drills(CLI::App& app, Chosen& chosen) {
  auto* drill =
      app.add_subcommand("drill", "break a node on purpose, and see whether Fettle heals it");
  drill->require_subcommand(1);
  const auto verb = [&](const char* name, const char* help) {
    auto* command = drill->add_subcommand(name, help);
    command->add_option("name", chosen.drill.name, "its name in the spec")->required();
    command->add_option("--reason", chosen.drill.reason, "for the journal");
    command->callback([&chosen, name] {
      chosen.drill.verb = name;
      chosen.act = [&chosen] { return cli::steer_drill(chosen.common, chosen.drill); };
    });
    return command;
  };
  auto* start = verb("start", "break a node of its service now");
  start->add_option("--node", chosen.drill.node, "this one");
  start->add_flag("--no-wait", chosen.drill.no_wait, "do not follow it to its end");
  verb("stop", "end the fault at once");
  auto* list = drill->add_subcommand("list", "those of the spec, and how the newest of each ended");
  list->callback([&] {
    chosen.act = [&] { return cli::show(chosen.common, "/v1/drills", cli::print_drills); };
  });
  auto* report =
      drill->add_subcommand("report", "what became of one lately, and what was expected");
  report->add_option("name", chosen.drill.name, "its name in the spec")->required();
  report->add_flag("--follow", chosen.drill.follow, "until the one that goes on is over");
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
  verb("ack", "say that you are at an incident: its page is not repeated", cli::acknowledge);
  verb("resolve", "close an incident that cannot close itself", cli::resolve);
}

void add_silences(CLI::App& app, Chosen& chosen) {
  auto* silence = app.add_subcommand("silence", "nodes and services that page nobody, for a while");
  silence->require_subcommand(1);
  auto* add = silence->add_subcommand("add", "page nobody for it; Fettle goes on to act");
  add->add_option("name", chosen.silence.name, "a node or a service; node/NAME if it is both")
      ->required();
  add->add_option("--for", chosen.silence.length, "how long, at most 30d")
      ->type_name("DURATION")
      ->required();
  add->add_option("--reason", chosen.silence.reason, "shown everywhere");
  add->callback(
      [&] { chosen.act = [&] { return cli::silence_add(chosen.common, chosen.silence); }; });
  auto* remove = silence->add_subcommand("remove", "page for it again");
  remove->add_option("name", chosen.silence.name, "the node or service")->required();
  remove->callback(
      [&] { chosen.act = [&] { return cli::silence_remove(chosen.common, chosen.silence); }; });
  silence->add_subcommand("list", "what is silenced, until when")->callback([&] {
    chosen.act = [&] { return cli::show(chosen.common, "/v1/silences", cli::print_silences); };
  });
  auto* maintenance = app.add_subcommand("maintenance", "the maintenance windows of the spec");
  maintenance->require_subcommand(1);
  maintenance->add_subcommand("list", "when they are, and which are open")->callback([&] {
    chosen.act = [&] {
      return cli::show(chosen.common, "/v1/maintenance", cli::print_maintenance);
    };
  });
}

void add_alerts(CLI::App& app, Chosen& chosen) {
  auto* alert = app.add_subcommand("alert", "the messages that people get");
  alert->require_subcommand(1);
  auto* test = alert->add_subcommand("test", "send a receiver a message that says it is a test");
  test->add_option("receiver", chosen.id, "its name in the spec")->required();
  test->callback(
      [&] { chosen.act = [&] { return cli::test_receiver(chosen.common, chosen.id); }; });
}

}  // namespace fettle::cli
