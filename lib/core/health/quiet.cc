#include "core/health/quiet.h"

#include <algorithm>
#include <utility>

#include "core/health/at_directors.h"
#include "core/health/liveness.h"
#include "core/state/in_place.h"
#include "core/state/maintained_hosts.h"
#include "core/state/run_facts.h"

namespace fettle::core {
namespace {

QuietTime quiet_for(const State& state, Duration length, std::string by, std::string reason) {
  const auto length_ms = std::chrono::duration_cast<std::chrono::milliseconds>(length);
  return {state.now + length, WallTime{state.wall.ms + length_ms.count()}, std::move(by),
          std::move(reason)};
}

const WindowSpec* find_window(const State& state, const std::string& name) {
  const auto& windows = state.spec.maintenance;
  const auto found = std::ranges::find(windows, name, &WindowSpec::name);
  return found == windows.end() ? nullptr : &*found;
}

/// How a silence names what may share its name with another: `node/chat`.
constexpr const char* kNode = "node/";
constexpr const char* kService = "service/";

bool is_silenced_as(const State& state, const char* kind, const std::string& name) {
  if (state.silences.empty()) return false;
  return state.silences.contains(name) || state.silences.contains(kind + name);
}

/// `chat` of `node/chat`.
std::string bare(const std::string& name) {
  return name.starts_with(kNode) || name.starts_with(kService) ? name.substr(name.find('/') + 1)
                                                               : name;
}

/// The name under which it is silenced: with its kind only where that is needed.
Result<std::string> silence_name(const State& state, const std::string& asked) {
  const std::string name = bare(asked);
  const bool service = find_service(state.spec, name) != nullptr;
  const bool node = state.nodes.contains(name);
  const bool known = asked.starts_with(kNode)      ? node
                     : asked.starts_with(kService) ? service
                                                   : node || service;
  if (!known) return fail(Code::NotFound, "no node or service named " + asked);
  if (!node || !service) return name;
  if (asked != name) return asked;
  return fail(Code::Invalid, name + " is a node and a service. Say which one: " + kNode + name +
                                 " or " + kService + name);
}

/// The node is down, and a director at which nobody took it out still sends to it. An older look
/// counts too: each try to take it out there would else end the page, and begin a new one.
bool still_hurts(const State& state, const std::string& name, const NodeState& node) {
  if (node.verdict != Verdict::Down) return false;
  return std::ranges::any_of(node.holds, [&](const auto& held) {
    const auto& [host, hold] = held;
    if (hold.set != ServerAdmin::Ready || !is_live(state, host)) return false;
    const DirectorView* view = readable_view(state, host, node.service);
    if (view == nullptr) return false;
    const auto server = view->servers.find(name);
    return server != view->servers.end() && server->second.admin == ServerAdmin::Ready &&
           server->second.sends;
  });
}

/// The trouble is one that a host has while it is off or reboots.
bool follows_from_maintenance(const State& state, const Concern& about) {
  if (about.trouble == Trouble::Discovery) {
    const ServiceSpec* service = find_service(state.spec, about.service);
    return service != nullptr && is_host_quiet(state, service->discover.host);
  }
  return is_host_quiet(state, about.host) &&
         (about.trouble == Trouble::Member || about.trouble == Trouble::Director ||
          about.trouble == Trouble::Restarted);
}

}  // namespace

bool is_silenced(const State& state, const std::string& service) {
  return is_silenced_as(state, kService, service);
}

std::optional<Hold> window_hold(const State& state, const std::string& node) {
  for (const auto& [name, open] : state.windows) {
    const WindowSpec* window = find_window(state, name);
    if (window == nullptr) continue;
    if (std::ranges::find(window->nodes, node) == window->nodes.end()) continue;
    return Hold{Rule::Maintenance,
                "the maintenance window " + name + " is open until " + to_string(open.wall_until),
                open.until};
  }
  return std::nullopt;
}

bool is_quiet(const State& state, const std::string& node) {
  const auto found = state.nodes.find(node);
  const bool service = found != state.nodes.end() && is_silenced(state, found->second.service);
  return service || is_silenced_as(state, kNode, node) || window_hold(state, node).has_value() ||
         is_on_quiet_host(state, node);
}

bool is_of_quiet_node(const State& state, IncidentId id) {
  if (state.silences.empty() && state.windows.empty() && state.maintained.empty()) return false;
  return std::ranges::any_of(state.troubles, [&](const auto& trouble) {
    const Concern& about = trouble.first;
    return trouble.second == id &&
           (is_silenced(state, about.service) || follows_from_maintenance(state, about) ||
            (!about.node.empty() && is_quiet(state, about.node)));
  });
}

ClientAnswer silence(Applying& ap, const command::Silence& command) {
  if (command.length.count() <= 0) {
    return refused(Code::Invalid, "a silence needs an end: add --for 2h");
  }
  const Result<std::string> name = silence_name(ap.state, command.name);
  if (!name) return refused(name.error());
  const QuietTime quiet = quiet_for(ap.state, command.length, who_said(command.by), command.reason);
  const std::string until = to_string(quiet.wall_until);
  ap.state.silences.insert_or_assign(*name, quiet);
  touch_all(ap);
  return {.text = "nobody is alerted for " + *name + " until " + until +
                  ". To end that: fettle silence remove " + *name};
}

ClientAnswer end_silence(Applying& ap, const command::EndSilence& command) {
  touch_all(ap);
  const auto name = silence_name(ap.state, command.name);
  if (ap.state.silences.erase(command.name) + ap.state.silences.erase(name.value_or("")) > 0) {
    return {.text = command.name + " is not silenced any more"};
  }
  return refused(Code::NotFound, command.name + " is not silenced. What is: fettle silence list");
}

ClientAnswer window_opened(Applying& ap, const command::WindowOpened& command) {
  if (find_window(ap.state, command.name) == nullptr || command.length.count() <= 0) return {};
  ap.state.windows.insert_or_assign(command.name, quiet_for(ap.state, command.length, "", ""));
  touch_all(ap);
  return {};
}

ClientAnswer window_closed(Applying& ap, const command::WindowClosed& command) {
  if (ap.state.windows.erase(command.name) > 0) touch_all(ap);
  return {};
}

bool end_quiet_times(State& state) {
  const auto is_over = [&](const auto& one) { return one.second.until <= state.now; };
  return std::erase_if(state.silences, is_over) + std::erase_if(state.windows, is_over) > 0;
}

Time quiet_due(const State& state) {
  Time due = kNever;
  for (const auto& [name, quiet] : state.silences) due = std::min(due, quiet.until);
  for (const auto& [name, quiet] : state.windows) due = std::min(due, quiet.until);
  return due;
}

bool is_hushed(const State& state, const Incident& incident) {
  if (incident.node.empty()) {
    return is_silenced(state, incident.service) || is_service_paused(state, incident.service) ||
           is_of_quiet_node(state, incident.id);
  }
  const auto node = state.nodes.find(incident.node);
  const bool by_person = node != state.nodes.end() && kept_out_by_person(node->second) &&
                         !still_hurts(state, incident.node, node->second);
  const bool stopped =
      node != state.nodes.end() && (is_planned_stop(node->second) || node->second.intended_stop);
  const bool planned = by_person || stopped || is_restarting_in_place(state, incident.node) ||
                       is_planned_work(state, incident);
  return planned || is_quiet(state, incident.node);
}

}  // namespace fettle::core
