// The part of Node that ties a head to its worker, as each engine's operators report it.
//
// The ranks of vLLM meet once, at their start. If one is gone the other stands, and takes no new
// partner. The server of llama.cpp aborts if it does not reach its RPC worker, at its start or with
// its next step. That worker takes any new server.
#include <utility>

#include "tests/sim/fleets/node.h"

namespace fettle::sim::fleets {
namespace {

constexpr Instant kConnectsAfter = milliseconds(500);
constexpr Instant kAbortTakes = milliseconds(20);

}  // namespace

void Node::strike_worker() {
  has_had_fault_ = true;
  struck_at_ = play_.clock.now();
  worker_->strike();
  had_picture_ = scenario_.has_pictures();
  if (worker_->stands()) wait_for_peer();
}

void Node::lose_power() {
  is_off_ = stays_stopped_ = true;
  exit();
  play_.clock.after(scenario_.parts->lost_for, [this] {
    play_.note(name_, "its host has booted");
    is_off_ = false;
    ++boots_;
    if (scenario_.parts->starts_at_boot) start_on_order();
  });
}

void Node::meet_worker() {
  start_works_ = false;
  after(kConnectsAfter, [this] {
    Node& worker = *worker_;
    const bool is_ready = worker.process_ == Process::Serving && !worker.has_met_;
    if (!is_ready) return scenario_.is_vllm() ? meet_worker() : kill();
    if (worker.stands()) return meet_worker();
    has_met_ = worker.has_met_ = true;
    load_or_fail();
  });
}

void Node::part_has_ended() {
  aborts_at_work_ = false;
  const bool had_peer = has_met_ && !has_lost_peer_;
  has_met_ = has_lost_peer_ = false;
  if (!had_peer) return;
  if (head_ != nullptr) return head_->lose_worker();
  worker_->has_met_ = worker_->has_lost_peer_ = scenario_.is_vllm();
}

void Node::lose_worker() {
  const bool was_busy = is_starting() || !running_.empty();
  has_lost_peer_ = true;
  wait_for_peer();
  // A host that is off closes no connection.
  aborts_at_work_ = only_relays() && !worker_->is_off_;
  if (aborts_at_work_ && was_busy) after(kAbortTakes, [this] { kill(); });
}

void Node::wait_for_peer() {
  if (!is_frozen()) fault_ = is_starting() ? Fault::HungStart : Fault::Hang;
  start_works_ = false;
  halt();
}

bool Node::allocates() const {
  return engine().compiles() || engine().start_works() || engine().reads_disk();
}

}  // namespace fettle::sim::fleets
