#include "actions/fault_programs.h"

#include "base/text.h"
#include "core/model/ip_range.h"

namespace fettle::actions {
namespace {

using core::Fault;
using core::FaultOrder;

constexpr const char* kNft = "/usr/sbin/nft";
constexpr const char* kLoad = "fettle-drill-load.service";
constexpr const char* kTimer = "fettle-drill-end.timer";
/// So many requests are at the node at a time.
constexpr const char* kLoadAtOnce = "64";

std::string seconds_of(core::Duration length) {
  return std::to_string(
             std::chrono::ceil<std::chrono::seconds>(length + core::kFaultGrace).count()) +
         "s";
}

/// Packets to this address alone, if it is a numeric one; other hosts may use the same port.
std::string only_to(const std::string& host) {
  if (!core::is_ip_range(host) || host.contains('/')) return "";
  return (host.contains(':') ? "ip6 daddr " : "ip daddr ") + host + " ";
}

std::string chain_at(const std::string& hook, const std::string& rule) {
  return "  chain at_" + hook + " {\n    type filter hook " + hook +
         " priority -150; policy accept;\n    " + rule + "\n  }\n";
}

/// A table of its own, which nobody else writes to; `fate`: what becomes of packets to the port.
/// Each packet meets one rule, once.
HostProgram lose_packets(const FaultOrder& order, const std::vector<std::string>& of_container,
                         const std::string& fate) {
  const std::string rule = "tcp dport @ports " + fate;
  std::string chains;
  if (of_container.empty()) {
    // Before anything sends them on. The host's own packets may never reach `prerouting`.
    const std::string to = only_to(order.address.host);
    chains = chain_at("prerouting", "iif != lo " + to + rule) +
             chain_at("output", (to.empty() ? "oif lo " : to) + rule);
  } else {
    // Only the bridge sees the packets of other containers.
    chains = chain_at("postrouting", "ip daddr { " + joined(of_container, ", ") + " } " + rule);
  }
  const std::string table =
      std::string("table ") + (of_container.empty() ? "inet" : "bridge") + " fettle_drill";
  return {{kNft, table + "\ndelete " + table + "\n" + table +
                     " {\n  set ports { type inet_service; flags timeout; elements = { " +
                     std::to_string(order.address.port) + " timeout " + seconds_of(order.lasts) +
                     " }; }\n" + chains + "}"}};
}

HostProgram forget_end() { return {.argv = {kSystemctl, "stop", kTimer}, .may_fail = true}; }

/// systemd runs `end` in time, whatever becomes of this member.
std::vector<HostProgram> ended_by_timer(const FaultOrder& order, const Argv& fault,
                                        const Argv& end) {
  Argv timer{"/usr/bin/systemd-run",
             "--quiet",
             "--collect",
             "--unit=fettle-drill-end",
             "--on-active=" + seconds_of(order.lasts),
             "--timer-property=AccuracySec=1s"};
  timer.insert(timer.end(), end.begin(), end.end());
  return {forget_end(), {.argv = std::move(timer)}, {.argv = fault}};
}

std::string json_string(const std::string& text) {
  std::string json = "\"";
  for (const char c : text) {
    if (c == '"' || c == '\\') json += '\\';
    json += c;
  }
  return json + '"';
}

/// More long answers than it can give at a time.
HostProgram load(const FaultOrder& order) {
  const std::string body =
      R"({"prompt":"Count from one to five hundred in words.","max_tokens":512,)"
      R"("stream":true,"model":)" +
      json_string(order.model) + "}";
  return {{"/usr/bin/systemd-run", "--quiet", "--collect", "--unit=fettle-drill-load",
           "--property=RuntimeMaxSec=" + seconds_of(order.lasts), "/usr/bin/curl", "--silent",
           "--parallel", "--parallel-immediate", "--parallel-max", kLoadAtOnce, "--output",
           "/dev/null", "--header", "Content-Type: application/json", "--data", body,
           "http://" + to_string(order.address) + "/v1/completions?[1-100000]"}};
}

}  // namespace

std::vector<HostProgram> begins(const FaultOrder& order, const UnitCommands& unit) {
  switch (order.fault) {
    case Fault::Stop:
      return ended_by_timer(order, unit.stop, unit.start);
    case Fault::Kill:
      return {{.argv = unit.kill}};
    case Fault::Freeze:
      return ended_by_timer(order, unit.freeze, unit.thaw);
    case Fault::Drop:
      return {lose_packets(order, unit.addresses, "drop")};
    case Fault::Delay:  // TCP sends them again after a while
      return {lose_packets(order, unit.addresses, "numgen random mod 10 < 4 drop")};
    case Fault::Load:
      break;
  }
  return {load(order)};
}

std::vector<HostProgram> ends(const FaultOrder& order, const UnitCommands& unit) {
  switch (order.fault) {
    case Fault::Stop:
    case Fault::Kill:
      return {{.argv = unit.start}, forget_end()};
    case Fault::Freeze:
      if (unit.thaw.empty()) return {forget_end()};
      return {{.argv = unit.thaw, .may_fail = true}, forget_end()};
    case Fault::Drop:
    case Fault::Delay:
      return {{.argv = {kNft, "table inet fettle_drill\ndelete table inet fettle_drill"}},
              {.argv = {kNft, "delete table bridge fettle_drill"}, .may_fail = true}};
    case Fault::Load:
      break;
  }
  return {{.argv = {kSystemctl, "stop", kLoad}, .may_fail = true}};
}

}  // namespace fettle::actions
