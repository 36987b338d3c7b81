// The part of Node that is its web server and its faults.
#include "tests/sim/fleets/node.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "gateway/rules/bounds.h"
#include "tests/sim/fleets/wire.h"
#include "tests/sim/noise/recorded.h"

namespace fettle::sim::fleets {
namespace {

namespace status = gateway::status;

constexpr std::string_view kEngineDead =
    "EngineCore encountered an issue. See stack trace (above) for the root cause.";
constexpr std::string_view kRunnerDead =
    "an error was encountered while running the model: unexpected EOF";
/// A fault that has ended without a new process may still be held against the node for so long: a
/// canary's timeout and its interval.
constexpr Instant kFaultShowsFor = seconds(90);

}  // namespace

class Node::Port final : public gateway::ServerPort {
 public:
  Port(Node& node, std::uint64_t number, Link link)
      : node_(node), number_(number), link_(std::move(link)) {}
  ~Port() override { node_.closed(number_); }
  Port(const Port&) = delete;
  Port& operator=(const Port&) = delete;

  [[nodiscard]] bool is_connected() const override { return link_->connected; }
  void send(std::string_view body, bool last) override {
    link_->has_text = std::max(link_->has_text, wire::text_in(body));
    if (!last) return;
    node_.after(kHop, [&node = node_, link = link_] {
      node.in_web_server([&node, link](bool lives) {
        if (lives) node.handle(link);
      });
    });
  }
  [[nodiscard]] std::size_t backlog() const override { return 0; }
  void hold_response(bool held) override {
    if (!std::exchange(link_->is_held, held) || held) return;
    node_.play_.clock.after(kHop, [&node = node_, link = link_] {
      node.unsent_.push_back(link);
      node.flush();
    });
  }

 private:
  Node& node_;
  std::uint64_t number_;
  Link link_;
};

Node::Node(Play& play, std::size_t index, Node* head)
    : play_(play),
      scenario_(play.scenario),
      machine_(play.scenario.machines.at(head == nullptr ? index : 0)),
      index_(index),
      name_(node_name(index)),
      rng_(play.scenario.seed * kNodesMax + index),
      head_(head) {
  if (scenario_.parts && head == nullptr) worker_ = std::make_unique<Node>(play, index + 1, this);
  if (scenario_.is_ollama() && !scenario_.starts_cold) model_ = 0;
  follow_busy_spells();
}

std::unique_ptr<gateway::ServerPort> Node::open(const Request* request, bool fresh,
                                                gateway::ServerEvents& events) {
  const auto link = std::make_shared<Connection>(Connection{.events = &events, .request = request});
  connections_.emplace(++connections_made_, link);
  if (request != nullptr && request->is_of_user()) count_attempt(*request);
  if (const auto gap = play_.gaps.find(name_); request != nullptr && gap != play_.gaps.end())
    gap->second.from = gap->second.from.value_or(play_.clock.now());
  link->connected = !fresh && play_.clock.now() < std::exchange(idle_connection_until_, {});
  if (!link->connected) play_.clock.after(kHop, [this, link] { connect(link); });
  return std::make_unique<Port>(*this, connections_made_, link);
}

/// The gateway may let a peer race a node at which a response pauses. A silent tool call and a
/// response in a long queue give it no reason for that.
void Node::count_attempt(const Request& request) {
  constexpr Instant kLongWait = seconds(100);
  Play::Fate& fate = play_.fates[request.id];
  ++fate.attempts;
  ++fate.connections.at(index_);
  const Instant now = play_.clock.now();
  const Play::Attempt last = std::exchange(fate.newest, {index_, fate.tries, now});
  const bool is_first = last.of_try != fate.tries;
  fate.was_saved |= is_first ? now - fate.tried_at >= gateway::kTick : fate.was_failed;
  fate.was_moved |= !is_first;
  if (is_first) return;
  if (fate.was_dropped && request.api == Api::Responses)
    play_.violate("no harm: a request with a server's tool is sent again: " +
                  request_name(request));
  const bool never_pauses =
      scenario_.look_alike == LookAlike::SilentCall || scenario_.look_alike == LookAlike::LongQueue;
  // A copy beside an attempt at another node is a race, also if an earlier copy ran here.
  const bool is_race =
      std::reduce(fate.connections.begin(), fate.connections.end()) > fate.connections.at(index_);
  // The gateway learns that the engine has begun only from the first token.
  const bool has_begun = last.begun_at && now - *last.begun_at >= seconds(2);
  const bool is_needless = (last.node == index_ && !is_race) || (never_pauses && has_begun);
  if (scenario_.fault == Fault::None && now - last.at >= kLongWait && is_needless)
    play_.violate("no harm: a request that was not dropped is sent again: " +
                  request_name(request));
}

void Node::connect(const Link& link) {
  if (link->events == nullptr) return;
  link->connected = listens();
  if (link->connected) return link->events->connected();
  std::exchange(link->events, nullptr)
      ->broken({gateway::Break::Cause::Refused, "connect: Connection refused"});
}

/// The engine drops the request after its present round.
void Node::closed(std::uint64_t number) {
  const Link link = connections_.extract(number).mapped();
  const bool was_open = std::exchange(link->events, nullptr) != nullptr;
  if (link->request == nullptr) return;
  if (was_open && play_.behind_fettle)
    play_.trace(name_, request_name(*link->request) + " is closed");
  if (link->request->is_of_user()) {
    Play::Fate& fate = play_.fates[link->request->id];
    --fate.connections.at(index_);
    fate.was_failed |= !was_open;
  }
  if (loading_) after(kHop, [this] { abort_load(); });
}

/// llama.cpp listens while it loads, and vLLM does not.
bool Node::listens() const {
  const bool listens_early = !scenario_.is_vllm() && !scenario_.is_ollama();
  return process_ == Process::Serving || (process_ == Process::Starting && listens_early);
}

std::uint16_t Node::health() const {
  const bool serves = process_ == Process::Serving && fault_ != Fault::DeadEngine &&
                      !compiles_with(Compilation::Health::Unavailable);
  return serves ? status::kOk : status::kUnavailable;
}

void Node::get_health(Responded responded) {
  in_web_server(
      [this, responded = std::move(responded)](bool lives) { responded(lives ? health() : 0); });
}

void Node::get_metrics(Responded responded) {
  in_web_server([this, responded = std::move(responded)](bool lives) {
    if (!lives) return responded(0);
    if (!scenario_.has_counters()) return responded(status::kNotImplemented);
    if (scenario_.is_vllm()) return responded(status::kOk);
    get_slots(responded);
  });
}

void Node::get_slots(Responded responded) {
  in_web_server([this, responded = std::move(responded)](bool lives) {
    if (!lives) return responded(0);
    const bool waits = scenario_.slots != Slots::AtOnce && (stands() || in_round_);
    if (waits) return after_step_.push_back(responded);
    responded(loading_ ? status::kUnavailable : health());
  });
}

void Node::in_web_server(std::function<void(bool)> task) {
  if (web_server_stands()) return web_tasks_.push_back(std::move(task));
  task(true);
}

void Node::resume_web_server() {
  flush();
  while (!web_server_stands() && !web_tasks_.empty()) {
    const auto task = std::move(web_tasks_.front());
    web_tasks_.pop_front();
    task(true);
  }
}

void Node::handle(const Link& link) {
  if (link->events == nullptr) return;
  const auto refuse = [&](std::uint16_t code, std::string_view message) {
    respond(link, code, wire::error_body(*link->request, code, message));
  };
  if (link->request == nullptr) {
    respond(link, health(), "{}");
  } else if (process_ == Process::Starting) {
    refuse(status::kUnavailable, "Loading model");
  } else if (fault_ == Fault::DeadEngine) {
    refuse(status::kServerError, kEngineDead);
  } else if (fault_ == Fault::Errors && !scenario_.spares(*link->request) &&
             noise::chance_of(rng_) < scenario_.severity) {
    refuse(status::kServerError, "Internal Server Error");
  } else if (scenario_.waiting_max > 0 && waiting_.size() >= scenario_.waiting_max) {
    refuse(status::kUnavailable, "The request queue is full.");
  } else {
    prepare(link);
  }
  flush();
}

void Node::prepare(const Link& link) {
  const Instant takes = link->request->preparation;
  if (takes == Instant{0}) return submit(link);
  const bool blocks = scenario_.engine == EngineKind::Blocking;
  if (blocks) {
    blocked_ = true;
    play_.trace(name_, "blocks its web server for " + request_name(*link->request) + ", for " +
                           seconds_text(takes));
  }
  set_busy(true);
  after(takes, [this, link, blocks] {
    if (blocks) blocked_ = false;
    if (stands()) halt();
    submit(link);
    resume_web_server();
  });
}

void Node::write(const Link& link, const std::string& bytes) {
  if (!std::exchange(link->has_head, true)) link->head = wire::stream_head(*link->request);
  link->bytes += bytes;
  if (unsent_.empty() || unsent_.back() != link) unsent_.push_back(link);
}

void Node::respond(const Link& link, std::uint16_t code, const std::string& body) {
  link->has_head = true;
  link->head = wire::json_head(code, body.size());
  write(link, body);
  link->end = Connection::End::Whole;
}

/// At `/v1`, Ollama swallows the error of a begun stream.
void Node::fail(const Link& link, std::string_view message) {
  const Request& request = *link->request;
  if (!link->has_head) {
    return respond(link, status::kServerError,
                   wire::error_body(request, status::kServerError, message));
  }
  const bool swallows = scenario_.is_ollama() && request.api != Api::OllamaChat;
  write(link, swallows ? "" : wire::error_event(request, message));
  link->end = Connection::End::Whole;
}

void Node::note_output(const Connection& link) {
  if (link.request == nullptr || (link.head && link.head->status != status::kOk)) return;
  const auto gap = play_.gaps.find(name_);
  if (gap != play_.gaps.end() && !gap->second.to && is_sound()) gap->second.to = play_.clock.now();
}

void Node::flush() {
  if (web_server_stands()) return;
  for (const Link& link : std::exchange(unsent_, {})) {
    if (link->is_held) continue;
    if (link->events != nullptr) note_output(*link);
    if (link->events != nullptr && link->head) link->events->head(*std::exchange(link->head, {}));
    if (link->events != nullptr && !link->bytes.empty()) {
      link->events->body(std::exchange(link->bytes, {}));
    }
    if (link->events == nullptr || link->end == Connection::End::Open) continue;
    gateway::ServerEvents* const events = std::exchange(link->events, nullptr);
    if (link->end == Connection::End::Broken) {
      events->broken({gateway::Break::Cause::Closed, "Connection reset by peer"});
      continue;
    }
    idle_connection_until_ = play_.clock.now() + seconds(2);
    events->end();
  }
}

void Node::after(Instant delay, std::function<void()> task) {
  play_.clock.after(delay, [this, life = life_, task = std::move(task)] {
    if (life == life_) task();
  });
}

void Node::strike() {
  const Fault fault = scenario_.fault;
  if (process_ != Process::Serving) return;
  if (worker_ && !is_faulty_part()) return strike_worker();
  play_.note(name_, std::string("FAULT: ") + kFaultNames.at(static_cast<std::size_t>(fault)));
  has_had_fault_ = true;
  if (fault == Fault::SpinningStart) earlier_starts_ = starts_;
  struck_at_ = play_.clock.now();
  play_.gaps[name_] = {scenario_.crashes() || has_work() ? std::optional(play_.clock.now())
                                                         : std::nullopt};
  if (scenario_.loses_power()) return lose_power();
  if (scenario_.crashes()) return kill();
  if (fault == Fault::Restart) return restart();
  if (fault == Fault::RunnerDeath || fault == Fault::FatalCrash) {
    sound_from_ = play_.clock.now() + seconds(5);
    lose_engine(kRunnerDead);
    return;
  }
  fault_ = fault;
  if (fault == Fault::DeadEngine) lose_engine(kEngineDead);
  // Ollama goes on listing the model of a runner that hangs while it loads.
  if (stands() && fault != Fault::StuckLoad && std::exchange(loading_, false)) {
    used_at_ = play_.clock.now();
    admit();
  }
  if (stands()) halt();
  had_picture_ = std::ranges::any_of(connections_, [](const auto& one) {
    const Connection& open = *one.second;
    return open.request != nullptr && open.request->picture_bytes > 0 && !open.has_head;
  });
  if (scenario_.returns != Return::ByItself || scenario_.parts) return;
  after(scenario_.returns_after, [this] { return_by_itself(); });
}

void Node::return_by_itself() {
  if (has_job_) return;
  if (fault_ == Fault::DeadEngine || fault_ == Fault::FatalHang) return kill();
  play_.note(name_, "its fault has ended");
  const double slower = slowdown();
  fault_ = Fault::None;
  if (slower > slowdown()) speed_up_round(slower / slowdown());
  sound_from_ = play_.clock.now() + kFaultShowsFor;
  resume_web_server();
  begin_round();
}

/// Ollama's queue outlives its runner.
void Node::lose_engine(std::string_view message) {
  halt();
  model_.reset();
  prefixes_.clear();
  for (const Job& job : std::exchange(running_, {})) fail(job.link, message);
  if (!scenario_.is_ollama()) {
    for (const Job& job : std::exchange(waiting_, {})) fail(job.link, message);
  }
  flush();
  begin_round();
}

void Node::exit() {
  ++life_;
  if (is_starting()) --play_.starting;
  process_ = Process::Gone;
  fault_ = Fault::None;
  blocked_ = awaited_ = downloads_ = compiles_ = false;
  meters_.loaded = {};
  halt();
  running_.clear();
  waiting_.clear();
  prefixes_.clear();
  model_.reset();
  gauges_ = {};
  idle_connection_until_ = {};
  unsent_.clear();
  for (const auto& [number, link] : connections_) {
    if (!link->connected) continue;
    link->head.reset();
    link->bytes.clear();
    link->end = Connection::End::Broken;
    unsent_.push_back(link);
  }
  flush();
  for (const auto& task : std::exchange(web_tasks_, {})) task(false);
  for (const Responded& responded : std::exchange(after_step_, {})) responded(0);
  if (scenario_.parts) part_has_ended();
}

bool Node::is_sound() const {
  return process_ == Process::Serving && fault_ == Fault::None && !has_job_ &&
         !(worker_ && worker_->has_job_) && play_.clock.now() >= sound_from_;
}

bool Node::compiled_lately() const {
  return compiled_from_ &&
         play_.clock.now() < *compiled_from_ + scenario_.compilation.takes + kFaultShowsFor;
}

bool Node::is_stalled() const {
  if (web_server_stands() || compiles_ || fault_ == Fault::StuckLoad) return true;
  const auto shows = [](const Job& job) {
    return job.link->events != nullptr && job.request().is_plain_stream();
  };
  // The counters of llama.cpp cannot be read during a step, so they stand only by
  // `longest_prefill`.
  const bool counters_stand = scenario_.is_vllm() || (scenario_.has_counters() &&
                                                      play_.clock.now() > struck_at_ + minutes(5));
  // Until then, a prompt of several chunks explains why its streams pause.
  const auto is_long = [this](const Job& job) { return job.unread > machine_.chunk; };
  // So does a picture, unless the slots show that the step only writes.
  const bool may_read = std::ranges::any_of(running_, is_long) ||
                        (had_picture_ && !(scenario_.slots == Slots::AtOnce && only_writes()));
  // Without counters, only a canary shows how long any prompt may take.
  if (!scenario_.shows_progress() && !has_passed_canary_ && !(only_writes() && waiting_.empty()))
    return false;
  return stands() && (counters_stand || (!may_read && std::ranges::any_of(running_, shows)));
}

std::string Node::state() const {
  if (process_ != Process::Serving) return name_ + (has_process() ? " starts" : " is gone");
  return name_ + " runs " + std::to_string(running_.size()) + ", queues " +
         std::to_string(waiting_.size()) + (loading_ ? ", loads" : "") +
         (compiles_ ? ", compiles" : "") + (blocked_ ? ", is blocked" : "") +
         (stands() ? ", hangs" : "");
}

}  // namespace fettle::sim::fleets
