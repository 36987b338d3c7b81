#include "core/repair/refusals.h"

#include "core/model/allow.h"
#include "core/model/expression.h"
#include "core/model/ip_range.h"
#include "core/model/playbook_traits.h"
#include "core/model/template.h"
#include "core/model/unit_name.h"
#include "core/model/urls.h"
#include "core/repair/attempts.h"
#include "core/repair/playbook_values.h"

namespace fettle::core {
namespace {

/// It ends the run if its host refuses it.
bool matters(const State& state, const std::string& node, const StepSpec& step) {
  if (step.on_failure == OnFailure::Continue) return false;
  return step.when.empty() || holds(step.when, look_up(state, node, nullptr));
}

/// The same for one step; it goes by what the host last told of itself.
std::string correction_of(const State& state, const NodeSpec& node, const StepSpec& step) {
  const Declared& act = step.declared;
  const std::string& uses = act.what == Uses::Unit && act.uses.empty() ? node.unit : act.uses;
  const auto host = state.members.find(step.on.empty() ? node.host : step.on);
  const bool listed = act.what == Uses::Program || act.what == Uses::Unit;
  if (!listed || uses.empty() || host == state.members.end()) return "";
  if (const auto missing = missing_entry(host->second.allow, act.allow, uses)) {
    const auto& [word, value] = *missing;
    return ", or add " + value + " to allow." + word + " on " + host->first;
  }
  const std::string* lack =
      find_entry(host->second.report.problems, {HostProblem::Kind::Program, uses});
  return lack == nullptr ? "" : " (" + host->first + " " + *lack + ")";
}

}  // namespace

std::string correction_of(const State& state, const std::string& name,
                          const PlaybookSpec& playbook) {
  if (is_builtin(playbook.origin)) return "";
  for (const StepSpec& step : playbook.steps) {
    const NodeSpec* node = spec_of(state, step.node.empty() ? name : step.node);
    if (node == nullptr || !matters(state, name, step)) continue;
    const std::string how = correction_of(state, *node, step);
    if (how.empty()) continue;
    return "correct step `" + step.id + "` of the playbook `" + playbook.name + "`" + how;
  }
  return "";
}

Status check_input_allowed(const MemberFacts& host, const Options& input) {
  const auto refusal = [&](const std::string& word, const std::string& value) {
    return fail(Code::Refused,
                "the allow-list of " + host.name + " (allow." + word + ") does not hold " + value);
  };
  const std::string user = text_option(input, "user");
  if (!user.empty() && !allows(host.allow, "users", user)) return refusal("users", user);
  for (const auto& [name, value] : texts_option(input, "env")) {
    if (!allows(host.allow, "env", name)) return refusal("env", name);
  }
  const auto url = parts_of_url(text_option(input, "url"));
  if (!url) return {};
  const std::string& at = url->at.host;
  const auto ranges = host.allow.find("http");
  if (ranges == host.allow.end())
    return at == "localhost" || (is_ip_range(at) && is_hosts_own(at)) ? refusal("http", at)
                                                                      : Status{};
  const auto holds_it = [&](const std::string& range) { return is_in_range(at, range); };
  return !is_ip_range(at) || std::ranges::any_of(ranges->second, holds_it) ? Status{}
                                                                           : refusal("http", at);
}

namespace {

/// Null: it has not told its allow-list.
const MemberFacts* heard_member(const State& state, const std::string& name) {
  const auto host = state.members.find(name);
  return host == state.members.end() || host->second.incarnation.empty() ? nullptr : &host->second;
}

/// A voter itself reports a program that it could not run. An agent does not know the playbooks.
Status check_step(const State& state, const NodeSpec& taken, const StepSpec& step) {
  const NodeSpec* node = step.node.empty() ? &taken : spec_of(state, step.node);
  const MemberFacts* host =
      node == nullptr ? nullptr : heard_member(state, step.on.empty() ? node->host : step.on);
  if (host == nullptr) return {};
  const bool runs_at_agent = state.level >= kGateAgentPrograms && host->role == MemberRole::Agent &&
                             step.declared.what == Uses::Program;
  if ((step.declared.what == Uses::Unit && !step.declared.uses.empty()) ||
      step.input.contains("user") || runs_at_agent)
    FETTLE_CHECK(check_allowed(*host, step.declared));
  Options input = step.input;
  const auto url = fill(text_option(input, "url"), look_up(state, node->name, nullptr));
  input["url"] = url.value_or("");
  FETTLE_CHECK(check_input_allowed(*host, input));
  return step.declared.what == Uses::Url && url ? check_url(state.spec, *host, input) : Status{};
}

void add_refusals(const State& state, const ServiceSpec& service, const NodeSpec& node,
                  Texts& refusals) {
  const auto add = [&](const std::string& what, const Status& allowed) {
    constexpr std::size_t kTextBytesMax = 300;
    if (allowed) return;
    const std::string& why = allowed.error().what;
    std::string& text = refusals.emplace(what, what + " would be refused: " + why).first->second;
    // Each host needs an edit of its own.
    if (state.level >= kGatePlainAlerts && !text.contains(why) && text.size() < kTextBytesMax)
      text += "; " + why;
  };
  const MemberFacts* host = heard_member(state, node.host);
  for (const PlaybookSpec& playbook : state.spec.playbooks) {
    if (!is_for_service(playbook, service.name)) continue;
    for (const StepSpec& step : playbook.steps)
      add("playbooks." + playbook.name + "." + step.id, check_step(state, node, step));
    add("playbooks." + playbook.name + ".trigger", check_trigger_allowed(state, node, playbook));
  }
  for (const ProbeSpec& probe : service.probes) {
    const std::vector<std::string> command = list_option(probe.options, "command");
    if (host == nullptr || command.empty()) continue;
    add("probes." + probe.name, check_allowed(*host, {.allow = "exec", .uses = command.front()}));
    add("probes." + probe.name, check_input_allowed(*host, probe.options));
  }
}

}  // namespace

Status check_trigger_allowed(const State& state, const NodeSpec& node,
                             const PlaybookSpec& playbook) {
  const MemberFacts* host = heard_member(state, node.host);
  if (host == nullptr || playbook.trigger.file.empty()) return {};
  return check_allowed(*host, {.allow = "logs", .uses = playbook.trigger.file});
}

Texts foreseen_refusals(const State& state) {
  Texts refusals;
  if (state.level < kGateTriggers) return refusals;
  for (const ServiceSpec& service : state.spec.services) {
    for (const NodeSpec& node : service.nodes) add_refusals(state, service, node, refusals);
  }
  return refusals;
}

}  // namespace fettle::core
