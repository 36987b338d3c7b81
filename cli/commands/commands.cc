#include "cli/commands/commands.h"

#include <algorithm>
#include <cstdio>
#include <thread>

#include "base/duration.h"
#include "cli/client/tables.h"

namespace fettle::cli {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

/// Follows a run until it ends or waits for a person; who isolates a node wants to know that it is
/// out.
Result<ordered_json> await_run(Client& client, std::uint64_t run) {
  constexpr auto kEvery = milliseconds(100);
  constexpr int kLooksMax = 600;
  Result<ordered_json> last = fail(Code::Timeout, "");
  for (int i = 0; i < kLooksMax; ++i) {
    last = client.get("/v1/runs/" + std::to_string(run));
    if (!last) return last;
    const std::string state = last->value("state", "");
    if (state != "running" && state != "waiting") return last;
    if (!last->value("awaits", ordered_json()).is_null()) return last;
    std::this_thread::sleep_for(kEvery);
  }
  return last;
}

int follow_run(const Common& common, Client& client, const ordered_json& answer,
               const std::string& wanted) {
  const bool people = common.format == Format::Table;
  if (people) std::printf("%s\n", answer.value("message", "").c_str());
  const auto run = await_run(client, answer.at("run").get<std::uint64_t>());
  if (!run) return say(run.error());
  if (people) {
    print_run(*run);
  } else {
    print_document(common.format, *run);
  }
  const std::string state = run->value("state", "");
  if ((state == "running" || state == "waiting") && (*run)["awaits"].is_null()) {
    std::fprintf(stderr, "it goes on, and only this command ends. To follow it: fettle runs %s\n",
                 cell((*run)["id"]).c_str());
  }
  return state == wanted ? 0 : 1;
}

int act_on_node(const Common& common, const NodeOptions& options, const std::string& verb) {
  Client client(common);
  ordered_json body = ordered_json::object();
  if (!options.reason.empty()) body["reason"] = options.reason;
  if (options.force) body["force"] = true;
  if (!options.length.empty()) body["for"] = options.length;
  const auto answer = client.post("/v1/nodes/" + url_part(options.node) + "/" + verb, body);
  if (!answer || !answer->contains("run") || options.no_wait) return tell(common, answer);
  return follow_run(common, client, *answer, "succeeded");
}

/// The longest answers take that.
constexpr core::Duration kAnswersEnd = std::chrono::minutes(5);

/// Waits until the node is out of traffic and its last answer has ended. `planned`: planned work is
/// to take it out, and may be called off.
Result<ordered_json> await_idle(Client& client, const NodeOptions& options, core::Duration patience,
                                bool planned) {
  constexpr auto kEvery = milliseconds(200);
  const std::string& node = options.for_user;
  std::string told;
  for (core::Duration waited{0}; waited < patience; waited += kEvery) {
    auto now = client.get("/v1/nodes/" + url_part(options.node));
    if (!now || now->value("work_can_begin", false)) return now;
    if (planned && !now->value("work_planned", false)) {
      return fail(Code::Conflict, node +
                                      " was not taken out: the order was taken back, or it "
                                      "failed. See: fettle runs");
    }
    const bool out = now->value("admin", "") != "in_service";
    const std::string news = out ? "its last responses are ending" : "it still gets traffic";
    if (news != told) std::fprintf(stderr, "%s: %s\n", node.c_str(), news.c_str());
    told = news;
    std::this_thread::sleep_for(kEvery);
  }
  return fail(Code::Timeout, node + " still responds to requests after " +
                                 core::to_string(patience) + ". See: fettle why " + node +
                                 ". To give its traffic back: fettle restore " + node);
}

/// Cancels or tries again, and follows the run to its end.
int order_run(const Common& common, const RunOptions& options, const std::string& verb) {
  Client client(common);
  ordered_json body = ordered_json::object();
  if (!options.reason.empty()) body["reason"] = options.reason;
  const auto answer = client.post("/v1/runs/" + url_part(options.run) + "/" + verb, body);
  if (!answer || options.no_wait) return tell(common, answer);
  const std::string wanted = verb == "cancel" ? "cancelled" : "succeeded";
  return follow_run(common, client, *answer, wanted);
}

void say_stale(const ordered_json& answer) {
  if (answer.contains("own_view")) {
    std::fprintf(stderr, "OWN VIEW: %s\n", cell(answer["own_view"]).c_str());
    return;
  }
  const auto age = milliseconds(answer.value("stale_ms", std::int64_t{0}));
  const auto whole = std::chrono::duration_cast<seconds>(age).count();
  std::fprintf(stderr, "STALE: the state of the cluster as this member knew it %lld s ago\n",
               static_cast<long long>(whole));
}

}  // namespace

int exit_code(Code code) {
  switch (code) {
    case Code::Invalid:
      return 2;
    case Code::NotLeader:
    case Code::Unreachable:
    case Code::Timeout:
      return 3;
    case Code::NotFound:
    case Code::Conflict:
    case Code::Refused:
    case Code::Reused:
      return 4;
    case Code::Busy:
    case Code::Cancelled:
    case Code::Corrupt:
    case Code::Io:
    case Code::InDoubt:
      return 1;
  }
  return 1;
}

int say(const Error& error) {
  const bool denied = error.what.ends_with("Permission denied");
  std::fprintf(stderr, "%s%s\n", error.what.c_str(), denied ? " (use sudo)" : "");
  return exit_code(error.code);
}

int tell(const Common& common, const Result<ordered_json>& answer) {
  if (!answer) return say(answer.error());
  if (common.format != Format::Table) {
    print_document(common.format, *answer);
  } else {
    line(answer->value("message", "done"));
  }
  return 0;
}

int show(const Common& common, const std::string& path,
         const std::function<void(const ordered_json&)>& print) {
  Client client(common);
  auto answer = client.get(path);
  int code = 0;
  if (!answer && answer.error().code == Code::NotLeader) {
    code = say(answer.error());
    const char joint = path.find('?') == std::string::npos ? '?' : '&';
    answer = client.get(path + joint + "consistency=stale&view=own");
    if (answer) say_stale(*answer);
  }
  if (!answer) return say(answer.error());
  if (common.format == Format::Table) {
    print(*answer);
  } else {
    print_document(common.format, *answer);
  }
  return code;
}

int check_status(const Common& common) {
  constexpr int kWarning = 1;
  constexpr int kCritical = 2;
  constexpr int kUnknown = 3;
  const auto status = Client(common).get("/v1/status");
  if (!status) {
    const std::string& why = status.error().what;
    std::printf("UNKNOWN: %s\n", why.substr(0, why.find('\n')).c_str());
    return kUnknown;
  }
  std::string down;
  std::string idle;
  std::string unknown;
  for (const ordered_json& service : (*status)["services"]) {
    if (service.value("stopped", false)) continue;
    if (service["verdict"] == "down") down += " " + cell(service["name"]);
    if (service["serving"] == 0)
      idle += " " + cell(service.value("/summary/headline"_json_pointer, service["name"])) + ";";
    if (service["verdict"] == "unknown") unknown += " " + cell(service["name"]);
  }
  const ordered_json& listed = (*status)["open_faults"];
  const std::string open = cell(listed) + " open incident" + (listed == 1 ? "" : "s");
  if (!down.empty()) {
    std::printf("CRITICAL: down:%s; %s\n", down.c_str(), open.c_str());
    return kCritical;
  }
  const ordered_json critical = status->value("critical", ordered_json::array());
  if (!critical.empty()) {
    std::printf("CRITICAL: %s\n", cell(critical[0]).c_str());
    return kCritical;
  }
  if (!idle.empty() && unknown.empty()) {
    std::printf("CRITICAL: nobody is served:%s %s\n", idle.c_str(), open.c_str());
    return kCritical;
  }
  const ordered_json& undelivered = (*status)["undelivered"];
  if (!undelivered.empty()) {
    std::printf("CRITICAL: alerts do not get out to %s: %s\n",
                cell(undelivered[0]["receiver"]).c_str(), cell(undelivered[0]["reason"]).c_str());
    return kCritical;
  }
  if ((*status)["open_incidents"] != 0 || (*status)["frozen"] == true) {
    std::string problems;
    for (const ordered_json& problem : (*status)["problems"]) problems += "; " + cell(problem);
    std::printf("WARNING: %s%s%s\n", open.c_str(), (*status)["frozen"] == true ? "; frozen" : "",
                problems.c_str());
    return kWarning;
  }
  if (!unknown.empty()) {
    std::printf("UNKNOWN: waiting for the first check of%s\n", unknown.c_str());
    return kUnknown;
  }
  if ((*status)["revision"] == 0) {
    std::printf("UNKNOWN: no spec has been applied yet\n");
    return kUnknown;
  }
  const std::size_t services = (*status)["services"].size();
  std::printf("OK: %zu service%s, no open incident\n", services, services == 1 ? "" : "s");
  return 0;
}

int events(const Common& common, const EventOptions& options) {
  Client client(common);
  const auto print = [&](const std::string& data) {
    if (common.format == Format::Table) {
      const ordered_json event = parse_response(data);
      if (event.is_object()) print_event(event);
    } else {
      print_item(common.format, data);
    }
  };
  std::string last = options.since;
  if (!options.follow) {
    const auto lines = client.get_text("/v1/events?since=" + url_part(last.empty() ? "0" : last));
    if (!lines) return say(lines.error());
    for (std::size_t at = 0; at < lines->size();) {
      const std::size_t end = std::min(lines->find('\n', at), lines->size());
      print(lines->substr(at, end - at));
      at = end + 1;
    }
    return 0;
  }
  for (;;) {
    const std::string before = last;
    const Status ended = client.follow("/v1/events", last, print);
    if (!ended && before == last) return say(ended.error());
    std::this_thread::sleep_for(seconds(1));  // it was cut: go on where it stopped
  }
}

int isolate(const Common& common, const NodeOptions& options) {
  return act_on_node(common, options, "isolate");
}

int drain(const Common& common, const NodeOptions& options) {
  const std::optional<core::Duration> patience =
      options.patience.empty() ? kAnswersEnd : read_duration(options.patience);
  if (!patience) {
    return say({Code::Invalid, "--timeout: '" + options.patience + "' is not a valid duration"});
  }
  Client client(common);
  const std::string path = "/v1/nodes/" + url_part(options.node);
  const auto node = client.get(path);
  // Without its only node a service is down, and only maintenance keeps that from alerting.
  const bool maintains = node && node->value("only_node", false) && node->value("steered", false);
  const int taken =
      maintains ? tell(common, client.post(path + "/maintain",
                                           {{"reason", options.reason}, {"until_restored", true}}))
                : act_on_node(common, options, "isolate");
  if (taken != 0 || options.no_wait) return taken;
  const auto idle = await_idle(client, options, *patience, maintains);
  if (!idle) {
    say(idle.error());
    return 1;
  }
  std::fprintf(
      stderr,
      "%s has no request left. Only an operator gives it traffic again: fettle restore %s\n",
      options.for_user.c_str(), options.for_user.c_str());
  return 0;
}

int switch_to_standby(const Common& common, const NodeOptions& options) {
  return act_on_node(common, options, "switch");
}

int restore(const Common& common, const NodeOptions& options) {
  if (!options.host.empty()) return restore_host(common, options);
  return act_on_node(common, options, "restore");
}

int maintain(const Common& common, const NodeOptions& options) {
  if (!options.host.empty()) return maintain_host(common, options);
  Client client(common);
  ordered_json body = ordered_json::object();
  if (!options.reason.empty()) body["reason"] = options.reason;
  if (!options.length.empty()) body["for"] = options.length;
  const auto answer = client.post("/v1/nodes/" + url_part(options.node) + "/maintain", body);
  if (!answer || options.no_wait) return tell(common, answer);
  std::fprintf(stderr,
               "%s\nCtrl-C ends only this command. To take the order back: fettle restore %s\n",
               answer->value("message", "").c_str(), options.for_user.c_str());
  const auto idle = await_idle(client, options, kAnswersEnd, true);
  if (!idle) {
    say(idle.error());
    return 1;
  }
  if (common.format != Format::Table) {
    print_document(common.format, *idle);
    return 0;
  }
  if (!idle->value("steered", true)) {
    std::printf(
        "The work can begin. The maintenance ends by itself, 10 seconds after %s responds again.\n",
        options.for_user.c_str());
    return 0;
  }
  std::printf(
      "%s is out of traffic and has no request left: the work can begin.\n"
      "Its traffic returns by itself, 10 seconds after it responds again. Until then nobody is "
      "alerted for it.\n",
      options.for_user.c_str());
  return 0;
}

int test_receiver(const Common& common, const std::string& receiver) {
  return tell(common, Client(common).post("/v1/receivers/" + url_part(receiver) + "/test",
                                          ordered_json::object()));
}

int cancel(const Common& common, const RunOptions& options) {
  return order_run(common, options, "cancel");
}

int retry(const Common& common, const RunOptions& options) {
  return order_run(common, options, "retry");
}

int approve(const Common& common, const RunOptions& options) {
  return order_run(common, options, "approve");
}

int resume(const Common& common, const RunOptions& options) {
  return order_run(common, options, "resume");
}

int run_playbook(const Common& common, const PlaybookOptions& options) {
  Client client(common);
  const std::string path = "/v1/playbooks/" + url_part(options.playbook) + "/run";
  if (options.dry_run) {
    return show(common, path + "?node=" + url_part(options.node), print_foreseen);
  }
  ordered_json body{{"node", options.node}};
  if (!options.reason.empty()) body["reason"] = options.reason;
  const auto answer = client.post(path, body);
  if (!answer || options.no_wait) return tell(common, answer);
  return follow_run(common, client, *answer, "succeeded");
}

int freeze(const Common& common, const FreezeOptions& options) {
  ordered_json body{{"for", options.length}};
  if (!options.reason.empty()) body["reason"] = options.reason;
  if (!options.service.empty()) body["service"] = options.service;
  return tell(common, Client(common).post("/v1/freeze", body));
}

int accept(const Common& common, const AcceptOptions& options) {
  ordered_json body{{"name", options.name}};
  if (!options.reason.empty()) body["reason"] = options.reason;
  return tell(common, Client(common).post("/v1/accept", body));
}

int unfreeze(const Common& common, const FreezeOptions& options) {
  ordered_json body = ordered_json::object();
  if (!options.service.empty()) body["service"] = options.service;
  return tell(common, Client(common).post("/v1/unfreeze", body));
}

}  // namespace fettle::cli
