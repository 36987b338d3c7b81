#include "group/agent_rights.h"

#include <optional>
#include <utility>

#include "base/text.h"
#include "core/engine/usable.h"
#include "core/repair/parts.h"

namespace fettle::group {
namespace {

constexpr std::size_t kNameShown = 100;  // bytes of a name that may be any text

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

/// An order to take a node out of traffic, or to give it back.
struct TrafficOrder {
  std::string node;
  bool force = false;
};

std::optional<TrafficOrder> traffic_order_in(const wire::Frame& frame) {
  namespace command = core::command;
  const auto* forward = std::get_if<wire::Forward>(&frame);
  if (forward == nullptr) return std::nullopt;
  if (const auto* one = std::get_if<command::Isolate>(&forward->command))
    return TrafficOrder{one->node, one->force};
  if (const auto* one = std::get_if<command::Restore>(&forward->command))
    return TrafficOrder{one->node, one->force};
  if (const auto* one = std::get_if<command::Maintain>(&forward->command))
    return TrafficOrder{one->node};
  return std::nullopt;
}

/// An order to begin or to end the maintenance of that host, without force.
bool is_for_own_host(const wire::Frame& frame, const std::string& agent) {
  const auto* forward = std::get_if<wire::Forward>(&frame);
  if (forward == nullptr) return false;
  if (const auto* one = std::get_if<core::command::MaintainHost>(&forward->command))
    return one->host == agent && !one->force;
  const auto* one = std::get_if<core::command::RestoreHost>(&forward->command);
  return one != nullptr && one->host == agent;
}

/// For an agent that `agents_may_write` does not name.
Status check_own_node(const core::State& state, const std::string& agent,
                      const wire::Frame& frame) {
  const auto refuse = [&](const std::string& why) {
    return fail(Code::Refused, why + "clients of the agent " + agent +
                                   " may only read, and drain, maintain or restore its own nodes. "
                                   "Ask a voter, or add `agents_may_write: [" +
                                   agent + "]` under `cluster` in the voters' files");
  };
  if (is_for_own_host(frame, agent)) return {};
  const auto order = traffic_order_in(frame);
  if (!order) return refuse("");
  if (order->force) return refuse("--force is not allowed here: ");
  if (!state.nodes.contains(order->node))
    return fail(Code::NotFound, "no node named " + printable(beginning(order->node, kNameShown)));
  const core::NodeSpec& node = *core::spec_of(state, order->node);
  if (core::runs_on(node, agent)) return {};
  return refuse(node.host.empty() ? "the spec gives " + node.name + " no `host`, and "
                                  : node.name + " runs on " + node.host + ", and ");
}

}  // namespace

Status AgentRights::may_ask(const core::State& state, const std::string& agent,
                            const wire::Frame& frame) const {
  if (needs_leave(frame) && !may_write(agent)) return check_own_node(state, agent, frame);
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
