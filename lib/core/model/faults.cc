#include "core/model/faults.h"

#include "core/model/ip_range.h"

namespace fettle::core {
namespace {

constexpr const char* kSystemctl = "/usr/bin/systemctl";
constexpr const char* kLoad = "fettle-drill-load.service";
constexpr const char* kTimer = "fettle-drill-end.timer";
/// So many requests are at the node at a time.
constexpr const char* kLoadAtOnce = "64";

std::string seconds_of(Duration length) {
  return std::to_string(std::chrono::ceil<std::chrono::seconds>(length + kFaultGrace).count()) +
         "s";
}

/// Packets to this address alone, if it is a numeric one; other hosts may use the same port.
std::string only_to(const std::string& host) {
  if (!is_ip_range(host) || host.contains('/')) return "";
  return (host.contains(':') ? "ip6 daddr " : "ip daddr ") + host + " ";
}

/// A table of its own, which nobody else writes to; `rule`: what becomes of packets to the port.
/// They are met before anything sends them on, to a container for instance.
HostProgram lose_packets(const FaultOrder& order, const std::string& rule) {
  const std::string port = std::to_string(order.address.port);
  return {{"/usr/sbin/nft",
           "table inet fettle_drill\n"
           "delete table inet fettle_drill\n"
           "table inet fettle_drill {\n"
           "  set ports { type inet_service; flags timeout; elements = { " +
               port + " timeout " + seconds_of(order.lasts) +
               " }; }\n"
               "  chain arriving {\n"
               "    type filter hook prerouting priority -150; policy accept;\n"
               "    " +
               only_to(order.address.host) + "tcp dport @ports " + rule +
               "\n"
               "  }\n"
               "}"}};
}

HostProgram forget_end() { return {{kSystemctl, "stop", kTimer}, true}; }

/// systemd itself ends the fault then, whatever becomes of this member.
std::vector<HostProgram> ended_by_systemd(const FaultOrder& order, const char* verb,
                                          const std::string& option, HostProgram fault) {
  std::vector<std::string> timer{"/usr/bin/systemd-run",
                                 "--quiet",
                                 "--collect",
                                 "--unit=fettle-drill-end",
                                 "--on-active=" + seconds_of(order.lasts),
                                 "--timer-property=AccuracySec=1s",
                                 kSystemctl,
                                 verb,
                                 option,
                                 order.unit};
  return {forget_end(), {std::move(timer)}, std::move(fault)};
}

std::string quoted(const std::string& text) {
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
      quoted(order.model) + "}";
  return {{"/usr/bin/systemd-run", "--quiet", "--collect", "--unit=fettle-drill-load",
           "--property=RuntimeMaxSec=" + seconds_of(order.lasts), "/usr/bin/curl", "--silent",
           "--parallel", "--parallel-immediate", "--parallel-max", kLoadAtOnce, "--output",
           "/dev/null", "--header", "Content-Type: application/json", "--data", body,
           "http://" + to_string(order.address) + "/v1/completions?[1-100000]"}};
}

}  // namespace

bool needs_unit(Fault fault) { return fault != Fault::Drop && fault != Fault::Delay; }

std::string why_not_order(const FaultOrder& order) {
  constexpr std::uint16_t kPortMin = 1024;
  if (order.lasts <= Duration{0} || order.lasts > std::chrono::hours(1)) {
    return "a fault lasts up to 1h";
  }
  return order.address.port < kPortMin ? "no fault is made at a port below 1024" : "";
}

std::string why_not_fault(const AllowList& allow, Fault fault, const std::string& unit) {
  if (!needs_unit(fault)) {
    return allows(allow, "nftables", "") ? "" : "its allow-list has no `nftables: true`";
  }
  if (!is_unit(unit)) return "the node has no `unit`";
  return allows(allow, "units", unit) ? "" : "its allow-list (allow.units) does not hold " + unit;
}

std::vector<HostProgram> begins(const FaultOrder& order) {
  switch (order.fault) {
    case Fault::Stop:
      return ended_by_systemd(order, "start", "--no-block",
                              {{kSystemctl, "stop", "--no-block", order.unit}});
    case Fault::Kill:
      return {{{kSystemctl, "kill", "--signal=KILL", order.unit}}};
    case Fault::Freeze:
      return ended_by_systemd(order, "kill", "--signal=CONT",
                              {{kSystemctl, "kill", "--signal=STOP", order.unit}});
    case Fault::Drop:
      return {lose_packets(order, "drop")};
    case Fault::Delay:  // TCP sends them again after a while
      return {lose_packets(order, "numgen random mod 10 < 4 drop")};
    case Fault::Load:
      break;
  }
  return {load(order)};
}

std::vector<HostProgram> ends(const FaultOrder& order) {
  switch (order.fault) {
    case Fault::Stop:
    case Fault::Kill:
      return {{{kSystemctl, "start", "--no-block", order.unit}}, forget_end()};
    case Fault::Freeze:
      return {{{kSystemctl, "kill", "--signal=CONT", order.unit}, true}, forget_end()};
    case Fault::Drop:
    case Fault::Delay:
      return {{{"/usr/sbin/nft", "table inet fettle_drill\ndelete table inet fettle_drill"}}};
    case Fault::Load:
      break;
  }
  return {{{kSystemctl, "stop", kLoad}, true}};
}

}  // namespace fettle::core
