#include "group/agent_rights.h"

#include <utility>

#include "core/engine/usable.h"

namespace fettle::group {
namespace {

/// It changes something, or shows more than people look at.
bool needs_leave(const wire::Frame& frame) {
  if (const auto* read = std::get_if<wire::ReadState>(&frame)) {
    using Part = wire::ReadState::Part;
    return read->part == Part::Kv || read->part == Part::File;
  }
  return std::holds_alternative<wire::Forward>(frame) ||
         std::holds_alternative<wire::ChangeMembers>(frame) ||
         std::holds_alternative<wire::HandOver>(frame);
}

/// Access that would outlast the agent's own.
bool gives_access(const core::Command& command) {
  return std::holds_alternative<core::command::CreateToken>(command) ||
         std::holds_alternative<core::command::Join>(command);
}

}  // namespace

Status AgentRights::may_ask(const std::string& agent, const wire::Frame& frame) const {
  if (needs_leave(frame) && !may_write(agent)) {
    return fail(Code::Refused, "clients of the agent " + agent +
                                   " may only look. Ask a voter, or add `agents_may_write: [" +
                                   agent + "]` under `cluster` in the voters' files");
  }
  const auto* forward = std::get_if<wire::Forward>(&frame);
  if (forward != nullptr &&
      (!core::is_clients(forward->command) || gives_access(forward->command))) {
    return fail(Code::Refused, "an agent's client may not ask for this: ask a voter");
  }
  return {};
}

core::Command asked_on(const std::string& agent, core::Command command) {
  std::visit(
      [&]<typename T>(T& one) {
        if constexpr (requires { one.by; }) {
          one.by = core::who_said(one.by) + " on " + agent;
        }
      },
      command);
  return command;
}

}  // namespace fettle::group
