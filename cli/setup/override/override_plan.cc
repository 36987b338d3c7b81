#include "cli/setup/override/override_plan.h"

#include <algorithm>
#include <format>
#include <utility>

#include "base/bytes.h"
#include "base/text.h"
#include "cli/setup/listeners.h"
#include "cli/setup/override/container_command.h"
#include "cli/setup/override/launcher.h"
#include "core/model/ip_range.h"
#include "core/model/urls.h"
#include "spec/addresses.h"

namespace fettle::cli::setup {
namespace overriding {
namespace {

constexpr std::string_view kHeading = "# Written by `fettle setup --in-place`. Checksum: ";
constexpr const char* kExplanation =
    "# Fettle is the entrypoint of these services, and runs their former one. Do not edit this\n"
    "# file. Run setup again after you change an `entrypoint` or an image. To undo it, run\n"
    "# `fettle uninstall` in the project's folder, and then `docker compose up -d`.\n";

std::string with_heading(const std::string& body) {
  return std::string(kHeading) + std::to_string(stable_hash(body)) + "\n" + body;
}

std::string compose_scalar(const std::string& text) { return scalar(with_double_dollars(text)); }

std::string label_of(const ComposeService& service, const std::string& name) {
  return service.labels.contains(name) ? service.labels.at(name) : "";
}

/// A valid --name that no earlier engine has.
std::string up_name_for(const std::string& service, const OverridePlan& plan) {
  constexpr std::size_t kStemBytesMax = 28;
  const std::string stem = name_from(service).substr(0, kStemBytesMax);
  std::string name = stem;
  const auto has_it = [&](const WrappedService& one) { return one.settings.name == name; };
  for (int i = 2; name == "fettle" || std::ranges::any_of(plan.engines, has_it); ++i)
    name = stem + "-" + std::to_string(i);
  return name;
}

/// Docker drops the image's command for an entrypoint that is not empty.
ContainerSettings with_copies_of(const ComposeService& service, ContainerSettings settings) {
  const ComposeImage image = service.pulled.value_or(ComposeImage{});
  settings.service = service.name;
  settings.entrypoint = service.entrypoint.value_or(image.entrypoint);
  settings.command = service.entrypoint.value_or(Words{}).empty() ? image.command : Words{};
  if (settings.entrypoint == Words{""}) settings.entrypoint.clear();
  settings.is_optional = !service.profiles.empty();
  settings.restarts = service.restarts;
  settings.grace_ms = service.grace_ms;
  return settings;
}

InPlaceHost container_as_host(const ComposeService& service, const OverrideInputs& inputs) {
  InPlaceHost host{
      .environment = service.environment,
      .resolve = [](const std::string& /*name*/) { return Words{}; },
      .read_file = [&](const std::string& at) { return inputs.read_file(service, at); },
      .output_of = [](const Words& /*command*/) { return ""; }};
  if (service.pulled)
    host.environment.insert(service.pulled->environment.begin(), service.pulled->environment.end());
  return host;
}

/// Such a script fills a volume with models. Fettle would keep its engine running for ever.
bool ends_by_itself(const ComposeService& service, const ContainerEngine& engine) {
  const Words words = split(engine.script_text, " \t\n;&|");
  const Words stays{"wait", "tail", "infinity", "exec", "fg"};
  return service.is_job ||
         (engine.script_text.contains('&') && !service.restarts && !service.publishes_ports &&
          std::ranges::find_first_of(words, stays) == words.end());
}

/// Empty: the service can get Fettle.
std::string obstacle_of(const ComposeService& service, const Words& command,
                        const InPlaceHost& host) {
  if (!has({"", "SIGTERM", "SIGINT", "SIGQUIT"}, service.stop_signal))
    return "Fettle stops only on SIGTERM, SIGINT and SIGQUIT. Remove its `stop_signal`.";
  if (label_of(service, "fettle.options").contains("--receiver"))
    return "Its label fettle.options would put a secret into the override. Pass --receiver to "
           "setup.";
  if (service.has_own_entrypoint() && !service.written_entrypoint) {
    return "The override must repeat its `entrypoint`, and `docker compose config "
           "--no-interpolate` fails. Write `entrypoint: []`, and all words in `command:`.";
  }
  // Only the running container can tell the address, so any one stands in for it.
  const auto moved = plan_in_container({command, 1, core::Address{"127.0.0.1", 2}}, host);
  return moved ? "" : moved.error().what;
}

std::string advice_for_absent_image(const ComposeService& service, const ComposeCall& call) {
  return "Its image " + service.image + " is not on this host. Run `" + call.typed(false) +
         (service.build_context.empty() ? " pull " : " build ") + service.name + "` first.";
}

/// Keeps the receiver. Equal settings also keep their time, so that no container is recreated.
void continue_earlier(ContainerSettings& now, const ContainerSettings& earlier) {
  if (now.receiver.empty())
    std::tie(now.receiver, now.receiver_kind) = std::tie(earlier.receiver, earlier.receiver_kind);
  const std::string time = std::exchange(now.written, earlier.written);
  if (now != earlier) now.written = time;
}

void add_notes(const ComposeService& service, const WrappedService& engine, Words& notes) {
  const auto note = [&](const std::string& text) { notes.push_back(service.name + ": " + text); };
  if (service.entrypoint)
    note(
        "the override repeats its own `entrypoint`, and Compose lets that win. After an edit of "
        "that key, run setup again.");
  if (!service.restarts)
    note(
        "it has no restart policy, so it stays down after a reboot, and cannot get a lost GPU "
        "back. Add `restart: unless-stopped`, and run setup again.");
  if (!engine.settings.has_shell)
    note("its image has no /bin/sh, so its container cannot start without Fettle's copy.");
  if (engine.settings.receiver.empty()) note("nobody gets its alerts. Pass --receiver URL.");
}

/// A container that shares the network of the host or of another container also shares its
/// loopback.
bool reaches_receiver(const ComposeService& service, const std::string& receiver) {
  const std::string& mode = service.network_mode;
  if (mode == "host" || mode.starts_with("service:") || mode.starts_with("container:")) return true;
  const auto url = core::parts_of_url(receiver);
  return !url || !(core::is_loopback(lower_case(url->at.host)) || spec::is_wildcard(url->at.host));
}

WrappedService wrapped_service(const ComposeService& service, const ContainerSettings& settings) {
  WrappedService engine{.image = service.image,
                        .options = split(label_of(service, "fettle.options"), " \t\n"),
                        .settings = settings,
                        .resolved_former = settings.entrypoint};
  if (service.has_own_entrypoint() && service.written_entrypoint) {
    engine.former = *service.written_entrypoint;
    engine.settings.entrypoint = engine.former.words;
  } else {
    for (const std::string& word : settings.entrypoint)
      engine.former.words.push_back(with_double_dollars(word));
  }
  for (const std::string& name : preloading_variables()) {
    if (service.environment.contains(name))
      engine.preloads.push_back((name + "=").append(service.environment.at(name)));
  }
  return engine;
}

bool has_other_entrypoint(const ComposeService& service, const ContainerSettings& copied) {
  if (!service.pulled || with_copies_of(service, copied).entrypoint == copied.entrypoint)
    return false;
  return !service.has_own_entrypoint() ||
         (service.written_entrypoint && service.written_entrypoint->words != copied.entrypoint);
}

bool has_other_default(const ComposeService& service, const ContainerSettings& copied) {
  return service.pulled && with_copies_of(service, copied).command != copied.command;
}

void plan_service(const ComposeService& service, const OverrideInputs& inputs, OverridePlan& plan) {
  if (label_of(service, "fettle.enable") == "false") return;
  const auto leave_out = [&](const std::string& why) {
    plan.left_out.push_back(service.name + ": " + why);
  };
  ContainerSettings settings = with_copies_of(service, inputs.common);
  settings.project = inputs.project.name;
  settings.name = up_name_for(service.name, plan);
  Words command = settings.entrypoint;
  command.insert(command.end(), service.command.begin(), service.command.end());
  command = settings.command_for(command);
  const InPlaceHost host = container_as_host(service, inputs);
  const auto found = engine_in(command, host);
  if (!service.pulled && (found || names_engine(service.image)))
    return leave_out(advice_for_absent_image(service, inputs.call));
  if (!found) return;
  if (ends_by_itself(service, *found)) {
    return plan.notes.push_back(service.name +
                                " starts an engine, but seems to be a job that ends. It stays as "
                                "it is.");
  }
  if (const std::string why = obstacle_of(service, command, host); !why.empty())
    return leave_out(why);
  settings.has_shell = inputs.has_shell(service);
  settings.cli = inputs.call.typed(false) + " exec " + service.name + " " + settings.program();
  WrappedService engine = wrapped_service(service, settings);
  engine.profile = found->profile;
  const auto earlier = inputs.earlier.find(settings_file_of(settings.name));
  if (earlier != inputs.earlier.end()) {
    std::ranges::copy(changes_since_setup(service, earlier->second),
                      std::back_inserter(plan.differences));
    continue_earlier(engine.settings, earlier->second);
  } else if (settings.receiver.empty() && !inputs.earlier.empty()) {
    engine.settings.receiver = inputs.earlier.begin()->second.receiver;
    engine.settings.receiver_kind = inputs.earlier.begin()->second.receiver_kind;
  }
  if (!reaches_receiver(service, engine.settings.receiver)) {
    plan.refusal = "Alerts leave from the container of " + service.name +
                   ", where the receiver's address is that container itself. Pass --receiver with "
                   "an address that containers reach, such as the host's own.";
  }
  add_notes(service, engine, plan.notes);
  plan.engines.push_back(std::move(engine));
}

}  // namespace
}  // namespace overriding

Words WrappedService::arguments() const {
  Words words{"up", "--in-place", "--entrypoint", "--name", settings.name};
  words.insert(words.end(), options.begin(), options.end());
  return words;
}

Words WrappedService::launcher() const {
  Words up = arguments();
  up.insert(up.begin(), kBinaryInContainer);
  up.emplace_back("--");
  return launcher_of(settings, up);
}

std::string OverridePlan::override_text() const {
  using overriding::compose_scalar;
  std::string services = "services:\n", volumes = "volumes:\n";
  for (const WrappedService& engine : engines) {
    services += std::format(
        "  {}:\n    entrypoint: {}\n    volumes:\n      - {}\n      - {}:{}\n"
        "    labels:\n      {}: {}\n      {}: {}\n",
        scalar(engine.settings.service), entrypoint_yaml(engine.launcher(), engine.former),
        compose_scalar(folder + "/copy:" + kCopyMount + ":ro,z"), engine.volume(), kHistoryMount,
        kCopiedLabel, scalar(engine.settings.written), kFolderLabel, compose_scalar(folder));
    volumes += "  " + engine.volume() + ": {}\n";
  }
  return overriding::with_heading(overriding::kExplanation + services + volumes);
}

OverridePlan plan_override(const OverrideInputs& inputs) {
  OverridePlan plan{.folder = inputs.folder};
  for (const ComposeService& service : inputs.project.services)
    overriding::plan_service(service, inputs, plan);
  return plan;
}

Words changes_since_setup(const ComposeService& service, const ContainerSettings& copied) {
  const ContainerSettings now = overriding::with_copies_of(service, copied);
  Words changes;
  const auto differs = [&](const std::string& what) {
    changes.push_back(service.name + ": " + what + " has changed since setup copied it.");
  };
  if (overriding::has_other_entrypoint(service, copied)) differs("its entrypoint");
  if (overriding::has_other_default(service, copied)) differs("its image's command");
  if (now.restarts != copied.restarts) differs("its restart policy");
  if (now.grace_ms != copied.grace_ms) differs("its stop_grace_period");
  return changes;
}

bool hides_other_command(const ComposeService& service, const ContainerSettings& copied) {
  return overriding::has_other_entrypoint(service, copied) ||
         (service.command.empty() && overriding::has_other_default(service, copied));
}

Result<std::vector<ContainerSettings>> engines_meant(std::vector<ContainerSettings> engines,
                                                     const std::string& name, bool for_all) {
  Words names;
  const ContainerSettings* named = nullptr;
  for (const ContainerSettings& one : engines) {
    names.push_back(one.name);
    // A node is named after its engine and its host.
    const bool fits = (name + "-").starts_with(one.name + "-");
    if (fits && (named == nullptr || one.name.size() > named->name.size())) named = &one;
  }
  if (named != nullptr) return std::vector{*named};
  if (!name.empty()) engines.clear();
  if (engines.size() < 2 || for_all) return engines;
  return fail(Code::Invalid, "This Compose project has several engines. Add --name " +
                                 joined(names, " or --name ") + ".");
}

bool is_in_override(const ContainerSettings& engine, const std::string& text) {
  return text.contains(WrappedService{.settings = engine}.volume() + ":" + kHistoryMount);
}

std::string folder_in_override(const std::string& text) {
  const std::string key = std::string(kFolderLabel) + ": ";
  const std::size_t at = text.find(key);
  if (at == std::string::npos) return "";
  const Words value = split(text.substr(at + key.size()), "\"\n");
  return value.empty() ? "" : value.front();
}

bool is_fettles_override(const std::string& text) { return text.contains(overriding::kHeading); }

bool is_edited_override(const std::string& text) {
  return overriding::with_heading(text.substr(text.find('\n') + 1)) != text;
}

}  // namespace fettle::cli::setup
