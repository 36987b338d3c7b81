// Commands: what each verb of `fettle` does. Each answers its exit code: 0 done; 1 the operation
// failed; 2 bad usage or bad input, nothing changed; 3 no daemon or no leader reachable; 4 not
// found or conflicting.
#pragma once

#include <string>
#include <vector>

#include "cli/client/client.h"
#include "cli/client/output.h"

namespace fettle::cli {

/// Where to ask, and how to answer; what every command takes.
struct Common : Daemon {
  Format format = Format::Table;
  bool verbose = false;  // of `status`, `why`, `doctor` and `setup`
};

int exit_code(Code code);
/// Says the error on stderr; its exit code.
int say(const Error& error);
/// The answer as a document, or its message for people; the exit code.
int tell(const Common& common, const Result<ordered_json>& answer);

struct SpecOptions {
  std::vector<std::string> files;
  bool prune = false;
  std::string force;
  bool dry_run = false;
  bool syntax = false;
  std::string revision;  // empty: that in force
  bool history = false;
  std::string reason;
};
struct TestOptions {
  std::vector<std::string> files;
  bool timeline = false;  // of each test, not only of those that failed
};
struct NodeOptions {
  std::string node;
  std::string for_user;  // its name in messages
  std::string host;      // in the place of a node
  std::string reason;
  bool force = false;
  bool no_wait = false;
  std::string length;    // it is out at most so long; empty: without an end
  std::string patience;  // of the wait for the last answer; empty: the default
};
struct RunOptions {
  std::string run;
  std::string reason;
  bool no_wait = false;
};
struct RestartOptions {
  std::vector<std::string> names;  // nodes, or services for all of their nodes
  std::string reason;
  bool force = false;
  bool no_wait = false;
  bool cut_requests = false;
};
struct StopOptions {
  std::string name;    // a node, or a service for all of its nodes
  std::string length;  // empty: until `fettle start`
  std::string reason;
  bool force = false;
  bool no_wait = false;
  bool cut_requests = false;
};
struct RolloutOptions {
  std::string verb;  // start, pause, resume, abort
  std::string name;
  std::string reason;
  bool force = false;
  bool no_wait = false;
  bool follow = false;
};
struct DrillOptions {
  std::string verb;  // start, stop
  std::string name;
  std::string node;  // empty: the drill's own, or the next one
  std::string reason;
  bool no_wait = false;
  bool follow = false;
};
struct SloOptions {
  std::string service;  // empty: all
  std::string window;   // empty: that of its `slo`
};
struct ReportOptions {
  std::string service;  // empty: all
  std::string since = "7d";
  std::uint64_t limit = 100;  // rows of each service
};
struct PlaybookOptions {
  std::string playbook;
  std::string node;
  std::string reason;
  bool no_wait = false;
  bool dry_run = false;
};
struct FreezeOptions {
  std::string length = "1h";
  std::string reason;
  std::string service;
};
struct IncidentOptions {
  std::string incident;
  std::string reason;
};
struct SilenceOptions {
  std::string name;  // a node or a service
  std::string length;
  std::string reason;
};
struct AcceptOptions {
  std::string name;  // a node or a service
  std::string reason;
};
struct EventOptions {
  bool follow = false;
  std::string since;
};
struct KvOptions {
  std::string key;  // or the prefix to watch
  std::string value;
  std::string if_revision;
  std::string since;
};
struct MemberOptions {
  std::string name;
  std::string address;
  std::string role = "voter";
  bool no_wait = false;
};
struct SnapshotOptions {
  std::string file;
};
struct LockOptions {
  std::string name;
  core::Duration ttl{std::chrono::seconds(10)};  // of the lease
  core::Duration wait{std::chrono::minutes(1)};
  std::vector<std::string> command;
};
struct TlsOptions {
  std::string cluster;  // empty: that of the CA which `out` has already
  std::vector<std::string> members;
  std::vector<std::string> agents;
  std::string out;
};

/// A GET of one path, shown by `print` as a table. Without a leader it is what the member last
/// knew, marked as stale, and the exit code is still 3.
int show(const Common& common, const std::string& path,
         const std::function<void(const ordered_json&)>& print);
/// Nagios: 0 all is well, 1 an incident is open, 2 a service is down, 3 nobody can tell.
int check_status(const Common& common);
/// Does Fettle see, could it act, do people hear of it? Exit code 1: not all is well. `through`: a
/// URL of the services' director; a request goes there, and must be heard.
/// `add_local_checks` completes the checks of a member on this host.
int doctor(const Common& common, const std::string& through,
           const std::function<void(ordered_json&)>& add_local_checks);
int events(const Common& common, const EventOptions& options);
int apply(const Common& common, const SpecOptions& options);
int diff(const Common& common, const SpecOptions& options);
int validate(const Common& common, const SpecOptions& options);
/// Plays the files' tests under virtual time. Exit code 1: one did not come as expected.
int test(const Common& common, const TestOptions& options);
/// The language as a JSON Schema.
int print_schema();
/// The files of the spec in force; of URLs only scheme and host.
int show_spec(const Common& common, const SpecOptions& options);
/// Applies an earlier revision again.
int rollback(const Common& common, const SpecOptions& options);
int isolate(const Common& common, const NodeOptions& options);
int drain(const Common& common, const NodeOptions& options);
int restore(const Common& common, const NodeOptions& options);
int switch_to_standby(const Common& common, const NodeOptions& options);
/// Planned work: comes back once the node's last answer has ended.
int maintain(const Common& common, const NodeOptions& options);
/// Returns once the host is drained.
int maintain_host(const Common& common, const NodeOptions& options);
/// Returns once the host and its nodes serve again.
int restore_host(const Common& common, const NodeOptions& options);
/// Planned: one node after the other, each without a lost answer.
int restart(const Common& common, const RestartOptions& options);
/// Returns once the engine has been drained and stopped.
int stop(const Common& common, const StopOptions& options);
/// Returns once the engine serves, or its start has failed.
int start(const Common& common, const StopOptions& options);
/// A new version of a service: begins it and follows it, or says a word about it.
int steer_rollout(const Common& common, const RolloutOptions& options);
/// `name` empty: all.
int show_rollouts(const Common& common, const RolloutOptions& options);
/// Breaks a node on purpose and follows that to its end, or ends it at once.
int steer_drill(const Common& common, const DrillOptions& options);
/// What became of it lately.
int show_drill(const Common& common, const DrillOptions& options);
/// A report of one incident, as Markdown.
int post_mortem(const Common& common, const std::string& id);
/// How available the services were.
int show_slo(const Common& common, const SloOptions& options);
int show_report(const Common& common, const ReportOptions& options);
int run_playbook(const Common& common, const PlaybookOptions& options);
/// A person's word that a run waits for.
int approve(const Common& common, const RunOptions& options);
int resume(const Common& common, const RunOptions& options);
int test_receiver(const Common& common, const std::string& receiver);
int cancel(const Common& common, const RunOptions& options);
int retry(const Common& common, const RunOptions& options);
int freeze(const Common& common, const FreezeOptions& options);
int unfreeze(const Common& common, const FreezeOptions& options);
/// A person is at it: no page of it is repeated.
int acknowledge(const Common& common, const IncidentOptions& options);
/// Closes an incident that cannot close itself.
int resolve(const Common& common, const IncidentOptions& options);
/// Nobody is paged for it until then.
int accept(const Common& common, const AcceptOptions& options);
int silence_add(const Common& common, const SilenceOptions& options);
int silence_remove(const Common& common, const SilenceOptions& options);
int kv_get(const Common& common, const KvOptions& options);
/// The value is JSON.
int kv_put(const Common& common, const KvOptions& options);
int kv_delete(const Common& common, const KvOptions& options);
/// Tells each change as a line of JSON, until it is interrupted; goes on where it was cut.
int kv_watch(const Common& common, const KvOptions& options);
/// Adds a member, and follows it until it is a voter.
int member_add(const Common& common, const MemberOptions& options);
int member_remove(const Common& common, const MemberOptions& options);
/// Makes a learner a voter now.
int member_promote(const Common& common, const MemberOptions& options);
/// Hands the leadership over, to `name` or to whoever is furthest.
int member_transfer(const Common& common, const MemberOptions& options);
/// Keeps the group's whole state in a file, as of now.
int snapshot_save(const Common& common, const SnapshotOptions& options);
/// What such a file holds; needs no daemon.
int snapshot_inspect(const Common& common, const SnapshotOptions& options);
/// Checks the file and says how a group begins anew from it.
int snapshot_restore(const Common& common, const SnapshotOptions& options);
/// Runs a command while it holds the lease; its exit code, or 1 if the lease was lost meanwhile.
int kv_lock(const Common& common, const LockOptions& options);
int init_tls(const Common& common, const TlsOptions& options);

}  // namespace fettle::cli
