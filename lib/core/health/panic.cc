#include "core/health/panic.h"

#include <algorithm>

#include "core/health/serving.h"

namespace fettle::core {
namespace {

/// It counts no further than `enough`.
std::ptrdiff_t active_of(const State& state, const ServiceSpec& service, std::ptrdiff_t enough) {
  const std::size_t staying = staying_of(service);
  std::ptrdiff_t active = 0;
  for (const NodeRow& node : state.nodes.rows()) {
    if (is_active(node, staying) && node.service == service.name && ++active == enough) break;
  }
  return active;
}

}  // namespace

void watch_for_panic(State& state, const std::string& name) {
  const NodeState& node = state.nodes.at(name);
  PanicWatch& panic = state.panics[node.service];
  // A host that is cut off sees all others fail together, which says nothing of its own nodes.
  const bool is_remote = state.on_its_own && spec_of(state, name)->host != state.on_its_own->host;
  if (node.verdict != Verdict::Down || is_remote || node.intended_stop) {
    panic.downs.erase(name);
    return;
  }
  panic.downs[name] = state.now;
  panic.newest = state.now;
}

void move_fall(State& state, const std::string& name, const std::string& service) {
  const auto old = state.panics.find(state.nodes.at(name).service);
  if (old == state.panics.end()) return;
  auto fall = old->second.downs.extract(name);
  if (fall.empty()) return;
  PanicWatch& panic = state.panics[service];
  panic.newest = std::max(panic.newest, fall.mapped());
  panic.downs.insert(std::move(fall));
}

void update_panic(Applying& ap, const std::string& service) {
  const ServiceSpec* spec = ap.service(service);
  const auto found = ap.state.panics.find(service);
  if (spec == nullptr || found == ap.state.panics.end()) return;
  PanicWatch& panic = found->second;
  if (panic.downs.empty() && !panic.on && !panic.careful) return;
  const auto is_recent = [&](const auto& down) {
    return ap.state.now - down.second <= kPanicWindow;
  };
  const bool may_begin = !panic.on && panic.downs.size() > 1;
  const auto active = may_begin ? active_of(ap.state, *spec, std::ssize(panic.downs) * 2) : 0;
  const bool most = may_begin && std::ssize(panic.downs) * 2 > active;
  const auto recent = most ? std::ranges::count_if(panic.downs, is_recent) : 0;
  if (recent > 1 && recent * 2 > active) {
    panic.on = panic.careful = true;
    // Some that failed may only stand by meanwhile.
    panic.reason = std::to_string(recent) + " of " + std::to_string(std::max(recent, active)) +
                   " nodes of " + service + " failed within " + to_string(kPanicWindow);
    ap.happened(
        {.kind = "panic.began", .service = service, .value = "panic", .reason = panic.reason});
  } else if (panic.on && ap.state.now >= panic.newest + kPanicCalm) {
    panic.on = false;
    ap.happened(
        {.kind = "panic.ended",
         .service = service,
         .value = "calm",
         .reason = "no further node of " + service + " failed for " + to_string(kPanicCalm)});
  }
  if (!panic.on && panic.downs.empty()) panic.careful = false;
}

Time panic_due(const PanicWatch& panic) { return panic.on ? panic.newest + kPanicCalm : kNever; }

std::optional<Hold> panic_hold(const State& state, const std::string& service) {
  const auto panic = state.panics.find(service);
  if (panic == state.panics.end() || !panic->second.on) return std::nullopt;
  return Hold{Rule::Panic, panic->second.reason, panic_due(panic->second)};
}

std::optional<Hold> one_repair_hold(const State& state, const std::string& name) {
  const std::string& service = state.nodes.at(name).service;
  const auto panic = state.panics.find(service);
  if (panic == state.panics.end() || !panic->second.careful) return std::nullopt;
  for (const Run& run : open_runs(state)) {
    if (concerns(run, name)) continue;
    const StepProgress* step = step_of(run);
    const auto node = step == nullptr ? state.nodes.end() : state.nodes.find(step->node);
    const bool here = node != state.nodes.end() && node->second.service == service;
    if (run.service != service && !here) continue;
    if (run.deliberate || is_builtin(run.origin)) continue;
    return Hold{Rule::OneAtATime, run.node + " is being repaired, and after " +
                                      panic->second.reason + ", Fettle repairs one node at a time"};
  }
  return std::nullopt;
}

}  // namespace fettle::core
