// The scenarios in which requests wait for minutes at a node whose probes pass: the faults of a
// part of an engine, and the healthy cases that resemble them.
#include <algorithm>

#include "base/bytes.h"
#include "base/rng.h"
#include "tests/sim/fleets/scenario.h"
#include "tests/sim/fleets/score.h"

namespace fettle::sim::fleets {
namespace {

/// Adds a short request of a client that waits.
Request& add_request(Scenario& scenario, Instant at, bool embeds) {
  const auto id = static_cast<std::uint32_t>(scenario.requests.size());
  return scenario.requests.emplace_back(Request{.id = id,
                                                .at = at,
                                                .api = embeds ? Api::Embeddings : Api::Chat,
                                                .stream = !embeds && id % 3 != 0,
                                                .prompt = 40 + id,
                                                .text = embeds ? 0U : 10U});
}

/// Replaces the users by a few with short requests, so that the engine is mostly idle.
void draw_few_users(Scenario& scenario, Rng& rng, Instant until) {
  scenario.requests.clear();
  scenario.fault_at = minutes(3);
  scenario.busy_host = {};
  const Instant gap = seconds(rng.between(4, 40));
  for (Instant at = seconds(10); at < until; at += gap)
    add_request(scenario, at, scenario.traffic == Traffic::Embeddings);
}

void show_processes(Scenario& scenario) {
  scenario.sees_processes = true;
  if (scenario.is_ollama() && scenario.runs_llama_server) scenario.slots = Slots::AtOnce;
}

/// Only a restart ends the new fault, and nothing else is wrong.
void replace_fault(Scenario& scenario, Fault fault) {
  scenario.fault = fault;
  scenario.faulty.clear();
  scenario.returns = Return::ByRestart;
  scenario.spins = scenario.spins_without_gpu = scenario.lost_member = false;
  scenario.drained.reset();
  for (Request& request : scenario.requests) request.fatal = false;
}

void draw_dropped_request(Scenario& scenario, Rng& rng) {
  replace_fault(scenario, Fault::DroppedRequest);
  if (rng.chance(50)) draw_few_users(scenario, rng, minutes(rng.between(3, 10)));
  const bool may_run_tool = scenario.is_vllm() && rng.chance(25);
  const bool embeds = scenario.traffic == Traffic::Embeddings && !may_run_tool;
  Request& request = add_request(scenario, scenario.fault_at, embeds);
  request.is_dropped = true;
  if (!may_run_tool) return;
  request.api = Api::Responses;
  request.has_tools = true;
}

/// The working model's users stay until the fault, or for some minutes more.
void draw_dead_model(Scenario& scenario, Rng& rng) {
  replace_fault(scenario, Fault::DeadModel);
  scenario.faulty = {0};
  show_processes(scenario);
  draw_few_users(scenario, rng, minutes(rng.between(3, 6)));
  const bool embeds = scenario.is_ollama() == (scenario.traffic == Traffic::Embeddings);
  const Instant gap = seconds(rng.between(10, 50));
  const bool gives_up = rng.chance(40);
  for (Instant at = seconds(12); at < minutes(12); at += gap) {
    Request& request = add_request(scenario, at, embeds);
    request.model = scenario.is_ollama() ? 1 : 0;
    request.client = gives_up ? Client::GivesUp : Client::Waits;
    request.patience = seconds(60);
  }
}

/// One request for the second model makes a node load.
void add_load(Scenario& scenario, Rng& rng) {
  show_processes(scenario);
  if (rng.chance(50)) draw_few_users(scenario, rng, minutes(rng.between(3, 10)));
  add_request(scenario, scenario.fault_at, scenario.traffic == Traffic::Embeddings).model = 1;
}

void draw_good_reason(Scenario& scenario, Rng& rng) {
  draw_few_users(scenario, rng, minutes(rng.between(3, 10)));
  const double takes = in_seconds(scenario.trouble_lasts);
  const Machine weakest = std::ranges::max(scenario.machines, {}, &Machine::step);
  if (scenario.is_vllm() && rng.chance(50)) {
    scenario.look_alike = LookAlike::ServerTool;
    Request& request = add_request(scenario, scenario.fault_at, false);
    request.api = Api::Responses;
    request.has_tools = true;
    request.reasoning = 10;
    request.server_tool = scenario.trouble_lasts;
  } else if (rng.chance(50)) {
    scenario.look_alike = LookAlike::SilentCall;
    scenario.buffers_calls = true;
    Request& request = add_request(scenario, scenario.fault_at, false);
    request.has_tools = true;
    request.text = 0;
    request.call = static_cast<std::uint32_t>(takes / weakest.step);
  } else {
    constexpr std::uint32_t kQueued = 12;
    scenario.look_alike = LookAlike::LongQueue;
    for (std::size_t i = 0; i < kQueued * scenario.machines.size(); ++i) {
      add_request(scenario, scenario.fault_at, false).text =
          static_cast<std::uint32_t>(takes / kQueued / weakest.step * std::min(weakest.slots, 4U));
    }
  }
}

}  // namespace

/// The first 50 seeds have each fault. Only Ollama loads models.
void draw_long_wait(Scenario& scenario) {
  constexpr std::uint64_t kEvery = 14;
  const std::uint64_t place = scenario.seed % kEvery;
  const bool loads = scenario.is_ollama() && (place == 5 || place == 10 || place == 11);
  if (!loads && place != 9 && place != 12) return;
  if (scenario.unseen != Unseen::No || scenario.look_alike != LookAlike::None) return;
  Rng rng(Rng(scenario.seed).next() ^ stable_hash("long waits"));
  scenario.trouble_lasts = seconds(rng.between(130, 330));
  if (loads) {
    if (is_healthy(scenario.seed)) {
      scenario.look_alike = LookAlike::SlowDisk;
    } else {
      replace_fault(scenario, Fault::StuckLoad);
    }
    add_load(scenario, rng);
  } else if (is_healthy(scenario.seed)) {
    draw_good_reason(scenario, rng);
  } else if (scenario.seed / kEvery % 2 == 0) {
    draw_dropped_request(scenario, rng);
  } else {
    draw_dead_model(scenario, rng);
  }
}

}  // namespace fettle::sim::fleets
