#include "cli/setup/adopt/file_rights.h"

#include "spec/parse.h"

namespace fettle::cli::setup::adopt {
namespace {

/// It goes by the options' types, so it also covers kinds that are added later.
class RightsCheck {
 public:
  explicit RightsCheck(const FileOwner& owner) : owner_(owner) {}

  Words run(const core::Spec& spec) && {
    for (const core::ServiceSpec& service : spec.services) check_service(service);
    for (const core::PlaybookSpec& playbook : spec.playbooks) {
      check_path("The playbook " + playbook.name, playbook.trigger.file);
      for (const core::StepSpec& step : playbook.steps)
        check_step("The step " + step.id + " of " + playbook.name, step);
    }
    for (const core::RolloutSpec& rollout : spec.rollouts)
      check_step("The rollout " + rollout.name, rollout.change.step);
    for (const core::ReceiverSpec& one : spec.receivers) {
      if (one.name == owner_.others_receiver) continue;
      check_options("The receiver " + one.name, spec::receiver_kinds(), one.kind, one.options);
    }
    return std::move(uses_);
  }

 private:
  void check_service(const core::ServiceSpec& service) {
    const std::string who = "The service " + service.name;
    const core::TlsSpec& tls = service.access.tls;
    for (const std::string& path : {tls.ca, tls.client_cert, tls.client_key}) check_path(who, path);
    const auto has_parts = [](const core::NodeSpec& node) { return !node.parts.empty(); };
    if (service.discover.from != core::NodeSource::Spec ||
        std::ranges::any_of(service.nodes, has_parts))
      uses_.push_back(who + " would act on other units or containers as root.");
    check_secret(who, service.access.auth.secret);
    for (const core::ProbeSpec& probe : service.probes)
      check_options("The probe " + probe.name, spec::probe_kinds(), probe.kind, probe.options);
  }

  void check_step(const std::string& who, const core::StepSpec& step) {
    if (!step.on.empty()) uses_.push_back(who + " names a member. Remove its `on`.");
    check_options(who, spec::action_kinds(), step.action, step.input);
    check_options(who, spec::action_kinds(), step.compensate.action, step.compensate.input);
  }

  void check_options(const std::string& who, const std::vector<core::KindSpec>& kinds,
                     const std::string& name, const core::Options& options) {
    using Type = core::OptionType;
    const auto kind = std::ranges::find(kinds, name, &core::KindSpec::name);
    if (kind == kinds.end()) return;
    for (const core::OptionSpec& option : kind->options) {
      Words values = core::list_option(options, option.name);
      for (const auto& [key, text] : core::texts_option(options, option.name))
        values.push_back(text);
      if (option.type == Type::Argv && !values.empty())
        check_program(who, *kind, options, values.front());
      for (const std::string& value : values) {
        if (value == option.default_text) continue;
        if (option.type == Type::File || option.type == Type::Socket) check_path(who, value);
        if (option.type == Type::Secret) check_secret(who, value);
        if (option.type == Type::Unit || option.type == Type::Container) check_unit(who, value);
      }
    }
  }

  void check_program(const std::string& who, const core::KindSpec& kind,
                     const core::Options& options, const std::string& program) {
    if (std::ranges::count(kind.options, "user", &core::OptionSpec::name) == 0) {
      uses_.push_back(who + " would run its program as root.");
    } else if (core::text_option(options, "user") != owner_.user) {
      uses_.push_back(who + " would no longer run as " + owner_.user +
                      ". Write `user: " + owner_.user + "` beside its `command`.");
    }
    if (program.find_first_of("*?") != std::string::npos)
      uses_.push_back(who + " has a program whose name would be a pattern in `allow.exec`.");
  }

  void check_unit(const std::string& who, const std::string& unit) {
    uses_.push_back(who + " would act on " + unit + " as root.");
  }

  void check_path(const std::string& who, const std::string& path) {
    if (!path.empty()) uses_.push_back(who + " would open " + path + " as root.");
  }

  void check_secret(const std::string& who, const std::string& name) {
    if (name.empty() || owner_.secrets.contains(name)) return;
    uses_.push_back(who + " would get the secret " + name + ", which is not " + owner_.user +
                    "'s.");
  }

  const FileOwner& owner_;
  Words uses_;
};

}  // namespace

Words uses_of_root(const core::Spec& spec, const FileOwner& owner) {
  return RightsCheck(owner).run(spec);
}

}  // namespace fettle::cli::setup::adopt
