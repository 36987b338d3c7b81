// The verbs that stop and start an engine, and print its output.
#include "cli/verbs/verbs.h"

namespace fettle::cli {

void add_stop_and_start(CLI::App& app, Chosen& chosen) {
  const auto add = [&](const char* name, const char* help, auto act) {
    auto* verb = app.add_subcommand(name, help);
    verb->add_option("name", chosen.stop.name,
                     "a node, or a service for all of its nodes; default: the only engine");
    verb->add_option("--reason", chosen.stop.reason, "for the journal");
    verb->add_flag("--no-wait", chosen.stop.no_wait, "do not wait for it to end");
    verb->callback([&chosen, act] {
      chosen.takes(chosen.stop.name, Takes::NodeOrService);
      chosen.act = [&chosen, act] { return act(chosen.common, chosen.stop); };
    });
    return verb;
  };
  auto* stop = add("stop", "drain and stop an engine, without alerts", cli::stop);
  stop->add_option("--for", chosen.stop.length,
                   "then start it again: 30m, 2h; default: until `fettle start`")
      ->type_name("DURATION");
  stop->add_flag("--force", chosen.stop.force,
                 "even the last of several nodes, one that might not start again, or one whose "
                 "requests outlast the drain");
  stop->add_flag("--cut-requests", chosen.stop.cut_requests,
                 "even without a load balancer: aborts requests, but keeps all other guards");
  add("start", "start a stopped engine, and wait until it serves", cli::start);
}

void add_logs(CLI::App& app, Chosen& chosen) {
  logs::Options& options = chosen.logs;
  auto* verb = app.add_subcommand("logs", "print an engine's output, on its host");
  verb->add_option("name", options.name, kOneEngineHelp);
  verb->add_flag("-f,--follow", options.follow, "go on with new lines, also after a restart");
  verb->add_option("-n,--lines", options.lines, "the last so many lines")
      ->check(CLI::Range(std::size_t{0}, logs::Options::kLinesMax).description(""))
      ->type_name("N")
      ->capture_default_str();
  verb->add_flag("--previous", options.previous, "of the start before the newest")
      ->excludes("--follow");
  verb->callback([&] {
    options.up_name = chosen.up_name;
    options.names_daemon = app.count("--socket") > 0 || !chosen.common.server.empty();
    chosen.act = [&] { return logs::run(chosen.common, options); };
  });
}

}  // namespace fettle::cli
