// Verbs: the definition of the command line. The parser, `--help`, the completion, the man page and
// the reference are all made from it. The files `verbs_*.cc` are compiled together with main.cc,
// because CLI11 is slow to compile. A verb only notes its act; commands/commands.h has the acts.
#pragma once

#include <CLI/CLI.hpp>
#include <functional>
#include <string>

#include "cli/commands/access.h"
#include "cli/commands/commands.h"
#include "cli/commands/names.h"
#include "cli/commands/release.h"
#include "cli/logs/logs.h"
#include "spec/forms.h"

namespace fettle::cli {

struct NameArgument {
  std::string* name = nullptr;
  Takes takes = Takes::Node;
};

/// The chosen verb and its options. They live as long as the program.
struct Chosen {
  /// For a verb's callback: `name` is an argument that names an engine, and may be empty. It picks
  /// among several `fettle up`, and is resolved in place before the act. `node.for_user` then has
  /// the name to print.
  void takes(std::string& name, Takes what);

  std::vector<NameArgument> names;
  Common common;
  std::function<int()> act;
  std::vector<std::string> after_dashes;  // of `fettle up`
  std::string up_name;
  std::string id;
  bool check = false;
  SpecOptions spec;
  TestOptions test;
  NodeOptions node;
  RunOptions run;
  RestartOptions restart;
  StopOptions stop;
  logs::Options logs;
  PlaybookOptions playbook;
  RolloutOptions rollout;
  DrillOptions drill;
  SloOptions slo;
  ReportOptions report;
  FreezeOptions freeze;
  IncidentOptions incident;
  SilenceOptions silence;
  AcceptOptions accept;
  EventOptions events;
  KvOptions kv;
  MemberOptions member;
  TokenOptions token;
  CertOptions cert;
  JoinOptions join;
  SnapshotOptions snapshot;
  ReleaseOptions release;
  LockOptions lock;
  TlsOptions tls;
};

inline constexpr const char* kOneEngineHelp =
    "a node, or a service with one node; default: the only engine";

inline void add_verbose(CLI::App& verb, Chosen& chosen, const char* help) {
  verb.add_flag("--verbose", chosen.common.verbose, help);
}

/// For transform(): the canonical spelling of one of `words`. Other values stay, for a later check.
inline std::function<std::string(std::string)> spelled_as(std::vector<std::string> words) {
  return [words = std::move(words)](const std::string& text) {
    return spec::match_word(text, words).value_or(text);
  };
}

/// For transform(): one of `words`, in any spelling.
inline CLI::Validator one_of(const std::vector<std::string>& words) {
  return CLI::IsMember(words, spelled_as(words));
}

/// For transform(): HOST:PORT for an address that is written as a URL.
inline CLI::Validator address_or_url(spec::Scheme scheme) {
  const auto rewrite = [scheme](std::string& text) -> std::string {
    const auto address = spec::read_address(text, scheme);
    if (!address && !text.contains('/')) return "";
    if (!address) {
      const std::string& cause = address.error().what;
      return "not a valid address" + (cause.empty() ? "" : ": " + cause) + ". Give HOST:PORT";
    }
    text = to_string(*address);
    return "";
  };
  return {rewrite, ""};
}

// verbs_help.cc
/// Call it after all verbs are added: a later one would inherit the layout of the top help.
void arrange_help(CLI::App& app);

// verbs_absent.cc
/// After prefer_member_of_up(). A command that shows the stored history still exits with 3.
void explain_absent_fettled(const CLI::App& app, Chosen& chosen);
/// Root's `status` and `doctor` name the `fettle up` of other users.
void note_other_users(const CLI::App& app);

// verbs_names.cc
void resolve_names_before_act(Chosen& chosen);

// verbs_setup.cc
void add_setup(CLI::App& app, Chosen& chosen);

// verbs_up.cc
void add_up(CLI::App& app, Chosen& chosen);
/// Sets Chosen::after_dashes, and returns the number of arguments that are left for the parser.
/// That would split a word such as `[1,2]`.
int take_command_of_up(const CLI::App& app, const std::vector<std::string>& arguments,
                       Chosen& chosen);
/// After the parse. Null: the command is not for the containers of a project in the current folder.
std::function<int()> act_in_compose_project(const CLI::App& app, const Chosen& chosen,
                                            const std::vector<std::string>& arguments);
/// After the parse: without --socket and --server, a command means the user's `fettle up`.
void prefer_member_of_up(const CLI::App& app, Chosen& chosen);
/// False: that socket is not of a `fettle up`.
bool adapt_checks_to_up(const std::string& socket, nlohmann::ordered_json& doctor);

// verbs_views.cc
void add_views(CLI::App& app, Chosen& chosen);
void add_spec(CLI::App& app, Chosen& chosen);
void add_slo(CLI::App& app, Chosen& chosen);
void add_report(CLI::App& app, Chosen& chosen);

// verbs_engine.cc
void add_stop_and_start(CLI::App& app, Chosen& chosen);
void add_logs(CLI::App& app, Chosen& chosen);

// verbs_access.cc
void add_access(CLI::App& app, Chosen& chosen);

// verbs_acts.cc
void add_acts(CLI::App& app, Chosen& chosen);
void add_repairs(CLI::App& app, Chosen& chosen);
void add_rollouts(CLI::App& app, Chosen& chosen);
void add_drills(CLI::App& app, Chosen& chosen);
void add_incidents(CLI::App& app, Chosen& chosen);
void add_silences(CLI::App& app, Chosen& chosen);
void add_alerts(CLI::App& app, Chosen& chosen);

// verbs_host.cc
void add_uninstall(CLI::App& app, Chosen& chosen);
void add_release(CLI::App& app, Chosen& chosen);
void add_check_reload(CLI::App& app, Chosen& chosen);
void add_manuals(CLI::App& app, Chosen& chosen);

// verbs_group.cc
void add_members(CLI::App& app, Chosen& chosen);
void add_snapshots(CLI::App& app, Chosen& chosen);
void add_kv(CLI::App& app, Chosen& chosen);
void add_lock(CLI::App& app, Chosen& chosen);
void add_init(CLI::App& app, Chosen& chosen);

}  // namespace fettle::cli
