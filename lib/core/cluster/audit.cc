#include "core/cluster/audit.h"

#include <algorithm>

#include "base/text.h"
#include "core/cluster/tokens.h"

namespace fettle::core {
namespace {

/// A command as a person would type it. Empty: it is not audited.
struct AsTyped {
  using Text = std::string;
  static Text number(auto id) { return std::to_string(id.value); }
  static Text of_service(const Text& name) { return name.empty() ? "" : " --service " + name; }

  Text operator()(const command::ApplySpec&) const { return "apply"; }
  Text operator()(const command::Rollback& c) const {
    return "rollback " + std::to_string(c.revision);
  }
  Text operator()(const command::Isolate& c) const { return "isolate " + c.node; }
  Text operator()(const command::Restore& c) const { return "restore " + c.node; }
  Text operator()(const command::Maintain& c) const { return "maintain " + c.node; }
  Text operator()(const command::MaintainHost& c) const { return "maintain --host " + c.host; }
  Text operator()(const command::RestoreHost& c) const { return "restore --host " + c.host; }
  Text operator()(const command::Freeze& c) const { return "freeze" + of_service(c.service); }
  Text operator()(const command::Unfreeze& c) const { return "unfreeze" + of_service(c.service); }
  Text operator()(const command::Cancel& c) const { return "cancel " + number(c.run); }
  Text operator()(const command::Retry& c) const { return "retry " + number(c.run); }
  Text operator()(const command::Proceed& c) const {
    return (c.awaited == Awaits::Approval ? "approve " : "resume ") + number(c.run);
  }
  Text operator()(const command::Restart& c) const { return "restart " + few(c.names); }
  Text operator()(const command::Stop& c) const { return "stop " + c.name; }
  Text operator()(const command::Start& c) const { return "start " + c.name; }
  Text operator()(const command::RunPlaybook& c) const {
    return "run " + c.playbook + " --node " + c.node;
  }
  Text operator()(const command::Acknowledge& c) const { return "ack " + number(c.incident); }
  Text operator()(const command::Resolve& c) const { return "resolve " + number(c.incident); }
  Text operator()(const command::Silence& c) const { return "silence add " + c.name; }
  Text operator()(const command::EndSilence& c) const { return "silence remove " + c.name; }
  Text operator()(const command::SteerRollout& c) const {
    return "rollout " + Text(to_string(c.order)) + " " + c.rollout;
  }
  Text operator()(const command::SteerDrill& c) const {
    return (c.stops ? "drill stop " : "drill start ") + c.drill;
  }
  Text operator()(const command::KvPut& c) const { return "kv put " + c.key; }
  Text operator()(const command::KvDelete& c) const { return "kv delete " + c.key; }
  Text operator()(const command::LeaseGrant& c) const { return "lease grant " + c.name; }
  Text operator()(const command::LeaseRelease& c) const { return "lease release " + c.name; }
  Text operator()(const command::CreateToken& c) const {
    return (c.joins ? "member invite " : "token create ") + c.name + " --role " +
           Text(c.joins ? to_string(*c.joins) : to_string(c.role));
  }
  Text operator()(const command::RevokeToken& c) const { return "token revoke " + c.name; }
  Text operator()(const command::Join&) const { return "join"; }
  Text operator()(const command::RenewCertificate&) const { return "cert renew"; }
  Text operator()(const command::RevokeKeys& c) const {
    const Text which = c.former ? " except the key " : " only the key ";
    return "cert revoke " + c.member + (c.key.empty() ? "" : which + c.key);
  }
  Text operator()(const command::Accept& c) const { return "accept " + c.name; }
  Text operator()(const command::Note& c) const { return c.what; }
  Text operator()(const auto&) const { return ""; }
};

/// A refused command may hold any text.
std::string for_audit(const std::string& text) {
  constexpr std::size_t kBytesMax = 256;
  return beginning(printable(text), kBytesMax);
}

void add_options(AuditLine& line, const Command& command) {
  std::visit(
      [&](const auto& one) {
        if constexpr (requires { one.force; }) line.what += one.force ? " --force" : "";
        if constexpr (requires { one.cut_requests; })
          line.what += one.cut_requests ? " --cut-requests" : "";
        if constexpr (requires { one.removal; })
          line.what += one.removal == command::Removal::Refuse ? "" : " --prune";
        if constexpr (requires { one.length; }) {
          if (one.length.count() > 0) line.what += " --for " + to_string(one.length);
        }
        if constexpr (requires { one.reason; }) line.why = for_audit(one.reason);
      },
      command);
}

/// Programs and hosts ask for these, as often as they like.
bool is_routine(const Command& command) {
  return std::holds_alternative<command::KvPut>(command) ||
         std::holds_alternative<command::KvDelete>(command) ||
         std::holds_alternative<command::LeaseGrant>(command) ||
         std::holds_alternative<command::LeaseRelease>(command) ||
         std::holds_alternative<command::Join>(command) ||
         std::holds_alternative<command::RenewCertificate>(command);
}

/// True: the caller has had its lines of this minute, and the newest one counts this write.
bool is_only_counted(std::vector<AuditLine>& lines, const Caller& caller, Time now) {
  AuditLine* newest = nullptr;
  std::size_t own = 0;
  for (AuditLine& line : lines | std::views::reverse) {
    if (now - line.at >= std::chrono::minutes(1)) break;
    if (line.caller == caller && own++ == 0) newest = &line;
  }
  if (own < kRoutineLinesPerMinute) return false;
  ++newest->more;
  return true;
}

/// The oldest line of the caller with the most lines, so that nobody can push out those of others.
/// A refused one goes first: it changed nothing, and must not push out a write that did.
void drop_a_line(std::vector<AuditLine>& lines) {
  std::map<std::string_view, std::size_t> counts;
  for (const AuditLine& line : lines) ++counts[line.caller.who];
  lines.erase(std::ranges::max_element(lines, {}, [&](const AuditLine& line) {
    return std::pair(counts[line.caller.who], !line.refusal.empty());
  }));
}

std::string audit_sentence(const AuditLine& line) {
  const Caller& by = line.caller;
  return by.who + " (from " + by.from + ", at " + by.member +
         (by.token.empty() ? "" : ", token " + by.token) + ") " +
         (line.refusal.empty() ? "asked for: " : "was refused: ") + line.what +
         (line.why.empty() ? "" : ". Reason: " + line.why);
}

}  // namespace

void keep_in_audit(Applying& ap, const LogEntry& entry, const ClientAnswer& answer) {
  const Caller& by = entry.caller;
  if (by.who.empty()) return;
  AuditLine line{.index = ap.index,
                 .at = ap.state.now,
                 .wall = ap.state.wall,
                 .caller = {for_audit(by.who), for_audit(by.from), for_audit(token_id(by.token)),
                            for_audit(by.member)},
                 .what = for_audit(std::visit(AsTyped{}, entry.command)),
                 .refusal = answer.ok ? "" : for_audit(answer.text)};
  if (line.what.empty()) return;
  add_options(line, entry.command);
  if (answer.ok && std::holds_alternative<command::ApplySpec>(entry.command)) {
    line.what += " (revision " + std::to_string(answer.number) + ")";
  }
  const bool routine = is_routine(entry.command);
  std::vector<AuditLine>& lines = routine ? ap.state.audit.routine : ap.state.audit.orders;
  if (routine && is_only_counted(lines, line.caller, line.at)) return;
  ap.happened({.kind = "audit.write", .reason = audit_sentence(line)});
  if (lines.size() >= (routine ? kAuditRoutineKept : kAuditOrdersKept)) drop_a_line(lines);
  lines.push_back(std::move(line));
}

}  // namespace fettle::core
