#include "core/repair/at_hand.h"

#include <algorithm>
#include <set>

#include "core/health/assignment.h"
#include "core/health/liveness.h"
#include "core/health/troubles.h"
#include "core/model/allow.h"
#include "core/model/unit_name.h"
#include "core/model/impossible_steps.h"
#include "core/repair/parts.h"
#include "core/repair/refusals.h"
#include "core/repair/restarts.h"
#include "core/repair/slow_restart.h"
#include "core/repair/start_obstacles.h"
#include "core/repair/unwatched_units.h"
#include "core/state/report_codec.h"

namespace fettle::core {
namespace {

bool has_node_on(const State& state, const std::string& host) {
  return std::ranges::any_of(state.spec.services, [&](const ServiceSpec& service) {
    return std::ranges::any_of(service.nodes,
                               [&](const NodeSpec& node) { return runs_on(node, host); });
  });
}

/// The member may be asked to do the step; `has_node`: on its own host.
bool may_come_to(const State& state, const StepSpec& step, const std::string& member,
                 bool has_node) {
  if (!step.on.empty()) return step.on == member;
  if (step.node.empty()) return has_node;
  const NodeSpec* node = spec_of(state, step.node);
  return node != nullptr && runs_on(*node, member);
}

/// The problems that a member would have without these things.
std::set<HostProblem> things_of(const NeededThings& needed) {
  using enum HostProblem::Kind;
  std::set<HostProblem> things;
  for (const ReceiverSpec& receiver : needed.receivers) things.insert({Receiver, receiver.name});
  for (const std::string& program : needed.programs) things.insert({Program, program});
  for (const std::string& secret : needed.secrets) things.insert({Secret, secret});
  for (const std::string& file : needed.files) things.insert({File, file});
  for (const std::string& zone : needed.zones) things.insert({TimeZone, zone});
  return things;
}

/// Each as a unit of its user and program alone, since an argument may be a secret.
void add_restart_programs(const State& state, const std::string& member,
                          std::set<std::string>& programs) {
  for (const ServiceSpec& service : state.spec.services) {
    for (const NodeSpec& node : service.nodes) {
      const RestartCommand command = restart_command_of(node.unit);
      if (node.host != member || command.argv.empty()) continue;
      programs.insert(unit_of_command({command.user, {command.argv.front()}}));
    }
  }
}

/// Level 1 has no containers.
void add_containers(const State& state, const std::string& member, std::set<HostProblem>& things) {
  for (const ServiceSpec& service : state.spec.services) {
    for (const NodeSpec& node : service.nodes) {
      if (!runs_on(node, member)) continue;
      for (const PartSpec& part : parts_of(node)) {
        if (part.host != member || !is_container(part.unit)) continue;
        things.insert({HostProblem::Kind::Container, part.unit});
      }
    }
  }
}

/// What the member needs to ask nodes something, beside these secrets.
void add_access(const State& state, const std::string& member, std::set<std::string> secrets,
                NeededThings& needed) {
  std::set<std::string> files;
  for (const ServiceSpec& service : state.spec.services) {
    const bool looks = std::ranges::any_of(service.nodes, [&](const NodeSpec& node) {
      return looks_at(state.nodes.at(node.name), member);
    });
    if (!looks) continue;
    const AccessSpec& access = service.access;
    if (!access.auth.secret.empty()) secrets.insert(access.auth.secret);
    for (const std::string& file : {access.tls.ca, access.tls.client_cert, access.tls.client_key}) {
      if (!file.empty()) files.insert(file);
    }
  }
  needed.secrets.assign(secrets.begin(), secrets.end());
  needed.files.assign(files.begin(), files.end());
}

using Lacks = std::map<Concern, std::vector<std::string>>;  // by what is missing: the words for it

/// Nodes that name a unit are restarted when they die, if their host allows it.
void add_forbidden_units(const State& state, Lacks& lacks) {
  for (const ServiceSpec& service : state.spec.services) {
    for (const NodeSpec& node : service.nodes) {
      const bool heard = std::ranges::all_of(parts_of(node), [&](const PartSpec& part) {
        const auto host = state.members.find(part.host);
        return host != state.members.end() && !host->second.incarnation.empty();
      });
      if (service.builtin != BuiltIn::Restart || node.unit.empty() || !heard) continue;
      const auto why = why_no_restart(state, node.name);
      if (!why || why->code != Code::Refused) continue;
      lacks[{.trouble = Trouble::Lacks, .thing = "unit/" + node.name}].push_back(
          "could not restart " + node.name + " if it died now: " + why->what);
    }
  }
}

/// Whether the cluster opens an incident for a problem that needs no look at the spec. That of an
/// unwatched unit is opened by update_host_troubles().
bool always_matters(const State& state, HostProblem::Kind kind) {
  using enum HostProblem::Kind;
  return kind == Behind || kind == Certificate ||
         (kind == Disk && state.level >= kGateHostReports) ||
         (kind == OpenPorts && state.level >= kGateClosedPorts) ||
         (kind == Freeze && state.level >= kGateOwnRepair) ||
         (kind == Trigger && state.level >= kGateTriggers);
}

void add_problems(const State& state, const MemberFacts& member, Lacks& lacks) {
  if (member.report.problems.empty()) return;
  std::set<HostProblem> needed = things_of(needed_at(state, member.name));
  add_containers(state, member.name, needed);
  for (const auto& [problem, why] : member.report.problems) {
    if (needed.contains(problem) || always_matters(state, problem.kind))
      lacks[about_problem(member.name, problem)].push_back(why);
  }
}

void add_slowness(const State& state, const MemberFacts& member, Lacks& lacks) {
  if (state.level < kGateRequestJudge || !is_live(state, member.name)) return;
  for (const auto& [slow, text] : member.report.slow)
    lacks[about_slowness(slow)].push_back(slow_warning(state, slow, text));
}

/// A member's disk, its start obstacles and its unwatched units each keep one incident while their
/// texts change, so that a turn for the worse is not announced as solved.
void update_host_troubles(Applying& ap, const MemberFacts& member, Lacks& lacks) {
  const auto keep = [&](const Concern& about, const std::string& text, Severity severity) {
    lacks[about] = {text};
    open_trouble(ap, about, text, severity);
    update_trouble(ap, about, text, severity);
  };
  const HostProblem disk{HostProblem::Kind::Disk};
  if (const std::string* text = find_entry(member.report.problems, disk)) {
    const bool is_full = !member.report.full_disk.empty();
    keep(about_problem(member.name, disk), *text, is_full ? Severity::Critical : Severity::Warning);
  }
  for (const auto& [problem, text] : member.report.problems) {
    if (ap.state.level >= kGateUnwatchedUnits && problem.kind == HostProblem::Kind::Unwatched)
      keep(about_problem(member.name, problem), text, Severity::Critical);
  }
  const std::string obstacles = start_obstacle_alert(ap.state, member);
  if (obstacles.empty()) return;
  keep({.trouble = Trouble::Lacks, .thing = "obstacles/" + member.name}, obstacles,
       Severity::Warning);
}

/// The text of a host's trouble ends with what Fettle does meanwhile, which is over then.
std::string solved_text(const State& state, const Concern& about) {
  const std::optional<HostProblem> problem = problem_of(about);
  if (problem && problem->kind == HostProblem::Kind::Unwatched)
    return problem->name + " runs with Fettle again";
  const std::string text = words_of(state, about);
  const bool of_host =
      problem == HostProblem{HostProblem::Kind::Disk} || about.thing.starts_with("obstacles/");
  return "Solved: " + (of_host ? text.substr(0, text.rfind(". Fettle ")) : text);
}

}  // namespace

NeededThings needed_at(const State& state, const std::string& member) {
  NeededThings needed{.receivers = state.spec.receivers, .programs = {}};
  const bool has_node = has_node_on(state, member);
  std::set<std::string> programs, secrets;
  const auto add = [&](const Declared& act, const Options& input) {
    const std::string user = text_option(input, "user");
    if (act.what == Uses::Program && is_plain_path(act.uses))
      programs.insert(user.empty() ? act.uses : unit_of_command({user, {act.uses}}));
    const std::string secret = act.what == Uses::Url ? text_option(input, "secret") : "";
    if (!secret.empty()) secrets.insert(secret);
  };
  for (const PlaybookSpec& playbook : state.spec.playbooks) {
    for (const StepSpec& step : playbook.steps) {
      if (!may_come_to(state, step, member, has_node)) continue;
      add(step.declared, step.input);
      add(step.compensate.declared, step.compensate.input);
    }
  }
  for (const RolloutSpec& rollout : state.spec.rollouts) {
    const StepSpec& step = rollout.change.step;
    const ServiceSpec* service = find_service(state.spec, rollout.service);
    const bool own = service != nullptr &&
                     std::ranges::any_of(service->nodes,
                                         [&](const auto& node) { return runs_on(node, member); });
    if (!may_come_to(state, step, member, own)) continue;
    add(step.declared, step.input);
    add(step.compensate.declared, step.compensate.input);
  }
  add_restart_programs(state, member, programs);
  needed.programs.assign(programs.begin(), programs.end());
  add_access(state, member, std::move(secrets), needed);
  const auto facts = state.members.find(member);
  if (facts == state.members.end() || facts->second.role != MemberRole::Voter) return needed;
  std::set<std::string> zones;
  for (const WindowSpec& window : state.spec.maintenance) zones.insert(window.location);
  for (const DrillSpec& drill : state.spec.drills) zones.insert(drill.location);
  needed.zones.assign(zones.begin(), zones.end());
  return needed;
}

void tell_lacks(Applying& ap) {
  follow_unwatched_units(ap);
  Lacks lacks;
  add_forbidden_units(ap.state, lacks);
  for (const auto& [what, why] : foreseen_refusals(ap.state))
    lacks[{.trouble = Trouble::Lacks, .thing = "allow/" + what}].push_back(why);
  if (ap.state.level >= kGateTrueReports) {
    for (const ImpossibleStep& one : impossible_steps(ap.state.spec))
      lacks[{.trouble = Trouble::Lacks, .thing = "step/" + one.name}].push_back(one.name + ": " +
                                                                                one.why);
  }
  for (const auto& [name, facts] : ap.state.members) {
    add_problems(ap.state, facts, lacks);
    add_slowness(ap.state, facts, lacks);
    if (ap.state.level >= kGateStartObstacles) update_host_troubles(ap, facts, lacks);
  }
  std::vector<Concern> over, recovered;
  for (const auto& [about, id] : ap.state.troubles) {
    if (about.trouble != Trouble::Lacks && about.trouble != Trouble::Slow) continue;
    const auto now = lacks.find(about);
    if (about.trouble == Trouble::Slow && ap.state.level >= kGateRestartInPlace) {
      // Its cause and its outlook may change while it lasts.
      if (now == lacks.end()) {
        recovered.push_back(about);
      } else if (std::ranges::count(now->second, words_of(ap.state, about)) == 0) {
        keep_warning(ap, about, now->second.front());
      }
      continue;
    }
    // The sentence on a unit is the engine's own, and another version may have written it.
    const bool own_words = ap.state.level >= kGateFreeWording &&
                           (about.thing.starts_with("unit/") || about.thing.starts_with("allow/") ||
                            about.thing.starts_with("step/"));
    if (own_words && now != lacks.end()) {
      update_trouble(ap, about, now->second.front(), ap.state.incidents.at(id).severity);
    }
    const std::string& said = ap.state.incidents.at(id).reason;
    const bool same =
        now != lacks.end() && std::ranges::find(now->second, said) != now->second.end();
    if (!same) over.push_back(about);
  }
  for (const Concern& about : recovered)
    close_trouble(ap, about, end_of_slow_warning(service_part_of(about)));
  for (const Concern& about : over) close_trouble(ap, about, solved_text(ap.state, about));
  for (const auto& [about, said] : lacks) open_trouble(ap, about, said.front());
}

}  // namespace fettle::core
