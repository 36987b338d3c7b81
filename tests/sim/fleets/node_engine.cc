// The part of Node that is its engine: the queue, the model, and the steps.
#include <algorithm>
#include <numeric>
#include <utility>

#include "core/detect/engine_reading.h"
#include "tests/sim/fleets/node.h"
#include "tests/sim/fleets/wire.h"

namespace fettle::sim::fleets {
namespace {

constexpr Instant kRound = milliseconds(300);
/// A stream gets an event after a round, unless it had one this lately.
constexpr Instant kEventGap = milliseconds(150);
constexpr Instant kKeepAlive = minutes(5);
constexpr std::uint32_t kToolResultTokens = 200;

}  // namespace

std::uint32_t Node::Job::stop() const {
  const bool awaits_tool = request().server_tool > Instant{0} && !tool_ran;
  return awaits_tool ? request().reasoning : request().output();
}

bool Node::stands() const {
  return fault_ == Fault::Hang || fault_ == Fault::FatalHang || fault_ == Fault::Freeze ||
         fault_ == Fault::Spin || fault_ == Fault::StuckLoad;
}

double Node::slowdown() const {
  const bool is_slow = fault_ == Fault::Slow || fault_ == Fault::StaysSlow;
  return std::max(is_slow ? scenario_.severity : 1, cpu_slowdown());
}

/// vLLM's gauges change only when a step has ended.
core::Values Node::counters() const {
  if (!scenario_.is_vllm()) {
    return {{core::kHeartbeat, gauges_.steps},
            {core::kRunning, static_cast<double>(running_.size())},
            {core::kWaiting, static_cast<double>(waiting_.size())}};
  }
  return {{core::kHeartbeat, gauges_.steps},
          {core::kRunning, gauges_.running},
          {core::kWaiting, gauges_.waiting},
          {core::kMemory, gauges_.memory}};
}

/// The releases that respond only between steps do not count the tokens of a prompt.
std::vector<core::Slot> Node::slots() const {
  constexpr double kContext = 65'536;
  std::vector<core::Slot> all(machine_.slots,
                              {.task = static_cast<double>(tasks_), .context = kContext});
  for (std::size_t i = 0; i < all.size(); ++i) {
    const Job job = i < running_.size() ? running_[i] : Job{};
    const std::uint32_t written = job.unread > 0 ? 0 : job.written;
    all[i].busy = job.link != nullptr;
    all[i].written = written;
    if (scenario_.slots != Slots::AtOnce) continue;
    all[i].read = job.held - written;
    all[i].held = job.held + std::min(job.reading, job.unread);
  }
  return all;
}

bool Node::has_work() const {
  const auto is_open = [](const Job& job) { return job.link->events != nullptr; };
  return std::ranges::any_of(running_, is_open) || std::ranges::any_of(waiting_, is_open);
}

std::optional<Instant> Node::ignores_since() const {
  for (const auto& [number, link] : connections_) {
    if (link->events != nullptr && link->ignored_from) return link->ignored_from;
  }
  return std::nullopt;
}

Instant Node::worked_for_users_at() const {
  const auto is_of_user = [](const Job& job) { return job.request().is_of_user(); };
  const bool works =
      std::ranges::any_of(running_, is_of_user) || std::ranges::any_of(waiting_, is_of_user);
  return works ? play_.clock.now() : used_by_users_at_;
}

bool Node::only_writes() const {
  return !running_.empty() &&
         std::ranges::all_of(running_, [](const Job& job) { return job.unread == 0; });
}

std::optional<int> Node::model() const {
  const bool idle = running_.empty() && !loading_;
  return idle && play_.clock.now() > used_at_ + kKeepAlive ? std::nullopt : model_;
}

void Node::set_busy(bool busy) {
  if (Node* worker = peer(); worker != nullptr && !worker->stands())
    worker->set_busy(busy && !(only_relays() && stands()));
  if (only_relays() && !(stands() && is_faulty_part())) busy = false;
  busy_for_ = busy_for();
  busy_since_ = busy ? std::optional(play_.clock.now()) : std::nullopt;
  update_meters();
}

Instant Node::busy_for() const {
  return busy_for_ + (busy_since_ ? play_.clock.now() - *busy_since_ : Instant{0});
}

/// Only vLLM sends a stream's head before its first token.
void Node::submit(const Link& link) {
  if (fault_ == Fault::DeadEngine) return fail(link, "EngineDeadError");
  const Request& request = *link->request;
  Job job{.link = link, .unread = request.prompt};
  if (link->has_text > 0) {
    job.written = job.sent = request.reasoning + link->has_text;
    job.unread += job.written;
  }
  if (request.stream && scenario_.is_vllm()) {
    write(link, request.api == Api::Responses ? wire::opening_event(request) : "");
  }
  if (!ignore(link)) enqueue(std::move(job));
}

bool Node::ignore(const Link& link) {
  const Request& request = *link->request;
  const bool drops =
      request.is_dropped && !std::exchange(play_.fates[request.id].was_dropped, true);
  if (drops) play_.note(name_, "FAULT: drops " + request_name(request));
  if (drops || (fault_ == Fault::DeadModel && scenario_.is_for_dead_model(request)))
    link->ignored_from = play_.clock.now();
  return link->ignored_from.has_value();
}

/// A round ends with the step that is under way.
void Node::enqueue(Job job) {
  waiting_.push_back(std::move(job));
  if (!in_round_) return begin_round();
  const auto steps = static_cast<std::uint32_t>((play_.clock.now() - began_) / step_) + 1;
  if (steps >= steps_ || running_.size() >= machine_.slots) return;
  steps_ = steps;
  arm_round();
}

/// Ollama has room for one model, and changes it when the running requests have ended.
void Node::admit() {
  std::uint32_t reserved = 0, shared = 0;
  const auto reserve = [&](const Request& request) {
    reserved += request.prompt - std::min(shared, request.shared) + request.output();
    shared = std::max(shared, request.shared);
  };
  for (const Job& job : running_) reserve(job.request());
  while (!waiting_.empty() && running_.size() < machine_.slots) {
    const Job& next = waiting_.front();
    if (scenario_.is_ollama() && model() != next.request().model) {
      if (running_.empty() && !stands()) load(next.request());
      return;
    }
    reserve(next.request());
    if (machine_.memory > 0 && reserved > machine_.memory && !running_.empty()) return;
    running_.push_back(std::move(waiting_.front()));
    waiting_.pop_front();
    ++tasks_;
  }
}

void Node::load(const Request& request) {
  play_.trace(name_, "loads a model for " + request_name(request));
  if (request.is_of_user() && scenario_.fault == Fault::None && model() &&
      play_.clock.now() < used_at_ + seconds(30)) {
    const auto& connections = play_.fates[request.id].connections;
    if (std::reduce(connections.begin(), connections.end()) > 1) {
      play_.violate("no harm: a copy evicts a model in use: " + request_name(request));
    }
  }
  ++play_.tally.loads;
  ++runner_;
  meters_.loaded = {};
  prefixes_.clear();
  model_ = request.model;
  loading_ = true;
  began_ = play_.clock.now();
  const bool is_long =
      began_ >= scenario_.fault_at && !std::exchange(play_.has_had_long_load, true);
  is_slow_load_ = is_long && scenario_.look_alike == LookAlike::SlowDisk;
  set_busy(!is_slow_load_);
  if (is_long && scenario_.fault == Fault::StuckLoad)
    return after(seconds(1), [this] { strike(); });
  Instant& cached = cached_.at(static_cast<std::size_t>(request.model));
  const Instant takes = is_slow_load_
                            ? scenario_.trouble_lasts
                            : std::max<Instant>(scenario_.load_takes - cached, seconds(2));
  after(takes, [this, &cached, round = ++round_] {
    if (round != round_) return;
    cached = {};
    loading_ = false;
    used_at_ = play_.clock.now();
    begin_round();
  });
}

/// Ollama does so when the request that began the load has left.
void Node::abort_load() {
  if (!loading_ || waiting_.front().link->events != nullptr) return;
  cached_.at(static_cast<std::size_t>(*model_)) += (play_.clock.now() - began_) / 2;
  halt();
  begin_round();
}

void Node::halt() {
  ++round_;
  in_round_ = false;
  if (std::exchange(loading_, false)) model_.reset();
  set_busy(stands() && !is_frozen() && scenario_.spins);
}

void Node::begin_round() {
  if (aborts_at_work_ && !waiting_.empty()) return after(kHop, [this] { kill(); });
  // An idle engine hangs in its next step, for which a request has taken a slot.
  if (stands() && running_.empty() && (scenario_.slots == Slots::AtOnce || scenario_.is_ollama()))
    admit();
  if (in_round_ || loading_ || stands()) return;
  std::erase_if(waiting_, [](const Job& job) { return job.link->events == nullptr; });
  admit();
  if (loading_) return;
  set_busy(!running_.empty() || blocked_);
  if (running_.empty()) return;
  std::uint32_t reads = 0, left = UINT32_MAX;
  std::size_t writers = 0;
  for (Job& job : running_) {
    if (!job.has_begun && reads < machine_.chunk) begin_job(job);
    job.reading = std::min(job.unread, machine_.chunk - reads);
    reads += job.reading;
    if (job.reading > 0 && job.request().fatal) {
      in_round_ = true;
      steps_ = 0;
      step_ = kRound;
      return after(milliseconds(20), [this] { strike(); });
    }
    if (job.unread > 0) continue;
    ++writers;
    left = std::min(left, job.stop() - job.written);
  }
  const double takes =
      machine_.step_for(std::max<std::size_t>(writers, 1)) + reads / machine_.reads;
  step_ = from_seconds(takes * slowdown());
  steps_ = std::max(reads > 0 ? 1 : std::min(static_cast<std::uint32_t>(kRound / step_), left), 1U);
  began_ = play_.clock.now();
  in_round_ = true;
  round_cpu_slowdown_ = cpu_slowdown();
  compile_if_due();
  arm_round();
}

/// The step that has just begun needs a new kernel.
void Node::compile_if_due() {
  if (scenario_.look_alike != LookAlike::Compilation || index_ != 0 || compiled_from_ ||
      began_ < scenario_.fault_at)
    return;
  play_.note(name_, "compiles");
  compiles_ = true;
  compiled_from_ = began_;
  steps_ = 1;
  step_ += scenario_.compilation.takes;
  after(scenario_.compilation.takes, [this] {
    play_.note(name_, "has compiled");
    compiles_ = false;
    resume_web_server();
  });
}

void Node::begin_job(Job& job) {
  const Request& request = job.request();
  job.has_begun = true;
  job.held = job.found = prefixes_.acquire(request);
  job.unread -= job.held;
  if (!request.is_of_user()) return;
  play_.fates[request.id].newest.begun_at = play_.clock.now();
  play_.tally.computed += scenario_.cost(job.held, 0);
  if (!request.previous || std::exchange(play_.fates[request.id].was_read, true)) return;
  const std::uint32_t repeated = scenario_.repeated(request);
  play_.tally.repeated += repeated;
  play_.tally.cached += std::min(job.held, repeated);
  if (!play_.tracing || !play_.behind_fettle) return;
  play_.trace(name_, request_name(request) + " finds " + std::to_string(job.held) + " of " +
                         std::to_string(repeated) + " repeated tokens");
}

/// Cached tokens count as read, or they would hide a proxy's second attempts. Those of a closed job
/// do not if the proxy has added none. Else each retry of an impatient client would look like a
/// whole prompt's work, but only behind a proxy that sends it to its cache.
void Node::discount_cached(const Job& job) {
  if (!job.request().is_of_user()) return;
  const Play::Fate& fate = play_.fates[job.request().id];
  if (fate.attempts <= fate.tries) play_.tally.computed -= scenario_.cost(job.found, 0);
}

/// The rest of a step that is under way.
void Node::speed_up_round(double times) {
  if (!in_round_) return;
  const Instant now = play_.clock.now();
  began_ = now - std::chrono::duration_cast<Instant>((now - began_) / times);
  step_ = std::chrono::duration_cast<Instant>(step_ / times);
  arm_round();
}

void Node::arm_round() {
  play_.clock.at(began_ + step_ * steps_, [this, round = ++round_] {
    if (round == round_) end_round();
  });
}

/// vLLM counts only steps that have written a token.
void Node::end_round() {
  in_round_ = false;
  used_at_ = play_.clock.now();
  bool wrote = false;
  std::uint32_t held = 0, shared = 0;
  std::erase_if(running_, [&](Job& job) {
    advance(job);
    wrote = wrote || job.unread == 0;
    const bool is_closed = job.link->events == nullptr;
    if (is_closed) discount_cached(job);
    if (is_closed || conclude(job)) {
      if (job.has_begun) prefixes_.release(job.request(), job.held);
      return true;
    }
    const std::uint32_t common = std::min(job.held, job.request().shared);
    held += job.held - common;
    shared = std::max(shared, common);
    return false;
  });
  prefixes_.make_room(held);
  std::erase_if(waiting_, [](const Job& job) { return job.link->events == nullptr; });
  if (wrote || !scenario_.is_vllm()) gauges_.steps += steps_;
  // At vLLM a request runs only once a step has had room for a part of its prompt.
  gauges_.running = static_cast<double>(std::ranges::count_if(running_, &Job::has_begun));
  gauges_.waiting = static_cast<double>(running_.size() + waiting_.size()) - gauges_.running;
  gauges_.memory = static_cast<double>(held + shared) / std::max(machine_.memory, 1U);
  flush();
  for (const Responded& responded : std::exchange(after_step_, {})) responded(gateway::status::kOk);
  begin_round();
}

void Node::advance(Job& job) {
  job.unread -= job.reading;
  const std::uint32_t written = job.unread > 0 ? 0 : std::min(steps_, job.stop() - job.written);
  job.written += written;
  job.held += job.reading + written;
  prefixes_.has_read(job.request(), job.held);
  if (!job.request().is_of_user()) return;
  play_.tally.computed += scenario_.cost(job.reading, written);
  used_by_users_at_ = play_.clock.now();
}

bool Node::conclude(Job& job) {
  if (job.unread > 0) return false;
  const Request& request = job.request();
  const bool stops = job.written == job.stop();
  const bool is_due = stops || !job.sent_at || play_.clock.now() >= *job.sent_at + kEventGap;
  if (request.stream && is_due) send_tokens(job);
  if (!stops) return false;
  const bool ends_canary = !request.is_of_user() && !request.stream;
  has_passed_canary_ = has_passed_canary_ || ends_canary;
  if (ends_canary && request.model == 0 && running_.size() == 1)
    served_canary_.at(has_had_fault_ ? 1 : 0) = true;
  if (job.written < request.output()) {
    run_tool(job);
    return true;
  }
  responded_at_ = play_.clock.now();
  if (request.stream) {
    write(job.link, wire::closing_events(request));
    job.link->end = Connection::End::Whole;
  } else {
    respond(job.link, gateway::status::kOk, wire::whole_body(request));
  }
  return true;
}

void Node::send_tokens(Job& job) {
  const Request& request = job.request();
  const bool holds_call = scenario_.buffers_calls && job.written < request.output();
  const std::pair<wire::Part, std::uint32_t> parts[] = {
      {wire::Part::Reasoning, request.reasoning},
      {wire::Part::Text, request.text},
      {wire::Part::Call, holds_call ? 0 : request.call}};
  const bool opens = !job.sent_at && request.api == Api::Chat && !scenario_.is_ollama();
  if (opens) write(job.link, wire::opening_event(request));
  job.sent_at = play_.clock.now();
  std::uint32_t begins = 0;
  for (const auto& [part, length] : parts) {
    const std::uint32_t until = std::min(job.written, begins + length);
    if (job.sent < until) {
      write(job.link, wire::token_event(request, {part, job.sent - begins, until - begins}));
      job.sent = until;
    }
    begins += length;
  }
}

/// The engine computes nothing for the request meanwhile.
void Node::run_tool(Job job) {
  const Request& request = job.request();
  Play::Fate& fate = play_.fates[request.id];
  if (++fate.tool_runs > fate.tries) {
    play_.violate("no harm: a server's tool runs twice: " + request_name(request));
  }
  job.tool_ran = true;
  job.unread = kToolResultTokens;
  after(request.server_tool, [this, job = std::move(job)] {
    if (fault_ != Fault::DeadEngine) return enqueue(job);
    fail(job.link, "EngineDeadError");
    flush();
  });
}

}  // namespace fettle::sim::fleets
