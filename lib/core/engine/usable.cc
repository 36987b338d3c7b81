#include "core/engine/usable.h"

#include <algorithm>
#include <set>
#include <type_traits>

#include "base/check.h"
#include "base/text.h"
#include "core/model/expression.h"
#include "core/repair/limits.h"
#include "core/repair/own_playbooks.h"
#include "core/state/codec.h"

namespace fettle::core {
namespace {

template <typename T, typename... Of>
constexpr bool is_any_of = (std::is_same_v<T, Of> || ...);

std::unexpected<Error> invalid(std::string what) { return fail(Code::Invalid, std::move(what)); }

/// An archive (base/bytes.h) that goes through every field and keeps what is out of bounds.
class FieldCheck {
 public:
  [[maybe_unused]] static constexpr bool kReading = false;
  static constexpr std::uint32_t level = kEveryField;

  FieldCheck(std::size_t text_max, bool one_line) : text_max_(text_max), one_line_(one_line) {}

  template <typename... T>
  void operator()(const T&... values) {
    (check(values), ...);
  }
  Status found() const { return wrong_.empty() ? Status{} : Status{invalid(wrong_)}; }

 private:
  template <typename T>
    requires std::is_arithmetic_v<T> || std::is_enum_v<T>
  void check(T) {}
  void check(const std::string& text) {
    if (text.size() > text_max_) {
      wrong_ = "a text is longer than " + std::to_string(text_max_) + " bytes";
    } else if (one_line_ && has_control(text)) {
      wrong_ = "a text holds a line break or another control character";
    }
  }
  template <typename Rep, typename Period>
  void check(std::chrono::duration<Rep, Period> length) {
    if (length > kLengthMax || length < -kLengthMax) wrong_ = "a length of time is over 20 years";
  }
  template <typename Tag>
  void check(const Id<Tag>&) {}
  template <typename T>
  void check(const std::vector<T>& values) {
    for (const auto& value : values) check(value);
  }
  template <typename T>
  void check(const std::set<T>& values) {
    for (const auto& value : values) check(value);
  }
  template <typename K, typename V>
  void check(const std::map<K, V>& values) {
    for (const auto& [key, value] : values) {
      check(key);
      check(value);
    }
  }
  template <typename T>
  void check(const std::optional<T>& value) {
    if (value) check(*value);
  }
  template <typename... T>
  void check(const std::variant<T...>& value) {
    std::visit([this](const auto& held) { this->check(held); }, value);
  }
  template <typename T>
    requires std::is_class_v<T>
  void check(const T& value) {
    fields(*this, const_cast<T&>(value));  // NOLINT(cppcoreguidelines-pro-type-const-cast)
  }

  std::size_t text_max_;
  bool one_line_;
  std::string wrong_;
};

template <typename T>
Status within(const T& value, std::size_t text_max, bool one_line) {
  FieldCheck bounds(text_max, one_line);
  bounds(value);
  return bounds.found();
}

/// Every one has a name, and a name of its own.
template <typename T>
Status check_names(const std::vector<T>& all, const std::string& what,
                   std::set<std::string>& taken) {
  for (const T& one : all) {
    if (!is_name(one.name)) return invalid("'" + one.name + "' is not a valid name of a " + what);
    if (!taken.insert(one.name).second) return invalid("two " + what + "s named " + one.name);
  }
  return {};
}

/// `text` may be empty: there is none.
Status check_condition(const std::string& whose, const std::string& text) {
  const auto read = text.empty() ? std::nullopt : std::optional(Expression::read(text));
  if (!read || *read) return {};
  return invalid(whose + " has the condition `" + text + "`: " + read->error().what);
}

Status check_probe(const ServiceSpec& service, const ProbeSpec& probe) {
  FETTLE_CHECK(check_condition("the probe " + probe.name, probe.pass));
  FETTLE_CHECK(check_condition("the probe " + probe.name, probe.warn));
  const bool times = probe.interval > Duration{0} && probe.timeout > Duration{0} &&
                     probe.start_period >= Duration{0};
  if (times && probe.fall > 0 && probe.rise > 0) return {};
  return invalid("the probe " + probe.name + " of " + service.name +
                 " needs an interval, a timeout, `fall` and `rise`");
}

Status check_service(const ServiceSpec& service, std::set<std::string>& nodes) {
  FETTLE_CHECK(check_names(service.nodes, "node", nodes));
  if (service.discover.from != NodeSource::Spec && !service.nodes.empty()) {
    return invalid(service.name + " has both `nodes` and `discover`");
  }
  for (const NodeSpec& node : service.nodes) {
    if (node.role == NodeRole::Leaving) return invalid(node.name + " leaves: no spec says that");
    if (node.parts.size() > kPartsMax) return invalid(node.name + " has too many parts");
  }
  std::set<std::string> probes;
  FETTLE_CHECK(check_names(service.probes, "probe", probes));
  for (const ProbeSpec& probe : service.probes) FETTLE_CHECK(check_probe(service, probe));
  return {};
}

Status check_step(const PlaybookSpec& playbook, const StepSpec& step) {
  const std::string name = "the step " + step.id + " of " + playbook.name;
  if (step.action.empty()) return invalid(name + " has no action");
  if (step.timeout < Duration{0} || step.retry.delay < Duration{0}) {
    return invalid(name + " has a time below zero");
  }
  FETTLE_CHECK(check_condition(name, step.when));
  if (std::max(encode(step.input).size(), encode(step.compensate.input).size()) >
      kStepInputBytesMax) {
    return invalid(name + ": its input is larger than " + std::to_string(kStepInputBytesMax) +
                   " bytes");
  }
  return {};
}

Status check_playbook(const PlaybookSpec& playbook) {
  if (is_reserved(playbook.name) || playbook.origin != Origin::File) {
    return invalid(playbook.name + " is a name of Fettle's own");
  }
  if (playbook.steps.empty() || playbook.steps.size() > kStepsMax) {
    return invalid("the playbook " + playbook.name + " needs 1 to " + std::to_string(kStepsMax) +
                   " steps");
  }
  for (const std::string& condition : playbook.conditions) {
    FETTLE_CHECK(check_condition("the playbook " + playbook.name, condition));
  }
  for (const StepSpec& step : playbook.steps) FETTLE_CHECK(check_step(playbook, step));
  return {};
}

Status check_rollout(const Spec& spec, const RolloutSpec& rollout) {
  const std::string name = "the rollout " + rollout.name;
  const StepSpec& change = rollout.change.step;
  if (change.action.empty()) return invalid(name + " has no change");
  if (find_service(spec, rollout.service) == nullptr) return invalid(name + " has no service");
  if (!at_a_time(rollout.share, 1)) return invalid(name + " has no `share` of the nodes");
  if (shares_of(rollout).empty()) return invalid(name + " has `steps` that do not rise up to 100%");
  const Duration least = std::min(rollout.verify.lasts, rollout.verify.warm_up);
  if (least < Duration{0} || change.timeout < Duration{0} || change.retry.delay < Duration{0}) {
    return invalid(name + " has a time below zero");
  }
  if (std::max(encode(change.input).size(), encode(change.compensate.input).size()) <=
      kStepInputBytesMax) {
    return {};
  }
  return invalid(name + ": its input is larger than " + std::to_string(kStepInputBytesMax) +
                 " bytes");
}

Status check_spec(const Spec& spec) {
  for (const Does does : kOwnDeeds) {
    const auto step = spec.own.find(does);
    const bool declared = step != spec.own.end() && step->second.declared.means.does == does;
    if (!declared) return invalid("the spec does not say with what Fettle acts");
  }
  std::set<std::string> services;
  std::set<std::string> nodes;
  std::set<std::string> playbooks;
  std::set<std::string> receivers;
  FETTLE_CHECK(check_names(spec.services, "service", services));
  for (const ServiceSpec& service : spec.services) FETTLE_CHECK(check_service(service, nodes));
  FETTLE_CHECK(check_names(spec.playbooks, "playbook", playbooks));
  for (const PlaybookSpec& playbook : spec.playbooks) {
    FETTLE_CHECK(check_playbook(playbook));
  }
  FETTLE_CHECK(check_names(spec.receivers, "receiver", receivers));
  for (const std::string& told :
       {spec.route.receiver, spec.route.escalate.receiver, spec.deadman.receiver}) {
    if (told.empty() || receivers.contains(told)) continue;
    return invalid("there is no receiver named " + told);
  }
  std::set<std::string> rollouts;
  FETTLE_CHECK(check_names(spec.rollouts, "rollout", rollouts));
  for (const RolloutSpec& rollout : spec.rollouts) FETTLE_CHECK(check_rollout(spec, rollout));
  std::set<std::string> drills;
  FETTLE_CHECK(check_names(spec.drills, "drill", drills));
  for (const DrillSpec& drill : spec.drills) {
    if (find_service(spec, drill.service) == nullptr) {
      return invalid("the drill " + drill.name + " has no service");
    }
    if (drill.lasts <= Duration{0}) return invalid("the drill " + drill.name + " takes no time");
  }
  std::set<std::string> windows;
  return check_names(spec.maintenance, "maintenance window", windows);
}

/// Most members' words are bounded enough by their texts.
template <typename T>
Status check_word(const T&) {
  return {};
}
Status check_word(const command::ReportOpinions& report) {
  constexpr std::size_t kQuestionsMax = (static_cast<std::size_t>(enum_last(FaultClass{})) + 1) *
                                        (static_cast<std::size_t>(enum_last(From{})) + 1);
  for (const Opinion& opinion : report.opinions) {
    if (!is_name(opinion.node)) return invalid("an opinion about what is no node's name");
    if (opinion.firings.size() > kEventPlaybooksMax)
      return fail(Code::Invalid, "an opinion has too many firings");
    if (opinion.diagnosis.longest_text() > Diagnosis::kTextBytesMax)
      return fail(Code::Invalid, "a diagnosis is too long");
    if (opinion.classes.size() > kQuestionsMax) {
      return invalid("an opinion answers a question twice");
    }
    const bool too_large = std::ranges::any_of(opinion.classes, [](const ClassOpinion& said) {
      return said.host.text.size() > HostReport::kTextBytesMax ||
             said.host.gpus.size() > HostReport::kGpusMax;
    });
    if (too_large) return invalid("a host's report is too large");
    for (const ClassOpinion& said : opinion.classes) {
      if (said.agreement.result && bounded(said.agreement).result != said.agreement.result) {
        return invalid("a canary's result is too large");
      }
    }
  }
  return {};
}
Status check_word(const command::TaskFinished& answer) {
  if (encode(answer.result).size() <= kAnswerBytesMax) return {};
  return invalid("an answer is larger than " + std::to_string(kAnswerBytesMax) + " bytes");
}
Status check_word(const command::Heard& heard) {
  for (const auto& answer : heard.answers) FETTLE_CHECK(check_word(answer));
  for (const auto& report : heard.opinions) FETTLE_CHECK(check_word(report));
  return {};
}
Status check_word(const command::UpdateMembers& update) {
  for (const MemberFacts& facts : update.facts) FETTLE_CHECK(check_facts(facts));
  return {};
}

}  // namespace

bool is_clients(const Command& command) {
  namespace c = command;
  return std::visit(
      []<typename T>(const T&) {
        return is_any_of<T, c::ApplySpec, c::Isolate, c::Restore, c::Maintain, c::Freeze,
                         c::Unfreeze, c::Cancel, c::Retry, c::Proceed, c::Restart, c::RunPlaybook,
                         c::KvPut, c::KvDelete, c::LeaseGrant, c::LeaseRenew, c::LeaseRelease,
                         c::Acknowledge, c::Resolve, c::Silence, c::EndSilence, c::SteerRollout,
                         c::SteerDrill, c::Rollback, c::CreateToken, c::RevokeToken, c::Join,
                         c::RenewCertificate, c::RevokeKeys, c::Note, c::Accept, c::Stop, c::Start,
                         c::MaintainHost, c::RestoreHost>;
      },
      command);
}

Status check_usable(const Command& command) {
  if (std::holds_alternative<command::KvPut>(command)) return {};  // cluster/kv.h has its bounds
  const auto* apply = std::get_if<command::ApplySpec>(&command);
  if (apply == nullptr) {
    const bool clients = is_clients(command);
    FETTLE_CHECK(within(command, clients ? kSaidBytesMax : kReportedBytesMax, clients));
    return std::visit([](const auto& word) { return check_word(word); }, command);
  }
  FETTLE_CHECK(within(apply->by, kSaidBytesMax, true));
  FETTLE_CHECK(within(apply->spec, kSpecTextBytesMax, false));
  return check_spec(apply->spec);
}

Status check_client(const std::string& client) { return within(client, kSaidBytesMax, true); }

Status check_facts(const MemberFacts& facts) {
  const std::size_t most =
      facts.role == MemberRole::Agent ? kAgentFactsBytesMax : kVoterFactsBytesMax;
  if (!is_name(facts.name)) return invalid("its name is not valid");
  if (encode(facts).size() > most) {
    return invalid("it says more than " + std::to_string(most) + " bytes of itself");
  }
  return within(facts, kReportedBytesMax, false);
}

}  // namespace fettle::core
