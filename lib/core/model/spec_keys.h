// Each key of a spec, described once: its name, its values and its meaning. The parser, the
// difference of two specs and the JSON Schema (`fettle schema`) all go through describe().
//
// A visitor has:
//   key(OptionSpec, member)            a plain value; its type follows from the member
//   part(name, doc, member, needed)    a map of its own, described in turn
//   list(name, doc, members, needed)   a list of such maps
//   kind(key, table, name, options)    which kind it is, and the options that this brings
//   later({names})                     keys that a later version will take
#pragma once

#include <concepts>
#include <string>
#include <type_traits>
#include <vector>

#include "core/model/kind.h"
#include "core/model/model.h"
#include "core/model/node_keys.h"
#include "core/model/slo_keys.h"

namespace fettle::core {

/// Where the kinds of a thing are declared.
enum class KindTable : std::uint8_t { Probe, Action, Director, Receiver };

/// A member as an option, and back. An option that does not fit leaves the member as it is.
template <typename T>
Option option_of(const T& member) {
  if constexpr (std::is_enum_v<T>) {
    return std::string(to_string(member));
  } else if constexpr (std::is_same_v<T, Address>) {
    return to_string(member);
  } else if constexpr (std::integral<T> && !std::is_same_v<T, bool>) {
    return static_cast<std::int64_t>(member);
  } else {
    return member;
  }
}
template <typename T>
void take_option(const Option& option, T& member) {
  if constexpr (std::integral<T> && !std::is_same_v<T, bool>) {
    if (const auto* number = std::get_if<std::int64_t>(&option)) member = static_cast<T>(*number);
  } else if constexpr (std::is_same_v<T, Address>) {
    const auto* text = std::get_if<std::string>(&option);
    if (text != nullptr) member = parse_address(*text).value_or(member);
  } else if constexpr (std::is_enum_v<T>) {
    for (int i = 0; i <= static_cast<int>(enum_last(T{})); ++i) {
      if (option == Option(std::string(to_string(static_cast<T>(i))))) member = static_cast<T>(i);
    }
  } else {
    if (const auto* held = std::get_if<T>(&option)) member = *held;
  }
}

/// Every word of an enum.
template <typename T>
std::vector<std::string> words_of() {
  std::vector<std::string> words;
  for (int i = 0; i <= static_cast<int>(enum_last(T{})); ++i) {
    words.emplace_back(to_string(static_cast<T>(i)));
  }
  return words;
}

/// The key with what its member's type says of it.
template <typename T>
OptionSpec typed(OptionSpec key, const T&) {
  if constexpr (std::is_same_v<T, bool>) key.type = OptionType::Boolean;
  if constexpr (std::is_same_v<T, Duration>) key.type = OptionType::Span;
  if constexpr (std::is_same_v<T, Address>) key.type = OptionType::Address;
  if constexpr (std::is_same_v<T, std::vector<std::string>>) key.list = true;
  if constexpr (std::integral<T> && !std::is_same_v<T, bool>) {
    const bool given = key.type == OptionType::Factor || key.type == OptionType::Share;
    if (!given) key.type = OptionType::Integer;
  }
  if constexpr (std::is_enum_v<T>) {
    if (key.words.empty()) key.words = words_of<T>();
  }
  return key;
}

constexpr std::int64_t ns(Duration span) { return span.count(); }

template <typename Visitor>
void describe(Visitor& v, RetryPolicy& retry) {
  v.key({.name = "count", .max = 100, .doc = "maximum retries"}, retry.count);
  v.key({.name = "delay", .max = ns(std::chrono::hours(1)), .doc = "before the first retry"},
        retry.delay);
  v.key({.name = "backoff",
         .type = OptionType::Factor,
         .min = 1000,
         .max = 10'000,
         .doc = "multiplies the delay after each retry"},
        retry.backoff_permille);
}

template <typename Visitor>
void describe(Visitor& v, ProbeSpec& probe) {
  using std::chrono::hours;
  using std::chrono::milliseconds;
  v.kind("kind", KindTable::Probe, probe.kind, probe.options);
  v.key({.name = "class", .doc = "the fault class; each is voted on separately"},
        probe.fault_class);
  v.key({.name = "affects", .doc = "the worst verdict that it can cause"}, probe.affects);
  v.key({.name = "interval",
         .min = ns(milliseconds(10)),
         .max = ns(hours(24)),
         .doc = "time between probes"},
        probe.interval);
  v.key({.name = "timeout",
         .min = ns(milliseconds(10)),
         .max = ns(hours(1)),
         .doc = "time limit for the response"},
        probe.timeout);
  v.key({.name = "fall", .min = 1, .max = 100, .doc = "consecutive failures to count as bad"},
        probe.fall);
  v.key({.name = "rise", .min = 1, .max = 100, .doc = "consecutive passes to be healthy"},
        probe.rise);
  v.key({.name = "start_period",
         .max = ns(hours(24)),
         .doc = "time allowed for a node to start, without alerts"},
        probe.start_period);
  v.key({.name = "pass",
         .type = OptionType::Condition,
         .doc = "the pass condition; replaces the kind's default"},
        probe.pass);
  v.key({.name = "warn", .type = OptionType::Condition, .doc = "if true, the node is degraded"},
        probe.warn);
}

template <typename Visitor>
void describe(Visitor& v, TrafficSpec& traffic) {
  v.kind("kind", KindTable::Director, traffic.kind, traffic.options);
  v.key({.name = "hosts",
         .type = OptionType::Member,
         .doc = "members at the load balancers; default: voters whose `allow` lists them"},
        traffic.hosts);
  v.key({.name = "drain_timeout",
         .min = ns(std::chrono::seconds(1)),
         .max = ns(std::chrono::hours(24)),
         .doc = "the longest wait for a node's running requests"},
        traffic.drain_timeout);
  v.key(
      {.name = "end_hung_requests",
       .doc = "end the requests that wait at a node whose hang is confirmed; HAProxy and gateway"},
      traffic.end_hung_requests);
}

template <typename Visitor>
void describe(Visitor& v, ModelSpec& model) {
  v.key({.name = "id", .doc = "the model that nodes must report"}, model.id);
  v.key({.name = "revision", .doc = "the revision that they must report"}, model.revision);
  v.key({.name = "previous", .doc = "during a rename: the former `id`, which is no fault"},
        model.previous);
}

template <typename Visitor>
void describe(Visitor& v, AuthSpec& auth) {
  v.key({.name = "type", .doc = "how probes authenticate"}, auth.type);
  v.key({.name = "name", .type = OptionType::Header, .doc = "for the type `header`"}, auth.name);
  v.key({.name = "secret",
         .type = OptionType::Secret,
         .doc = "holds a token, `user:password`, or the header's value"},
        auth.secret);
}

template <typename Visitor>
void describe(Visitor& v, TlsSpec& tls) {
  v.key({.name = "ca",
         .type = OptionType::File,
         .required = true,
         .doc = "trusted certificates (PEM), on each member"},
        tls.ca);
  v.key({.name = "server_name",
         .doc = "the name in the nodes' certificates; default: the host in `address`"},
        tls.server_name);
  v.key({.name = "client_cert",
         .type = OptionType::File,
         .doc = "the probes' client certificate, on each member"},
        tls.client_cert);
  v.key({.name = "client_key", .type = OptionType::File, .doc = "its key"}, tls.client_key);
}

inline constexpr std::uint32_t kNodesMax = 5000;

template <typename Visitor>
void describe(Visitor& v, ServiceSpec& service) {
  using std::chrono::milliseconds;
  using std::chrono::seconds;
  v.key({.name = "engine", .doc = "the engine profile, such as `vllm`"}, service.engine);
  Mode mode = service.observes ? Mode::Observe : Mode::Enforce;
  v.key({.name = "mode",
         .doc = "observe: only alert, and record what Fettle would do",
         .words = {"observe", "enforce"}},
        mode);
  service.observes = mode == Mode::Observe;
  v.part("model", "the served model", service.model, false);
  v.part("auth", "authentication of probes", service.access.auth, false);
  v.part("tls", "probe the nodes over TLS", service.access.tls, false);
  v.key({.name = "headers",
         .doc = "sent with each probe: `{X-Tenant: probe}`",
         .map_of = MapOf::Headers},
        service.access.headers);
  v.list("nodes", "required without `discover`", service.nodes, false);
  v.part("discover", "instead of `nodes`: where to find them", service.discover, false);
  v.list("probes", "added to the engine profile's; the same name overrides", service.probes, false);
  v.part("traffic", "the gateway or load balancer", service.traffic, false);
  v.key({.name = "min_healthy",
         .max = kNodesMax,
         .doc = "healthy nodes that actions must leave in service"},
        service.min_healthy);
  v.key(
      {.name = "max_isolated", .max = kNodesMax, .doc = "nodes that may be out of traffic at once"},
      service.max_isolated);
  v.key({.name = "observers",
         .min = 1,
         .max = 7,
         .doc = "members that probe each node; default: three, or all if fewer"},
        service.observers);
  v.key({.name = "confirm_gap",
         .min = ns(milliseconds(1)),
         .max = ns(seconds(60)),
         .doc = "time from a failed probe to the next"},
        service.confirm_gap);
  v.key({.name = "keep_trying",
         .doc = "go on restarting a node after two restarts that did not help"},
        service.keep_trying);
  v.key({.name = "hang_after",
         .min = ns(seconds(1)),
         .max = ns(std::chrono::hours(24)),
         .doc = "a node hangs if its requests make no progress for this long while a client still "
                "waits; default: the load balancer's response timeout, or 10m"},
        service.hang_after);
  v.key({.name = "divert",
         .doc = "send a suspected node no new requests; auto: unless `builtin` is false, "
                "`max_isolated` is 0, or a playbook asks before it isolates"},
        service.divert);
  // No value has the word `auto`, so it leaves the default.
  v.key({.name = "agreement",
         .default_text = "auto",
         .doc = "compare each node's results with its baseline and its peers; auto, or its old "
                "name warn: a node that differs is down only if it changed without a restart; "
                "observe: only a warning",
         .words = {"off", "observe", "auto", "warn", "enforce"}},
        service.agreement);
  v.key({.name = "restart_slow",
         .doc = "restart a node once that is five times slower than usual, has fallen back to the "
                "CPU, has a dead model, or is idle and gives only 503; `version: 2` makes true the "
                "default"},
        service.restart_slow);
  v.key({.name = "quiet_crashes",
         .doc = "send only a notice for a crash that the gateway bridges within 30 s; `version: 2` "
                "makes true the default"},
        service.quiet_crashes);
  v.key({.name = "judge_by_work",
         .doc = "each POST is work, and work that hangs or keeps failing earns a restart; for "
                "servers that are no chat engines; default: as the profile has it",
         .gate = kGateAnyServer},
        service.judges_work);
  v.key(
      {.name = "errors",
       .doc =
           "advice for alerts, by a pattern of the engine's error: `{licence expired: Renew it.}`",
       .map_of = MapOf::Patterns,
       .gate = kGateCauses},
      service.errors);
  v.key({.name = "builtin",
         .doc = "the repair of a down node that no playbook matches; restart also isolates it, and "
                "needs a `unit` or a `container`"},
        service.builtin);
  v.key({.name = "failback",
         .doc = "a node replaced by a standby becomes the standby (swap), returns (return), or "
                "waits for `fettle restore` (manual)"},
        service.failback);
  v.part("slo", "the availability target, which `fettle slo` reports on", service.slo, false);
  v.later({"max_isolated_percent", "capacity", "slow_start", "isolate_last"});
}

template <typename Visitor>
void describe(Visitor& v, TriggerSpec& trigger) {
  v.key({.name = "verdict",
         .doc = "the node's exact verdict; manual: by an operator; started: the node has started "
                "and is healthy",
         .words = {"healthy", "degraded", "down", "manual", "started"}},
        trigger.verdict);
  v.key({.name = "services", .type = OptionType::Service, .doc = "only these; default: all"},
        trigger.services);
  v.key({.name = "class", .doc = "only faults of these classes", .words = words_of<FaultClass>()},
        trigger.classes);
  v.key({.name = "reason",
         .doc = "only faults with these probe results; `pass`, `nothing` and `cannot_probe` are "
                "accepted, but cause no fault",
         .words = words_of<Outcome>()},
        trigger.reasons);
  v.key({.name = "probe", .doc = "only faults that these probes found"}, trigger.probes);
  v.key({.name = "for",
         .max = ns(std::chrono::hours(24)),
         .doc = "how long the verdict or `when` must have lasted"},
        trigger.lasts);
  v.key({.name = "when",
         .type = OptionType::Condition,
         .doc = "instead of `verdict`: a condition on readings",
         .checked_later = true},
        trigger.when);
  v.key({.name = "log", .doc = "instead of `verdict`: a pattern for a line of the node's log"},
        trigger.log);
  v.key({.name = "file",
         .type = OptionType::File,
         .doc = "the log; default: that of its unit or container"},
        trigger.file);
  v.key({.name = "schedule",
         .doc = "instead of `verdict`: `daily 04:00`, `weekly, sunday 04:00` or `every 6h`"},
        trigger.schedule);
  v.key({.name = "location", .doc = "the schedule's time zone, such as `Europe/Berlin`"},
        trigger.location);
}

template <typename Visitor>
void describe(Visitor& v, CapSpec& limits) {
  using std::chrono::hours;
  v.key({.name = "max_attempts",
         .max = 1000,
         .doc = "runs within `window`; then the next matching playbook is used"},
        limits.max_attempts);
  v.key({.name = "group", .doc = "the scope of `max_attempts`", .words = {"node", "service"}},
        limits.group);
  v.key({.name = "window",
         .min = ns(std::chrono::seconds(1)),
         .max = ns(hours(24 * 30)),
         .doc = "the period of `max_attempts`"},
        limits.window);
  v.key({.name = "deadline", .max = ns(hours(24 * 7)), .doc = "timeout of a whole run"},
        limits.deadline);
}

template <typename Visitor>
void describe(Visitor& v, ThrottleSpec& throttle) {
  v.key({.name = "once_within",
         .max = ns(std::chrono::hours(24 * 30)),
         .doc = "minimum time between run starts"},
        throttle.once_within);
  v.key({.name = "group_by",
         .doc = "the throttle's scope; default: the playbook",
         .words = {"node", "service"}},
        throttle.group_by);
}

template <typename Visitor>
void describe(Visitor& v, ConcurrencySpec& concurrency) {
  v.key({.name = "group", .doc = "the scope of `max`", .words = {"service", "playbook"}},
        concurrency.group);
  v.key({.name = "max", .max = 1000, .doc = "concurrent runs"}, concurrency.max);
}

template <typename Visitor>
void describe(Visitor& v, UndoSpec& undo) {
  v.kind("action", KindTable::Action, undo.action, undo.input);
}

template <typename Visitor>
void describe(Visitor& v, StepSpec& step) {
  using std::chrono::hours;
  using std::chrono::milliseconds;
  v.kind("action", KindTable::Action, step.action, step.input);
  v.key({.name = "if", .type = OptionType::Condition, .doc = "skip the step unless true"},
        step.when);
  v.key(
      {.name = "node", .type = OptionType::Node, .doc = "the target node; default: the run's node"},
      step.node);
  v.key({.name = "on",
         .type = OptionType::Member,
         .doc = "the member that runs it; default: the node's `host`"},
        step.on);
  v.key(
      {.name = "timeout", .min = ns(milliseconds(10)), .max = ns(hours(24)), .doc = "per attempt"},
      step.timeout);
  v.part("retry", "retries of a failed attempt", step.retry, false);
  v.key({.name = "on_failure",
         .doc = "if the last attempt fails",
         .words = {"escalate", "continue", "abort", "pause", "rollback"}},
        step.on_failure);
  v.part("compensate", "undoes the step if a later one fails", step.compensate, false);
  v.later({"parallel"});
}

template <typename Visitor>
void describe(Visitor& v, VerifySpec& verify) {
  v.key({.name = "probe", .required = true, .doc = "after the last step the node must pass it"},
        verify.probe);
  v.key({.name = "count", .min = 1, .max = 100, .doc = "passes in a row"}, verify.count);
  v.key({.name = "within",
         .min = ns(std::chrono::seconds(1)),
         .max = ns(std::chrono::hours(24)),
         .doc = "timeout; then the run fails"},
        verify.within);
}

template <typename Visitor>
void describe(Visitor& v, FailureSpec& failure) {
  v.key({.name = "rollback", .doc = "undo the steps of a failed run"}, failure.rollback);
  v.key({.name = "notify", .type = OptionType::Receiver, .doc = "is notified of each failed run"},
        failure.notify);
}

template <typename Visitor>
void describe(Visitor& v, PlaybookSpec& playbook) {
  v.key({.name = "mode",
         .doc = "observe: only record what would be done; approve: wait for an operator"},
        playbook.mode);
  v.key({.name = "priority", .max = 1'000'000, .doc = "if several match, the highest is used"},
        playbook.priority);
  v.key({.name = "cooperative",
         .doc = "it leaves the built-in restart in force, drains a node before it stops it, and "
                "its stop holds; `version: 2` makes true the default"},
        playbook.cooperative);
  v.key({.name = "protective",
         .doc = "it stops the node at once, also during a start, as for heat or low memory",
         .gate = kGateStopTable},
        playbook.protective);
  v.key({.name = "intended_stop",
         .doc = "its `unit.stop` is no fault and alerts nobody, as for the night",
         .gate = kGateStopTable},
        playbook.intended_stop);
  v.part("trigger", "which nodes it takes", playbook.trigger, true);
  v.key({.name = "conditions", .type = OptionType::Condition, .doc = "all of them must hold"},
        playbook.conditions);
  v.list("steps", "run in order", playbook.steps, true);
  v.part("throttle", "how soon it may run again", playbook.throttle, false);
  v.part("concurrency", "limit on concurrent runs", playbook.concurrency, false);
  v.part("limits", "how often it is tried, and for how long", playbook.limits, false);
  v.part("verify", "checks that the repair worked", playbook.verify, false);
  v.part("on_failure", "what to do after a failed run", playbook.on_failure, false);
}

template <typename Visitor>
void describe(Visitor& v, ReceiverSpec& receiver) {
  v.kind("kind", KindTable::Receiver, receiver.kind, receiver.options);
  v.key({.name = "quote_logs",
         .doc = "also quote errors that may hold a user's text",
         .gate = kGateCauses},
        receiver.quote_logs);
  v.part("retry", "retries of a failed delivery", receiver.retry, false);
}

template <typename Visitor>
void describe(Visitor& v, EscalationSpec& escalate) {
  using std::chrono::minutes;
  v.key({.name = "receiver",
         .type = OptionType::Receiver,
         .required = true,
         .doc = "also gets a critical alert that nobody acknowledges"},
        escalate.receiver);
  v.key({.name = "after",
         .min = ns(minutes(1)),
         .max = ns(std::chrono::hours(24)),
         .doc = "delay before escalation"},
        escalate.after);
}

template <typename Visitor>
void describe(Visitor& v, DeadmanSpec& deadman) {
  using std::chrono::hours;
  using std::chrono::seconds;
  v.key({.name = "receiver",
         .type = OptionType::Receiver,
         .required = true,
         .doc = "a monitor that alerts when heartbeats stop"},
        deadman.receiver);
  v.key({.name = "interval",
         .min = ns(seconds(10)),
         .max = ns(hours(24)),
         .doc = "time between heartbeats"},
        deadman.interval);
}

template <typename Visitor>
void describe(Visitor& v, WindowSpec& window) {
  v.key({.name = "nodes",
         .type = OptionType::Node,
         .required = true,
         .doc = "exempt from repairs and alerts"},
        window.nodes);
  v.key({.name = "weekdays",
         .doc = "the days on which it begins; default: all",
         .words = {"monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"}},
        window.weekdays);
  v.key({.name = "times", .required = true, .doc = "local times, such as `02:00-04:00`"},
        window.times);
  v.key({.name = "location", .doc = "the time zone, such as `Europe/Berlin`"}, window.location);
}

template <typename Visitor>
void describe(Visitor& v, RouteSpec& route) {
  using std::chrono::hours;
  using std::chrono::minutes;
  v.key({.name = "receiver", .type = OptionType::Receiver, .required = true, .doc = "gets alerts"},
        route.receiver);
  v.key({.name = "group_wait",
         .max = ns(minutes(1)),
         .doc = "how long to collect alerts into one message"},
        route.group_wait);
  v.key({.name = "warn_after",
         .max = ns(hours(24)),
         .doc = "a warning is sent if its fault lasts this long"},
        route.warn_after);
  v.key({.name = "repeat_interval",
         .max = ns(hours(24 * 30)),
         .doc = "repeat an open, unacknowledged alert after this; `0s`: never"},
        route.repeat_interval);
  v.part("escalate", "escalation of unacknowledged critical alerts", route.escalate, false);
  v.key({.name = "group_by",
         .doc = "group alerts by service; `[]`: across all services",
         .words = {"service"}},
        route.group_by);
  v.key({.name = "inhibit",
         .doc = "the alert for an unreachable host or a down service replaces its nodes' alerts; "
                "`[]`: send all",
         .words = {"host", "service"}},
        route.inhibit);
}

}  // namespace fettle::core
