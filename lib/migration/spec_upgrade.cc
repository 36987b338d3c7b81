#include <algorithm>

#include "base/text.h"
#include "core/engine/usable.h"
#include "core/model/declared.h"
#include "migration/old_forms.h"
#include "migration/upgrade.h"
#include "spec/parse.h"

namespace fettle::migration {
namespace {

Result<const core::KindSpec*> kind_named(const std::vector<core::KindSpec>& kinds,
                                         const std::string& name) {
  const auto found = std::ranges::find(kinds, name, &core::KindSpec::name);
  if (found != kinds.end()) return &*found;
  return fail(Code::Corrupt, "its spec names the unknown kind '" + printable(name) + "'");
}

core::RetryPolicy upgrade_retry(const format2::Retry& old) {
  return {.count = old.count, .delay = old.delay, .backoff_permille = old.backoff_permille};
}

Result<core::ProbeSpec> upgrade_probe(const format2::Probe& old) {
  FETTLE_TRY(const core::KindSpec* kind, kind_named(spec::probe_kinds(), old.kind));
  core::ProbeSpec probe{.name = old.name,
                        .kind = old.kind,
                        .from = kind->from,
                        .fault_class = old.fault_class.value,
                        .affects = old.affects.value,
                        .interval = old.interval,
                        .timeout = old.timeout,
                        .fall = old.fall,
                        .rise = old.rise,
                        .start_period = old.start_period,
                        .options = upgrade_options(old.options)};
  const std::string statuses = core::text_option(probe.options, kExpectStatus);
  if (probe.options.erase(kExpectStatus) == 0) return probe;
  const auto pass = pass_for_statuses(statuses);
  if (!pass) return fail(Code::Corrupt, "its spec has a damaged `expect_status`");
  probe.pass = *pass;
  return probe;
}

Result<core::TrafficSpec> upgrade_traffic(const format2::Traffic& old) {
  if (old.kind.empty()) return core::TrafficSpec{};
  FETTLE_TRY(const core::KindSpec* kind, kind_named(spec::director_kinds(), old.kind));
  const core::Options options = upgrade_options(old.options);
  return core::TrafficSpec{.kind = old.kind,
                           .title = kind->title,
                           .place = core::used_on_host(*kind, options),
                           .allow = kind->allow,
                           .within = joined(core::list_option(options, "backend")),
                           .hosts = old.hosts,
                           .options = options};
}

Result<core::ServiceSpec> upgrade_service(const format2::Service& old) {
  // Without a `unit`, which that release did not have, today's default only isolates too.
  core::ServiceSpec service{.name = old.name,
                            .engine = old.engine,
                            .min_healthy = old.min_healthy,
                            .max_isolated = old.max_isolated,
                            .observers = old.observers,
                            .confirm_gap = old.confirm_gap,
                            .builtin = old.builtin ? core::BuiltIn::Restart : core::BuiltIn::Off};
  for (const format2::NodeSpec& node : old.nodes) {
    service.nodes.push_back({.name = node.name,
                             .address = {.host = node.address, .port = node.port},
                             .host = node.host,
                             .zone = node.zone,
                             .server = node.server,
                             .role = node.role.value});
  }
  for (const format2::Probe& probe : old.probes) {
    FETTLE_TRY(service.probes.emplace_back(), upgrade_probe(probe));
  }
  FETTLE_TRY(service.traffic, upgrade_traffic(old.traffic));
  return service;
}

core::Origin origin_of(const format2::Playbook& old) {
  if (!old.file.empty()) return core::Origin::File;
  if (old.name == "builtin-reassert") return core::Origin::Reassertion;
  return old.name.starts_with("operator-") ? core::Origin::Order : core::Origin::Reflex;
}

}  // namespace

core::Options upgrade_options(const format2::Options& old) {
  core::Options options;
  for (const auto& [name, option] : old) {
    options[name] = std::visit([](const auto& value) { return core::Option(value); }, option);
  }
  return options;
}

Result<core::PlaybookSpec> upgrade_playbook(const format2::Playbook& old) {
  if (old.steps.empty()) return fail(Code::Corrupt, "it has a playbook without steps");
  const core::Origin origin = origin_of(old);
  core::Spec holder;  // core::declare() takes a whole spec
  core::PlaybookSpec& playbook = holder.playbooks.emplace_back(
      core::PlaybookSpec{.name = origin == core::Origin::File ? unreserved(old.name) : old.name,
                         .origin = origin,
                         .mode = old.mode.value,
                         .priority = old.priority,
                         .trigger = {.verdict = old.trigger.value, .services = old.services},
                         .file = old.file,
                         .position = old.position});
  for (const format2::StepSpec& step : old.steps) {
    FETTLE_TRY(const core::KindSpec* kind, kind_named(spec::step_kinds(), step.action));
    playbook.steps.push_back({.id = step.id,
                              .action = kind->name,
                              .input = upgrade_options(step.input),
                              .on = step.on,
                              .timeout = step.timeout,
                              .retry = upgrade_retry(step.retry),
                              .on_failure = step.on_failure.value});
  }
  core::declare(holder, spec::action_kinds());
  return std::move(playbook);
}

Result<core::Spec> upgrade_spec(const format2::Spec& old) {
  core::Spec spec;
  for (const auto& [name, text] : old.sources) spec.sources.push_back({name, text});
  for (const format2::Service& service : old.services) {
    FETTLE_TRY(spec.services.emplace_back(), upgrade_service(service));
  }
  for (const format2::Playbook& playbook : old.playbooks) {
    FETTLE_TRY(spec.playbooks.emplace_back(), upgrade_playbook(playbook));
  }
  for (const format2::Receiver& receiver : old.receivers) {
    spec.receivers.push_back({.name = receiver.name,
                              .kind = receiver.kind,
                              .options = upgrade_options(receiver.options),
                              .retry = upgrade_retry(receiver.retry)});
  }
  spec.route.receiver = old.route_receiver;
  core::declare(spec, spec::action_kinds());
  const Status usable = core::check_usable(core::command::ApplySpec{.spec = spec});
  if (usable) return spec;
  return fail(Code::Corrupt, "its spec is not usable: " + printable(usable.error().what) +
                                 ". Correct it with the old release, and save a new snapshot");
}

}  // namespace fettle::migration
