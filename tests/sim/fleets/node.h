// Node: one inference server: its web server and faults (node.cc), its engine (node_engine.cc),
// its systemd unit (node_unit.cc), its host (node_host.cc), and its worker, if it has two parts
// (node_parts.cc). That is a Node too, which gets no requests. Proxies and canaries reach it by
// the gateway's own ports.
//
// Each step of the engine writes one token of every running response and reads a chunk of the new
// prompts, so a prompt pauses all streams. Steps without a prompt are taken together as a round.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "core/act/unit_work.h"
#include "core/detect/slot_progress.h"
#include "core/detect/stop_judge.h"
#include "core/model/value.h"
#include "gateway/rules/ports.h"
#include "tests/sim/fleets/host_signs.h"
#include "tests/sim/fleets/play.h"
#include "tests/sim/fleets/prefix_cache.h"

namespace fettle::sim::fleets {

class Node {
 public:
  /// Gets a status, or 0 if the process has ended first.
  using Responded = std::function<void(std::uint16_t status)>;

  /// `head`: of which it is the worker.
  Node(Play& play, std::size_t index, Node* head = nullptr);

  // For proxies and probes.
  /// `request`: null for a GET of the health path. `fresh`: on a new connection.
  std::unique_ptr<gateway::ServerPort> open(const Request* request, bool fresh,
                                            gateway::ServerEvents& events);
  [[nodiscard]] bool listens() const;
  /// These three may call back at once.
  void get_health(Responded responded);
  void get_metrics(Responded responded);
  void get_slots(Responded responded);
  [[nodiscard]] core::Values counters() const;
  [[nodiscard]] std::vector<core::Slot> slots() const;
  /// The number of Ollama's runner. Each load of a model starts another.
  [[nodiscard]] std::uint64_t runner() const { return runner_; }
  /// The model that Ollama lists as loaded, which it does while it loads too.
  [[nodiscard]] std::optional<int> model() const;
  /// When Ollama's last request ended.
  [[nodiscard]] Instant used_at() const { return used_at_; }

  // For its host.
  [[nodiscard]] bool has_process() const { return process_ != Process::Gone; }
  [[nodiscard]] std::uint64_t life() const { return life_; }
  [[nodiscard]] Instant started_at() const { return started_at_; }
  [[nodiscard]] core::UnitFacts unit_facts() const;
  [[nodiscard]] core::RunFacts run_facts() const;
  [[nodiscard]] HostSigns host_signs() const;
  /// Another program takes its processors.
  [[nodiscard]] bool has_neighbour() const { return cpu_slowdown() > 1; }
  [[nodiscard]] bool is_frozen() const { return fault_ == Fault::Freeze; }
  [[nodiscard]] bool reads_disk() const { return loading_ && !stands(); }
  /// For how long its processes have computed.
  [[nodiscard]] Instant busy_for() const;
  /// These three are systemctl's `restart`, `kill -s KILL` and `reset-failed`.
  void restart();
  void kill();
  void reset_failed() { recent_starts_.clear(); }
  /// And these its `stop` and `start`.
  void stop();
  void start_on_order();
  /// Null unless the node has two parts.
  [[nodiscard]] Node* worker() const { return worker_.get(); }
  /// The head of llama.cpp leaves all computing to its worker.
  [[nodiscard]] bool only_relays() const { return worker_ && !scenario_.is_vllm(); }
  [[nodiscard]] bool is_stopped() const { return stays_stopped_ && !has_job_; }
  [[nodiscard]] bool is_off() const { return is_off_; }
  [[nodiscard]] std::uint64_t boots() const { return boots_; }
  /// Its processes touch new memory.
  [[nodiscard]] bool allocates() const;
  /// Begins the scenario's fault.
  void strike();
  /// Called when its unit starts, is told to stop, or has ended.
  std::function<void()> on_change = [] {};

  // For the checks.
  [[nodiscard]] const std::string& name() const { return name_; }
  /// Its process serves, and has had no fault lately.
  [[nodiscard]] bool is_sound() const;
  /// It shows no work where it should.
  [[nodiscard]] bool is_stalled() const;
  [[nodiscard]] bool is_starting() const { return process_ == Process::Starting; }
  /// It is starting, and will serve if it is left alone.
  [[nodiscard]] bool start_works() const { return is_starting() && start_works_; }
  [[nodiscard]] bool compiles() const { return compiles_; }
  /// It compiles, or probes and requests may still show that it did.
  [[nodiscard]] bool compiled_lately() const;
  /// Of the present process.
  [[nodiscard]] Fault fault() const { return fault_; }
  /// Its engine hangs.
  [[nodiscard]] bool stands() const;
  /// Its engine has a request whose connection is open.
  [[nodiscard]] bool has_work() const;
  /// Since when the oldest open request has waited that its engine will never begin.
  [[nodiscard]] std::optional<Instant> ignores_since() const;
  /// When it last ended a response. The response to a canary counts.
  [[nodiscard]] Instant responded_at() const { return responded_at_; }
  /// When its engine last computed or loaded for a user.
  [[nodiscard]] Instant worked_for_users_at() const;
  [[nodiscard]] bool loads_slowly() const { return loading_ && is_slow_load_; }
  /// Requests run, and each has its first token.
  [[nodiscard]] bool only_writes() const;
  /// A canary has run alone there before its fault, and another one since.
  [[nodiscard]] bool canaries_show_fault() const { return served_canary_[0] && served_canary_[1]; }
  /// Without the good start that precedes Fault::SpinningStart.
  [[nodiscard]] std::uint32_t starts() const { return starts_ - earlier_starts_; }
  /// systemd is stopping it, or is about to start it.
  [[nodiscard]] bool is_restarting() const { return has_job_ || awaited_; }
  [[nodiscard]] bool has_had_fault() const { return has_had_fault_; }
  [[nodiscard]] std::string state() const;

 private:
  enum class Process : std::uint8_t { Gone, Starting, Serving };
  struct Connection {
    enum class End : std::uint8_t { Open, Whole, Broken };

    gateway::ServerEvents* events = nullptr;  // null: it is closed
    const Request* request = nullptr;
    bool connected = false;
    std::uint32_t has_text = 0;           // tokens, in a request for a continuation
    std::optional<Instant> ignored_from;  // the engine will never begin its request
    bool has_head = false;
    bool is_held = false;  // its proxy reads nothing now
    // Not sent yet.
    std::optional<gateway::ResponseHead> head;
    std::string bytes;
    End end = End::Open;
  };
  using Link = std::shared_ptr<Connection>;
  class Port;
  struct Job {
    Link link;
    std::uint32_t unread = 0;
    std::uint32_t reading = 0;  // in this round
    std::uint32_t held = 0;     // tokens in the KV cache
    std::uint32_t written = 0;  // of Request::output()
    std::uint32_t sent = 0;     // of those
    std::optional<Instant> sent_at;
    bool has_begun = false;   // so it has its place in the prefix cache
    std::uint32_t found = 0;  // tokens that it found there
    bool tool_ran = false;

    [[nodiscard]] const Request& request() const { return *link->request; }
    /// Where it next leaves the engine.
    [[nodiscard]] std::uint32_t stop() const;
  };

  /// A total that grows at a rate, which is per second.
  struct Meter {
    double total = 0, rate = 0;
    Instant since{0};

    [[nodiscard]] double at(Instant now) const { return total + (rate * in_seconds(now - since)); }
    void set_rate(Instant now, double next) { *this = {at(now), next, now}; }
  };

  // node.cc
  void count_attempt(const Request& request);
  void connect(const Link& link);
  void closed(std::uint64_t number);
  /// Runs `task` once the web server is free, or with false when the process ends.
  void in_web_server(std::function<void(bool lives)> task);
  [[nodiscard]] bool web_server_stands() const {
    return blocked_ || is_frozen() || compiles_with(Compilation::Health::TimesOut);
  }
  [[nodiscard]] bool compiles_with(Compilation::Health health) const {
    return compiles_ && scenario_.compilation.health == health;
  }
  void resume_web_server();
  void handle(const Link& link);
  void prepare(const Link& link);
  [[nodiscard]] std::uint16_t health() const;
  void write(const Link& link, const std::string& bytes);
  void respond(const Link& link, std::uint16_t status, const std::string& body);
  void fail(const Link& link, std::string_view message);
  /// Keeps what the books are compared with.
  void note_output(const Connection& link);
  void flush();
  void lose_engine(std::string_view message);
  void exit();
  void return_by_itself();
  /// `task` runs unless the process ends first.
  void after(Instant delay, std::function<void()> task);

  // node_unit.cc
  void start();
  void load_or_fail();
  void serve_after(Instant takes);

  // node_parts.cc
  void strike_worker();
  void lose_power();
  void meet_worker();
  void part_has_ended();
  /// The worker that computes for this head; else null.
  [[nodiscard]] Node* peer() const { return has_met_ && !has_lost_peer_ ? worker_.get() : nullptr; }
  /// The head for which this worker computes; else the node itself.
  [[nodiscard]] const Node& engine() const {
    return head_ != nullptr && has_met_ && !has_lost_peer_ ? *head_ : *this;
  }
  void lose_worker();
  /// The engine stands, because the other part does or is gone.
  void wait_for_peer();
  [[nodiscard]] bool is_faulty_part() const {
    return !scenario_.parts || scenario_.parts->worker_fails == (head_ != nullptr);
  }

  // node_host.cc
  [[nodiscard]] double cpu_slowdown() const;
  void follow_busy_spells();
  /// Call it after each change of what the processes do.
  void update_meters();
  [[nodiscard]] double compiler_bytes() const;
  [[nodiscard]] bool loads_gpu() const;
  [[nodiscard]] core::GpuUse gpu_use() const;

  // node_engine.cc
  [[nodiscard]] double slowdown() const;
  void submit(const Link& link);
  /// Returns true if the engine will never begin the request.
  bool ignore(const Link& link);
  void enqueue(Job job);
  void admit();
  void load(const Request& request);
  void abort_load();
  void begin_round();
  void begin_job(Job& job);
  void discount_cached(const Job& job);
  void compile_if_due();
  void speed_up_round(double times);
  void arm_round();
  void end_round();
  void advance(Job& job);
  void send_tokens(Job& job);
  /// True: it leaves the engine.
  bool conclude(Job& job);
  void run_tool(Job job);
  void halt();
  void set_busy(bool busy);

  Play& play_;
  const Scenario& scenario_;
  const Machine& machine_;
  std::size_t index_;
  std::string name_;
  Rng rng_;

  Node* head_;
  std::unique_ptr<Node> worker_;
  bool has_met_ = true;          // this process has met one of the other part
  bool has_lost_peer_ = false;   // and that one has ended
  bool aborts_at_work_ = false;  // its connection to the worker is closed
  bool stays_stopped_ = false;
  bool is_off_ = false;  // its host
  std::uint64_t boots_ = 1;

  Process process_ = Process::Serving;
  std::uint64_t life_ = 0;
  Instant started_at_ = -minutes(60);
  std::uint32_t starts_ = 0;
  std::uint32_t earlier_starts_ = 0;
  std::uint32_t supervised_starts_ = 0;  // since the last one on an order
  std::deque<Instant> recent_starts_;    // for systemd's start limit
  bool has_job_ = false;                 // an order to restart it is under way
  bool awaited_ = false;                 // its supervisor is about to start it
  bool start_works_ = false;
  bool start_has_hung_ = false;
  Fault fault_ = Fault::None;
  bool has_had_fault_ = false;
  Instant struck_at_{0};
  Instant sound_from_{0};
  std::optional<Instant> busy_since_;
  Instant busy_for_{0};
  bool downloads_ = false;
  bool compiles_ = false;
  std::optional<Instant> compiled_from_;
  double round_cpu_slowdown_ = 1;
  struct {
    Meter cpu, core_wait;            // seconds
    Meter loaded, disk, downloaded;  // bytes
    Meter log_lines;
  } meters_;

  std::uint64_t connections_made_ = 0;
  std::map<std::uint64_t, Link> connections_;
  Instant idle_connection_until_{0};
  std::vector<Link> unsent_;
  bool blocked_ = false;
  std::deque<std::function<void(bool)>> web_tasks_;
  std::vector<Responded> after_step_;  // llama.cpp tells its metrics only between two steps

  std::deque<Job> waiting_;
  std::vector<Job> running_;
  PrefixCache prefixes_{scenario_, machine_};
  std::uint64_t round_ = 0;              // numbers rounds and loads: an older one is void
  std::uint32_t tasks_ = 0;              // jobs that have got a slot
  std::array<bool, 2> served_canary_{};  // by whether it had a fault then
  bool had_picture_ = false;             // without a first token, when its engine hung
  bool has_passed_canary_ = false;
  bool in_round_ = false;
  Instant began_{0};  // the round or the load
  Instant step_{0};
  std::uint32_t steps_ = 0;
  struct {
    double steps = 0, running = 0, waiting = 0, memory = 0;
  } gauges_;

  std::optional<int> model_;
  std::uint64_t runner_ = 1;
  bool loading_ = false;
  bool is_slow_load_ = false;  // the newest
  Instant used_at_{0};
  Instant responded_at_{0};
  Instant used_by_users_at_{0};
  std::array<Instant, 2> cached_{};  // by model: what aborted loads have left in the page cache
};

using Nodes = std::vector<std::unique_ptr<Node>>;

}  // namespace fettle::sim::fleets
