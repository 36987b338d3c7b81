// AgentRights: what a voter does for an agent's link. Agents run on the machines that are broken
// into first, so by default one may report, answer, and read what people look at. Its clients may
// take the nodes of its own host out of traffic and back, within the limits. They write anything
// else only if the voters' files name it (`cluster: {agents_may_write: [lb1]}`). The log says from
// where. Pure.
#pragma once

#include <set>
#include <string>

#include "core/state/command.h"
#include "group/wire.h"

namespace fettle::group {

class AgentRights {
 public:
  AgentRights() = default;
  explicit AgentRights(std::set<std::string> writers) : writers_(std::move(writers)) {}

  /// An error says why the voter does not do what the frame asks for.
  Status may_ask(const core::State& state, const std::string& agent,
                 const wire::Frame& frame) const;
  /// Such an agent may also read secrets (api::Reading).
  bool may_write(const std::string& agent) const { return writers_.contains(agent); }

 private:
  std::set<std::string> writers_;
};

/// The same command; who asked for it did so on the agent's host.
core::Command asked_on(const std::string& agent, core::Command command);

}  // namespace fettle::group
