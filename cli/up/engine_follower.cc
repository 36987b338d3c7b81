#include "cli/up/engine_follower.h"

#include "cli/up/engine_command.h"
#include "cli/up/first_start_changes.h"
#include "cli/up/shared_state.h"

namespace fettle::cli::up {
namespace {

constexpr core::Duration kSearchGapMin = std::chrono::milliseconds(200);
constexpr core::Duration kSearchGapMax = std::chrono::seconds(2);
constexpr core::Duration kSearchGapWhileUp = std::chrono::seconds(10);

std::string in_seconds(core::Duration time) {
  return core::to_string(core::Duration(std::chrono::floor<std::chrono::seconds>(time)));
}

}  // namespace

EngineFollower::EngineFollower(io::Loop& loop, const Settings& settings, const EngineRecord& record,
                               pid_t guard, Events events)
    : loop_(loop),
      settings_(settings),
      record_(record),
      guard_(guard),
      events_(std::move(events)),
      searching_(loop, "search"),
      next_(loop) {
  start_.began = io::Loop::now();
  next_.start(core::Duration{0}, [this] { poll(); });
}

void EngineFollower::poll() {
  next_.start(std::clamp((io::Loop::now() - start_.began) / 10, kSearchGapMin,
                         is_up() ? kSearchGapWhileUp : kSearchGapMax),
              [this] { poll(); });
  if (!std::exchange(is_linked_, true)) {
    link_.emplace(loop_, settings_.paths.engine_socket(),
                  [this](const Result<core::UnitFacts>& facts) { take_facts(facts); });
  }
  if (main_ == 0) return;
  if (link_ && !start_.gpu_is_checked) link_->read_again();  // for its log
  const auto findings = std::make_shared<Findings>();
  const auto search = start_.search;
  searching_.start([findings, search, main = main_] { *findings = search->search(main); },
                   [this, findings, search] {
                     if (search == start_.search && main_ != 0) take(*findings);
                   });
}

void EngineFollower::take_facts(const Result<core::UnitFacts>& facts) {
  is_linked_ = facts.has_value();
  if (!facts || !link_) return;
  main_ = facts->active == "active" ? static_cast<pid_t>(facts->pid) : 0;
  if (facts->invocation != start_.invocation) {
    events_.on_start();
    start_ = {.invocation = facts->invocation,
              .search = std::make_shared<EngineSearch>(settings_, guard_),
              .began = io::Loop::now(),
              .before = record_};
    // A new command may have a new port, unless that could be of another server of the old one.
    if (SharedState::get().trial.was_started_last() && record_.other_ports.empty())
      start_.before = {};
    next_.start(kSearchGapMin, [this] { poll(); });
  }
  for (const io::LoggedLine& line : link_->state().log) {
    if (line.at >= link_->state().started && start_.gpu_error.empty())
      start_.gpu_error = gpu_error_in(line.text);
  }
}

/// A script's servers come up in any order, so the one at the earlier port is awaited.
const FoundServer* EngineFollower::choose(const Findings& findings) {
  if (findings.servers.empty()) return nullptr;
  const FoundServer* first = findings.servers.data();
  const Server& before = start_.before.server;
  // A helper of the engine may have come up first.
  const auto is_vague = [](const setup::Identity& is) {
    return std::pair(is.has_own_api, is.health_path.empty());
  };
  if (before.address.port == 0 || is_vague(first->server.identity) < is_vague(before.identity)) {
    start_.before.server = first->server;
    return first;
  }
  // Another program has taken the port, which fettled reports.
  if (first->server.is_foreign && !before.is_foreign) return nullptr;
  for (const FoundServer& one : findings.servers) {
    if (one.server.address.port == before.address.port) return &one;
  }
  const bool has_ended = is_up() && record_.server.address.port == before.address.port;
  if (has_ended || std::ranges::count(findings.ports, before.address.port) > 0) return nullptr;
  start_.other_up_since = std::min(start_.other_up_since, io::Loop::now());
  const core::Duration patience =
      wait_for_earlier_port(before, start_.before.other_ports, first->server);
  return io::Loop::now() - start_.other_up_since >= patience ? first : nullptr;
}

void EngineFollower::take(const Findings& findings) {
  // A command may bind the port for a moment, only to see that it is free.
  if (std::exchange(start_.was_exposed, findings.exposed_at.has_value()) && findings.exposed_at)
    events_.on_exposed(*findings.exposed_at);
  if (findings.exposed_at) return;
  const FoundServer* engine = choose(findings);
  if (engine == nullptr) return watch_first_start(findings);
  std::string all = engine->server.url() + " " + std::to_string(engine->pid);
  std::vector<Server> others;
  for (const FoundServer& one : findings.servers) {
    if (&one != engine) all += " " + others.emplace_back(one.server).url();
  }
  SharedState::get().listener = engine->pid;
  const std::string before = std::exchange(start_.reported, all);
  if (before != all) events_.on_found(*engine, others);
  // Only the next poll has read all that the start has logged.
  if (!before.empty() && !std::exchange(start_.gpu_is_checked, true)) check_gpu(*engine);
}

void EngineFollower::watch_first_start(const Findings& findings) {
  constexpr core::Duration kRemindsAfter = std::chrono::minutes(1);
  constexpr core::Duration kUnknownAfter = std::chrono::seconds(20);
  constexpr core::Duration kLongAfter = std::chrono::minutes(15);
  if (SharedState::get().watched) return;
  const core::Time now = io::Loop::now();
  const bool is_idle = findings.start.state == core::ProgressState::Hung;
  const bool may_load = findings.may_load && !is_idle;
  std::string awaited =
      printable(findings.awaited) + (may_load ? ", and may download or load its model" : "");
  if (awaited != start_.printed || now >= start_.printed_at + kRemindsAfter) {
    start_.printed = awaited;
    start_.printed_at = now;
    events_.on_wait("Waiting for the engine (" + in_seconds(now - start_.began) + "): " + awaited);
  }
  if (settings_.in_place && findings.is_unknown && findings.idle_for >= kUnknownAfter)
    return events_.on_unknown("Fettle cannot relay for the engine at " + awaited);
  if ((!is_idle && now - start_.began < kLongAfter) || std::exchange(alerted_, true)) return;
  if (awaited.ends_with('.')) awaited.pop_back();
  events_.on_alert({OwnAlert::About::Outage, "waits",
                    "The engine does not serve " + in_seconds(now - start_.began) +
                        " after its first start: " + awaited + ". Its processes " +
                        (is_idle ? "are idle" : "still work") + "." + about_first_start_changes(),
                    "Fettle waits, and does not restart a command that it has not seen serve. To "
                    "do: read the engine's output."});
}

/// Only llama.cpp with one fixed model surely holds its GPU once it is up.
void EngineFollower::check_gpu(const FoundServer& engine) const {
  const setup::Identity& is = engine.server.identity;
  const bool must_hold = is.engine == "llamacpp" && !is.model.empty() && !engine.server.sleeps &&
                         !engine.gpu_request.contains("VISIBLE");
  std::string sign = start_.gpu_error.empty() ? "" : "its log says \"" + start_.gpu_error + "\"";
  if (sign.empty() && must_hold && !engine.gpu_request.empty()) sign = "it has opened none";
  const bool by_container = engine.gpu_request.empty() && !settings_.container_gpus.empty();
  const std::string request = by_container ? "its container" : engine.gpu_request;
  if (request.empty() || sign.empty() || (engine.holds_gpu && start_.gpu_error.empty()))
    return events_.on_alert({OwnAlert::About::Gpu, "", "The engine no longer lacks a GPU."});
  events_.on_alert({OwnAlert::About::Gpu, "lacks",
                    "The engine runs on the CPU: " + request + " asks for a GPU, but " + sign +
                        ". To do: check the driver and the engine's build, and then run: " +
                        "fettle restart " + settings_.service()});
}

}  // namespace fettle::cli::up
