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
  v.key({.name = "count", .max = 100, .doc = "further attempts after the first"}, retry.count);
  v.key({.name = "delay", .max = ns(std::chrono::hours(1)), .doc = "before the second attempt"},
        retry.delay);
  v.key({.name = "backoff",
         .type = OptionType::Factor,
         .min = 1000,
         .max = 10'000,
         .doc = "each pause is the one before times this"},
        retry.backoff_permille);
}

template <typename Visitor>
void describe(Visitor& v, PartSpec& part) {
  v.key({.name = "host",
         .type = OptionType::Member,
         .required = true,
         .doc = "the member on that machine"},
        part.host);
  v.key({.name = "unit",
         .type = OptionType::Unit,
         .required = true,
         .doc = "its unit of systemd there, which Fettle may restart"},
        part.unit);
  v.key({.name = "gpus",
         .doc = "the GPUs that it uses there, by number or UUID; else all of that machine"},
        part.gpus);
}

template <typename Visitor>
void describe(Visitor& v, NodeSpec& node) {
  v.key({.name = "address", .required = true, .doc = "host:port, its own in the service"},
        node.address);
  v.key({.name = "host", .type = OptionType::Member, .doc = "the member on its machine"},
        node.host);
  v.key({.name = "zone", .doc = "its failure domain"}, node.zone);
  v.key({.name = "server",
         .type = OptionType::ServerName,
         .doc = "its name at the director, if that is not its own"},
        node.server);
  v.key({.name = "unit",
         .type = OptionType::Unit,
         .doc = "its unit of systemd on that host, which Fettle may restart"},
        node.unit);
  v.key(
      {.name = "role",
       .doc = "active: it gets traffic; standby: it is kept warm, and takes the place of one that "
              "fails",
       .words = {"active", "standby"}},
      node.role);
  v.list("parts", "the machines that it runs on, if these are several", node.parts, false);
  v.later({"ports"});
}

template <typename Visitor>
void describe(Visitor& v, ProbeSpec& probe) {
  using std::chrono::hours;
  using std::chrono::milliseconds;
  v.kind("kind", KindTable::Probe, probe.kind, probe.options);
  v.key({.name = "class", .doc = "which fault it speaks for; these are voted on apart"},
        probe.fault_class);
  v.key({.name = "affects", .doc = "the worst verdict that its failures may give"}, probe.affects);
  v.key({.name = "interval",
         .min = ns(milliseconds(10)),
         .max = ns(hours(24)),
         .doc = "from one look to the next"},
        probe.interval);
  v.key({.name = "timeout",
         .min = ns(milliseconds(10)),
         .max = ns(hours(1)),
         .doc = "a look without an answer has failed then"},
        probe.timeout);
  v.key({.name = "fall", .min = 1, .max = 100, .doc = "failures in a row that make it bad"},
        probe.fall);
  v.key({.name = "rise", .min = 1, .max = 100, .doc = "passes in a row that make it well"},
        probe.rise);
  v.key({.name = "start_period",
         .max = ns(hours(24)),
         .doc = "how long a node may take to start: until then nobody is told"},
        probe.start_period);
  v.key({.name = "pass",
         .type = OptionType::Condition,
         .doc = "what an answer must be, instead of what the kind expects"},
        probe.pass);
  v.key({.name = "warn", .type = OptionType::Condition, .doc = "an answer that makes it degraded"},
        probe.warn);
}

template <typename Visitor>
void describe(Visitor& v, TrafficSpec& traffic) {
  v.kind("kind", KindTable::Director, traffic.kind, traffic.options);
  v.key({.name = "hosts",
         .type = OptionType::Member,
         .doc = "members beside these directors; else the voters whose `allow` holds them"},
        traffic.hosts);
  v.key({.name = "drain_timeout",
         .min = ns(std::chrono::seconds(1)),
         .max = ns(std::chrono::hours(24)),
         .doc = "planned work waits so long for a node's last answers"},
        traffic.drain_timeout);
}

template <typename Visitor>
void describe(Visitor& v, ModelSpec& model) {
  v.key({.name = "id", .doc = "the model that its nodes are to name; another one is a fault"},
        model.id);
  v.key({.name = "revision",
         .doc = "the model's revision, as its nodes are to tell it; another one is a fault"},
        model.revision);
}

template <typename Visitor>
void describe(Visitor& v, AuthSpec& auth) {
  v.key({.name = "type", .doc = "how Fettle shows who it is when it asks a node"}, auth.type);
  v.key({.name = "name", .type = OptionType::Header, .doc = "of `header`: the header's name"},
        auth.name);
  v.key({.name = "secret",
         .type = OptionType::Secret,
         .doc = "its name: a token, `user:password`, or the header's value"},
        auth.secret);
}

template <typename Visitor>
void describe(Visitor& v, TlsSpec& tls) {
  v.key({.name = "ca",
         .type = OptionType::File,
         .required = true,
         .doc = "the certificates that are trusted, as PEM, on each member"},
        tls.ca);
  v.key({.name = "server_name",
         .doc = "the name in the nodes' certificates; else the host of each node's address"},
        tls.server_name);
  v.key({.name = "client_cert",
         .type = OptionType::File,
         .doc = "a certificate to show to the nodes, on each member"},
        tls.client_cert);
  v.key({.name = "client_key", .type = OptionType::File, .doc = "its key"}, tls.client_key);
}

inline constexpr std::uint32_t kNodesMax = 5000;

template <typename Visitor>
void describe(Visitor& v, ServiceSpec& service) {
  using std::chrono::milliseconds;
  using std::chrono::seconds;
  v.key({.name = "engine", .doc = "what its nodes run: it brings the probes (etc/engines/)"},
        service.engine);
  v.part("model", "what they serve", service.model, false);
  v.part("auth", "how they let themselves be asked", service.access.auth, false);
  v.part("tls", "they are asked over TLS", service.access.tls, false);
  v.key({.name = "headers",
         .doc = "of each request to them, `{X-Tenant: probe}`",
         .map_of = MapOf::Headers},
        service.access.headers);
  v.list("nodes", "what serves it", service.nodes, true);
  v.list("probes", "beside those of its engine; one of the same name changes that", service.probes,
         false);
  v.part("traffic", "how requests reach the nodes; without it they are only watched",
         service.traffic, false);
  v.key({.name = "min_healthy",
         .max = kNodesMax,
         .doc = "no act may lower the healthy nodes in service below this"},
        service.min_healthy);
  v.key(
      {.name = "max_isolated", .max = kNodesMax, .doc = "nodes that may be out of traffic at once"},
      service.max_isolated);
  v.key({.name = "observers",
         .min = 1,
         .max = 7,
         .doc = "members that watch each node; else three, or all if there are fewer"},
        service.observers);
  v.key({.name = "confirm_gap",
         .min = ns(milliseconds(1)),
         .max = ns(seconds(60)),
         .doc = "from a look that failed to the next"},
        service.confirm_gap);
  v.key({.name = "hang_after",
         .min = ns(seconds(1)),
         .max = ns(std::chrono::hours(24)),
         .doc = "a node hangs if requests wait there and none moves for so long; else the load "
                "balancer's response timeout, or 10m"},
        service.hang_after);
  v.key({.name = "builtin",
         .doc = "what is done with a dead node that no playbook takes; restart: it is taken out of "
                "traffic too, and needs a `unit`"},
        service.builtin);
  v.key({.name = "failback",
         .doc = "a node whose place a standby took is the next standby (swap), or returns; manual: "
                "it waits for `fettle restore`"},
        service.failback);
  v.part("slo", "what it promises: `fettle slo` says how much of that is kept", service.slo, false);
  v.later({"max_isolated_percent", "capacity", "slow_start", "isolate_last", "discover"});
}

template <typename Visitor>
void describe(Visitor& v, TriggerSpec& trigger) {
  v.key({.name = "verdict", .doc = "the node has just this one; manual: only a person starts it"},
        trigger.verdict);
  v.key({.name = "services", .type = OptionType::Service, .doc = "of these only; else of all"},
        trigger.services);
  v.key({.name = "class", .doc = "only faults of these classes", .words = words_of<FaultClass>()},
        trigger.classes);
  v.key({.name = "reason",
         .doc = "only faults with these outcomes of a look",
         .words = words_of<Outcome>()},
        trigger.reasons);
  v.key({.name = "probe", .doc = "only faults that these probes found"}, trigger.probes);
  v.key({.name = "for",
         .max = ns(std::chrono::hours(24)),
         .doc = "once the node has been so for this long"},
        trigger.lasts);
}

template <typename Visitor>
void describe(Visitor& v, CapSpec& limits) {
  using std::chrono::hours;
  v.key({.name = "max_attempts",
         .max = 1000,
         .doc = "runs within `window`; then the next playbook that matches is taken"},
        limits.max_attempts);
  v.key({.name = "group",
         .doc = "runs for one node count, or for all nodes of one service",
         .words = {"node", "service"}},
        limits.group);
  v.key({.name = "window",
         .min = ns(std::chrono::seconds(1)),
         .max = ns(hours(24 * 30)),
         .doc = "the time in which they count"},
        limits.window);
  v.key({.name = "deadline", .max = ns(hours(24 * 7)), .doc = "a run that takes longer has failed"},
        limits.deadline);
}

template <typename Visitor>
void describe(Visitor& v, ThrottleSpec& throttle) {
  v.key({.name = "once_within",
         .max = ns(std::chrono::hours(24 * 30)),
         .doc = "no second run begins within this time"},
        throttle.once_within);
  v.key({.name = "group_by",
         .doc = "for each node, or each service; else for all together",
         .words = {"node", "service"}},
        throttle.group_by);
}

template <typename Visitor>
void describe(Visitor& v, ConcurrencySpec& concurrency) {
  v.key({.name = "group",
         .doc = "runs for nodes of one service count, or all of this playbook",
         .words = {"service", "playbook"}},
        concurrency.group);
  v.key({.name = "max", .max = 1000, .doc = "runs at once"}, concurrency.max);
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
  v.key({.name = "if", .type = OptionType::Condition, .doc = "else the step is skipped"},
        step.when);
  v.key({.name = "node",
         .type = OptionType::Node,
         .doc = "whom it is for, if that is not the node that the playbook takes"},
        step.node);
  v.key({.name = "on",
         .type = OptionType::Member,
         .doc = "the member that does it; else the one on the node's `host`"},
        step.on);
  v.key({.name = "timeout",
         .min = ns(milliseconds(10)),
         .max = ns(hours(24)),
         .doc = "of each attempt"},
        step.timeout);
  v.part("retry", "what follows a failed attempt", step.retry, false);
  v.key({.name = "on_failure",
         .doc = "after the last attempt",
         .words = {"escalate", "continue", "abort", "pause", "rollback"}},
        step.on_failure);
  v.part("compensate", "what takes the step back if a later one fails", step.compensate, false);
  v.later({"parallel"});
}

template <typename Visitor>
void describe(Visitor& v, VerifySpec& verify) {
  v.key({.name = "probe", .required = true, .doc = "after the last step the node must pass it"},
        verify.probe);
  v.key({.name = "count", .min = 1, .max = 100, .doc = "so often in a row"}, verify.count);
  v.key({.name = "within",
         .min = ns(std::chrono::seconds(1)),
         .max = ns(std::chrono::hours(24)),
         .doc = "else the run has failed"},
        verify.within);
}

template <typename Visitor>
void describe(Visitor& v, FailureSpec& failure) {
  v.key({.name = "rollback", .doc = "a run that fails takes back what its steps did"},
        failure.rollback);
  v.key({.name = "notify",
         .type = OptionType::Receiver,
         .doc = "who is told of each run that failed"},
        failure.notify);
}

template <typename Visitor>
void describe(Visitor& v, PlaybookSpec& playbook) {
  v.key({.name = "mode",
         .doc = "observe: only write down what would be done; approve: ask a person first"},
        playbook.mode);
  v.key({.name = "priority", .max = 1'000'000, .doc = "of several that match the highest is taken"},
        playbook.priority);
  v.part("trigger", "which nodes it takes", playbook.trigger, true);
  v.key({.name = "conditions", .type = OptionType::Condition, .doc = "all of them must hold"},
        playbook.conditions);
  v.list("steps", "what is done, one after the other", playbook.steps, true);
  v.part("throttle", "how soon it may run again", playbook.throttle, false);
  v.part("concurrency", "how many runs of it there may be", playbook.concurrency, false);
  v.part("limits", "how often it is tried, and for how long", playbook.limits, false);
  v.part("verify", "what shows that the repair has helped", playbook.verify, false);
  v.part("on_failure", "what follows a run that failed", playbook.on_failure, false);
}

template <typename Visitor>
void describe(Visitor& v, ReceiverSpec& receiver) {
  v.kind("kind", KindTable::Receiver, receiver.kind, receiver.options);
  v.part("retry", "what follows a message that did not arrive", receiver.retry, false);
}

template <typename Visitor>
void describe(Visitor& v, EscalationSpec& escalate) {
  using std::chrono::minutes;
  v.key({.name = "receiver",
         .type = OptionType::Receiver,
         .required = true,
         .doc = "who is told too if nobody acknowledges a critical page"},
        escalate.receiver);
  v.key({.name = "after",
         .min = ns(minutes(1)),
         .max = ns(std::chrono::hours(24)),
         .doc = "once it has stood for so long"},
        escalate.after);
}

template <typename Visitor>
void describe(Visitor& v, DeadmanSpec& deadman) {
  using std::chrono::hours;
  using std::chrono::seconds;
  v.key({.name = "receiver",
         .type = OptionType::Receiver,
         .required = true,
         .doc = "a monitor that raises the alarm when it hears nothing"},
        deadman.receiver);
  v.key({.name = "interval",
         .min = ns(seconds(10)),
         .max = ns(hours(24)),
         .doc = "from one heartbeat to the next"},
        deadman.interval);
}

template <typename Visitor>
void describe(Visitor& v, WindowSpec& window) {
  v.key({.name = "nodes",
         .type = OptionType::Node,
         .required = true,
         .doc = "they are not repaired in it, and page nobody"},
        window.nodes);
  v.key({.name = "weekdays",
         .doc = "the days on which it begins; else every day",
         .words = {"monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"}},
        window.weekdays);
  v.key({.name = "times",
         .required = true,
         .doc = "from when to when, as clocks show it there: `02:00-04:00`"},
        window.times);
  v.key({.name = "location", .doc = "the time zone, such as `Europe/Berlin`"}, window.location);
}

template <typename Visitor>
void describe(Visitor& v, RouteSpec& route) {
  using std::chrono::hours;
  using std::chrono::minutes;
  v.key({.name = "receiver", .type = OptionType::Receiver, .required = true, .doc = "who is told"},
        route.receiver);
  v.key({.name = "group_wait",
         .max = ns(minutes(1)),
         .doc = "messages of one service wait so long for each other"},
        route.group_wait);
  v.key({.name = "warn_after",
         .max = ns(hours(24)),
         .doc = "a warning is sent if its fault still stands then"},
        route.warn_after);
  v.key({.name = "repeat_interval",
         .max = ns(hours(24 * 30)),
         .doc = "a page that still stands and that nobody acknowledged is sent again after this; "
                "`0s`: it is not"},
        route.repeat_interval);
  v.part("escalate", "who else is told of a critical page that nobody acknowledges", route.escalate,
         false);
  v.key({.name = "group_by",
         .doc = "messages of one service leave together; `[]`: those of all services do",
         .words = {"service"}},
        route.group_by);
  v.key({.name = "inhibit",
         .doc = "the page of a lost host, or of a service that is down, takes the place of its "
                "nodes' own; `[]`: each has its own",
         .words = {"host", "service"}},
        route.inhibit);
}

}  // namespace fettle::core
