#include "tests/sim/fleets/scenario.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <numbers>
#include <sstream>

#include "base/bytes.h"
#include "tests/sim/fleets/play.h"
#include "tests/sim/fleets/score.h"
#include "tests/sim/noise/recorded.h"

namespace fettle::sim::fleets {
namespace {

/// Until the first request: Fettle comes to know its nodes.
constexpr double kCalmSeconds = 10;
/// No prompt or output takes longer alone, so that promise 4 needs none of its exceptions.
constexpr double kAloneSecondsMax = 130;
/// In tokens. The default of `--cache-ram` is 8 GiB, and a token of an 8B model takes 128 KiB.
constexpr std::uint32_t kHostCache = 65'536;

class Drawing {
 public:
  explicit Drawing(Scenario& scenario)
      : drawn_(scenario), rng_(scenario.seed * 0x9e3779b97f4a7c15ULL ^ stable_hash("fleets")) {}

  /// Any 50 seeds in a row have each engine under each traffic, with a fault and without.
  void draw() {
    drawn_.engine = static_cast<EngineKind>(drawn_.seed % kEngineNames.size());
    if (drawn_.parts) drawn_.engine = one_of({EngineKind::Vllm, EngineKind::Llama});
    drawn_.traffic = static_cast<Traffic>(drawn_.seed / kEngineNames.size() % kTrafficNames.size());
    if (is_healthy(drawn_.seed) && rng_.chance(20)) {
      drawn_.look_alike = one_of({LookAlike::LongPrompt, LookAlike::Neighbour});
    }
    draw_machines();
    draw_habits();
    draw_requests();
    if (!is_healthy(drawn_.seed)) draw_fault();
    if (drawn_.look_alike == LookAlike::LongPrompt) add_long_prompt();
    if (drawn_.look_alike == LookAlike::Neighbour) add_neighbour();
    use_stream("starts and compilations");
    draw_start_trouble();
    const bool compiles = rng_.chance(25);
    use_stream("hosts");
    draw_host();
    const bool is_plain = is_healthy(drawn_.seed) && drawn_.look_alike == LookAlike::None;
    if (compiles && is_plain && drawn_.sees_processes) add_compilation();
    use_stream("members");
    if (drawn_.parts || rng_.between(1, 6) == 1) draw_members();
    if (drawn_.parts) draw_parts(*drawn_.parts);
  }

 private:
  /// What follows does not depend on how much was drawn before.
  void use_stream(std::string_view name) {
    rng_ = Rng(Rng(drawn_.seed).next() ^ stable_hash(name));
  }
  double uniform(double low, double high) { return low + (high - low) * noise::chance_of(rng_); }
  /// Each order of magnitude is as likely.
  double spread(double low, double high) { return low * std::pow(high / low, uniform(0, 1)); }
  double exponential() { return -std::log(1 - uniform(0, 1)); }
  double log_normal(double median, double sigma) {
    const double radius = std::sqrt(2 * exponential());
    return median * std::exp(sigma * radius * std::cos(uniform(0, 2 * std::numbers::pi)));
  }
  template <typename T>
  T one_of(std::initializer_list<T> choices) {
    return std::data(choices)[rng_.between(0, choices.size() - 1)];
  }

  /// A power of 0 is a CPU, and one of 1 a large GPU.
  Machine draw_machine() {
    double power = drawn_.is_vllm() ? uniform(0.4, 1) : std::max(uniform(-0.15, 0.8), 0.0);
    // At a faster machine, no context holds a prompt of ten minutes.
    if (drawn_.look_alike == LookAlike::LongPrompt) power /= 4;
    Machine machine{.reads = 100 * std::pow(150, power), .step = 0.12 / std::pow(8, power)};
    if (drawn_.is_vllm()) {
      machine.slots = one_of({8U, 32U, 64U, 256U});
      machine.knee = 100 * power;
      machine.chunk = power > 0.75 ? 8192 : 2048;
      machine.memory = static_cast<std::uint32_t>(spread(60'000, 600'000));
      return machine;
    }
    machine.slots = drawn_.is_ollama() ? one_of({1U, 1U, 4U}) : one_of({1U, 2U, 4U, 8U});
    machine.knee = 4;
    machine.chunk = drawn_.is_ollama() ? 512 : 2048;
    if (!drawn_.is_ollama()) machine.host_cache = one_of({0U, kHostCache, kHostCache});
    return machine;
  }

  void draw_machines() {
    const Machine best = draw_machine();
    const bool equal = rng_.chance(60);
    drawn_.machines.assign(
        has_one_node(drawn_.seed) || drawn_.parts ? 1 : one_of({2U, 2U, 2U, 3U, 3U, 4U, 5U}), best);
    weakest_ = best;
    for (Machine& machine : drawn_.machines) {
      const double slower = std::min(equal ? 1 : spread(1, 4), best.reads / 100);
      machine.reads /= slower;
      machine.step *= slower;
      if (machine.reads < weakest_.reads) weakest_ = machine;
    }
    drawn_.start_takes = from_seconds(drawn_.is_ollama() ? 2 : std::min(spread(8, 150), 90.0));
    drawn_.load_takes = from_seconds(spread(3, 40));
    drawn_.starts_cold = drawn_.is_ollama() && rng_.chance(50);
    drawn_.buffers_calls = drawn_.is_ollama() || (drawn_.is_vllm() && rng_.chance(50));
    if (drawn_.is_vllm() && rng_.chance(15)) drawn_.waiting_max = rng_.between(4, 32);
    drawn_.proven = rng_.chance(85);
    drawn_.sees_processes =
        rng_.chance(70) || drawn_.look_alike == LookAlike::Neighbour || drawn_.parts;
    if (!drawn_.is_vllm()) draw_release();
  }

  /// One in five is an old Ollama, or a llama.cpp with `--no-slots`.
  void draw_release() {
    const bool has_slots = !rng_.chance(20);
    drawn_.runs_llama_server = has_slots || !drawn_.is_ollama();
    if (!has_slots) return;
    if (drawn_.is_ollama()) {
      for (Machine& machine : drawn_.machines) machine.host_cache = kHostCache;
    }
    if (!drawn_.is_ollama()) drawn_.slots = rng_.chance(70) ? Slots::AtOnce : Slots::BetweenSteps;
    if (drawn_.is_ollama() && drawn_.sees_processes) drawn_.slots = Slots::AtOnce;
  }

  void draw_habits() {
    drawn_.load = one_of({0.05, 0.3, 0.3, 0.6, 0.6, 0.9, 1.5});
    chat_percent_ = drawn_.traffic == Traffic::Embeddings ? 0 : one_of({0U, 50U, 80U});
    const bool has_two_models = drawn_.is_ollama() && rng_.chance(40);
    rare_percent_ = has_two_models ? one_of({5U, 15U, 40U}) : 0;
    reasons_ = rng_.chance(drawn_.traffic == Traffic::Agents ? 70 : 20);
    native_ = drawn_.is_ollama() && rng_.chance(50);
    server_tools_ = drawn_.is_vllm() && rng_.chance(50);
    if (rng_.chance(60)) usual_client_ = draw_client();
    patience_ = one_of({20.0, 60.0, 60.0, 140.0, 300.0, 600.0});
    if (drawn_.traffic != Traffic::Agents) return;
    drawn_.sharing = one_of(
        {Sharing::Nothing, Sharing::Instructions, Sharing::FirstMessage, Sharing::FirstTurn});
  }

  Client draw_client() {
    return one_of({Client::Waits, Client::GivesUp, Client::Sdk, Client::Sdk, Client::Agent});
  }
  [[nodiscard]] double prompt_max() const {
    return std::min(weakest_.reads * kAloneSecondsMax, 50'000.0);
  }
  std::uint32_t prompt_of(double median, double sigma) {
    return static_cast<std::uint32_t>(std::clamp(log_normal(median, sigma), 10.0, prompt_max()));
  }
  std::uint32_t output_of(double median, double sigma) {
    const double most = std::min(kAloneSecondsMax / weakest_.step, 4'000.0);
    return static_cast<std::uint32_t>(std::clamp(log_normal(median, sigma), 4.0, most));
  }

  void make_chat(Request& request) {
    request.stream = rng_.chance(90);
    request.prompt = prompt_of(rng_.chance(5) ? 8000 : 300, 1);
    request.text = output_of(150, 0.9);
    if (reasons_) request.reasoning = output_of(80, 0.7);
    request.pause = from_seconds(log_normal(15, 0.8));
  }

  void make_agent(Request& request) {
    request.has_tools = true;
    request.prompt = prompt_of(5000, 0.7);
    if (reasons_) request.reasoning = output_of(60, 0.7);
    if (server_tools_ && rng_.chance(20)) {
      request.api = Api::Responses;
      request.stream = rng_.chance(60);
      request.server_tool = from_seconds(spread(1, 40));
      request.reasoning = output_of(30, 0.5);
      request.text = output_of(100, 0.7);
      return;
    }
    if (rng_.chance(40)) request.text = output_of(30, 1);
    if (request.text == 0 || rng_.chance(70)) request.call = output_of(150, 1.2);
    request.pause = from_seconds(3 + std::min(log_normal(5, 1.5), 120.0));
  }

  void add_picture(Request& request, double seconds_max) {
    request.picture_bytes = static_cast<std::uint32_t>(spread(30'000, 700'000));
    request.preparation = from_seconds(spread(seconds_max / 20, seconds_max));
    request.pause = {};
    request.prompt = prompt_of(1200, 0.6);
  }

  Request draw_request() {
    Request request{.api = native_ ? Api::OllamaChat : Api::Chat};
    switch (rng_.chance(chat_percent_) ? Traffic::Chat : drawn_.traffic) {
      case Traffic::Chat:
        make_chat(request);
        break;
      case Traffic::Agents:
        make_agent(request);
        break;
      case Traffic::Batches:
        request.stream = false;
        request.prompt = prompt_of(800, 1);
        request.text = output_of(400, 0.9);
        break;
      case Traffic::Pictures:
        make_chat(request);
        request.stream = rng_.chance(60);
        add_picture(request, drawn_.engine == EngineKind::Blocking ? 1 : 8);
        break;
      case Traffic::Embeddings:
        request = {.api = Api::Embeddings, .stream = false, .prompt = prompt_of(1000, 1.3)};
    }
    request.model = rng_.chance(rare_percent_) ? 1 : 0;
    request.client = usual_client_ ? *usual_client_ : draw_client();
    request.patience = from_seconds(patience_);
    return request;
  }

  /// Requests like the drawn ones a second that keep all slots full, if no cache is missed.
  [[nodiscard]] double capacity() const {
    double read = 0, written = 0, rate = 0;
    for (const Request& request : drawn_.requests) {
      read += request.prompt - std::max(drawn_.repeated(request), request.shared);
      written += request.output();
    }
    for (const Machine& machine : drawn_.machines) rate += 1 / machine.cost(read, written);
    return rate * static_cast<double>(drawn_.requests.size());
  }

  /// The rate decides how many requests continue a conversation, and that decides their cost. So
  /// each draft gives the rate of the next.
  void draw_requests() {
    constexpr int kSamples = 60, kDrafts = 3;
    const double usual = drawn_.traffic == Traffic::Agents ? 250 : 150;
    const double budget =
        (rng_.chance(4) ? 800 : usual) / (drawn_.traffic == Traffic::Pictures ? 2. : 1.);
    for (int i = 0; i < kSamples; ++i) drawn_.requests.push_back(draw_request());
    for (int i = 0; i < kDrafts; ++i) {
      draw_arrivals(drawn_.load * capacity(), budget);
      form_conversations();
    }
  }

  /// A request with a pause continues the conversation of its kind that became due last, or else
  /// begins one. The number of agents is limited, or in a rush each would have only one turn.
  void form_conversations() {
    constexpr std::ptrdiff_t kTurnsOfAgent = 10;
    const auto agents_max =
        2 + std::ranges::count_if(drawn_.requests, &Request::has_tools) / kTurnsOfAgent;
    std::map<std::pair<bool, int>, std::multimap<Instant, std::uint32_t>> due_by_kind;
    for (Request& request : drawn_.requests) {
      if (request.pause == Instant{0}) continue;
      auto& due = due_by_kind[{request.has_tools, request.model}];
      auto later = due.upper_bound(request.at);
      if (later == due.begin() && request.has_tools && std::ssize(due) >= agents_max) ++later;
      Instant begins = request.at;
      if (later != due.begin()) {
        const auto last = due.extract(std::prev(later));
        begins = std::max(begins, last.key());
        continue_conversation(drawn_.requests[last.mapped()], request);
      }
      if (!request.conversation) begin_conversation(request);
      if (rng_.chance(request.has_tools ? 2 : 25)) continue;  // it is the last turn
      const double takes = (request.prompt - drawn_.repeated(request)) / weakest_.reads +
                           request.output() * weakest_.step;
      due.emplace(begins + from_seconds(takes) + request.pause, request.id);
    }
  }

  /// Agents on slow machines have shorter instructions.
  void begin_conversation(Request& request) {
    request.conversation = request.id;
    if (!request.has_tools) return;
    const auto instructions = static_cast<std::uint32_t>(std::min(weakest_.reads * 15, 15'000.0));
    const std::uint32_t task = std::min(prompt_of(instructions / 4.0, 1.2), 2 * instructions);
    request.prompt = instructions + (drawn_.sharing == Sharing::FirstTurn ? 0 : task);
    if (drawn_.sharing != Sharing::Nothing) request.shared = instructions;
  }

  /// It does nothing if the context is full.
  void continue_conversation(Request& last, Request& request) {
    const std::uint32_t added = request.has_tools ? prompt_of(450, 1.4) : request.prompt;
    const std::uint32_t prompt = last.prompt + last.text + last.call + added;
    if (prompt > prompt_max()) return;
    last.next = request.id;
    request.previous = last.id;
    request.conversation = last.conversation;
    request.prompt = prompt;
    request.shared = last.shared;
    request.client = last.client;
  }

  /// A fleet that can do more than a seed may cost gets its load only for a rush.
  void draw_arrivals(double rate, double budget) {
    drawn_.requests.clear();
    const double lasts = drawn_.traffic == Traffic::Agents ? std::clamp(100 / rate, 150.0, 600.0)
                                                           : std::clamp(25 / rate, 150.0, 300.0);
    rate = std::max(rate, 6 / lasts);
    const double usual = std::min(rate, budget * 0.6 / lasts);
    const double rush_at = uniform(30, lasts - 110);
    const double rush_lasts = std::min(budget / rate, lasts);
    const std::uint64_t together = drawn_.traffic == Traffic::Batches ? one_of({1U, 4U, 10U}) : 1;
    add_arrivals({0, lasts}, usual, together);
    if (rate > usual) {
      add_arrivals({rush_at, std::min(rush_at + rush_lasts, lasts)}, rate - usual, together);
    }
    std::ranges::stable_sort(drawn_.requests, {}, &Request::at);
    for (std::uint32_t id = 0; Request & request : drawn_.requests) request.id = id++;
    drawn_.fault_at = from_seconds(kCalmSeconds + rush_at + uniform(0, std::min(rush_lasts, 20.0)));
    if (drawn_.engine != EngineKind::Blocking) return;
    for (std::uint64_t videos = rng_.between(1, 3); videos > 0; --videos) {
      add_picture(drawn_.requests[rng_.between(0, drawn_.requests.size() - 1)], 25);
    }
  }

  void add_arrivals(std::pair<double, double> span, double rate, std::uint64_t together) {
    double at = span.first;
    while (at < span.second) {
      for (std::uint64_t i = 0; i < together; ++i) {
        drawn_.requests.push_back(draw_request());
        drawn_.requests.back().at = from_seconds(kCalmSeconds + at + uniform(0, 0.05));
      }
      at += exponential() * static_cast<double>(together) / rate;
    }
  }

  /// Without a sign of progress, Fettle waits for only ten minutes, also for a request's queue.
  void add_long_prompt() {
    const double takes = uniform(200, drawn_.shows_progress() ? 600 : 400);
    drawn_.requests.push_back({.id = static_cast<std::uint32_t>(drawn_.requests.size()),
                               .at = drawn_.fault_at,
                               .stream = rng_.chance(70),
                               .prompt = static_cast<std::uint32_t>(takes * weakest_.reads),
                               .text = 50});
  }

  void add_neighbour() {
    leave_time_for_baseline();
    const double slowdown = spread(3, 10);
    drawn_.busy_first_node = {drawn_.fault_at, drawn_.fault_at + from_seconds(uniform(150, 300)),
                              slowdown};
  }

  void leave_time_for_baseline() { postpone(seconds(90)); }
  void postpone(Instant by) {
    for (Request& request : drawn_.requests) request.at += by;
    drawn_.fault_at += by;
  }

  void draw_host() {
    drawn_.host = static_cast<HostKind>(rng_.between(0, kHostNames.size() - 1));
    drawn_.spins_without_gpu = rng_.chance(20) && drawn_.spins && drawn_.has_gpu();
    if (drawn_.host != HostKind::BusyCpus) return;
    // Five times slower for no visible reason is a fault, and a long prompt must still end in time.
    const bool is_mild = !drawn_.sees_processes || drawn_.look_alike == LookAlike::LongPrompt;
    const Instant from = drawn_.fault_at + from_seconds(uniform(-10, 15));
    const Instant lasts = from_seconds(uniform(30, is_mild ? 90 : 240));
    drawn_.busy_host = {from, from + lasts, spread(2, is_mild ? 3 : 10)};
  }

  void draw_members() {
    const std::size_t count = drawn_.members = drawn_.parts ? 2 : rng_.between(2, 3);
    drawn_.entry = one_of({Entry::Fixed, Entry::Spread, Entry::Moves});
    drawn_.enters_at = rng_.between(drawn_.entry == Entry::Fixed ? kNodesHost + 1 : 0, count - 1);
    drawn_.moves_to = (drawn_.enters_at + rng_.between(1, count - 1)) % count;
    drawn_.moves_after = from_seconds(uniform(-20, 100));
  }

  void draw_parts(TwoParts& parts) {
    parts.worker_first = rng_.chance(50);
    parts.worker_is_ready = from_seconds(rng_.chance(80) ? uniform(0.2, 2.5) : uniform(4, 12));
    drawn_.compilation.health = Compilation::Health::Passes;  // it is the worker that compiles
    if (drawn_.fault != Fault::None) {
      draw_fault_of_part(parts);
    } else if (drawn_.look_alike == LookAlike::None && rng_.chance(30)) {
      parts.loss = TwoParts::Loss::Fettled;
      parts.lost_for = from_seconds(uniform(5, 18));
    }
    if (parts.loss == TwoParts::Loss::None) return;
    drawn_.entry = Entry::Fixed;
    drawn_.enters_at = kNodesHost;
  }

  /// It replaces the fault that was drawn for a whole node.
  void draw_fault_of_part(TwoParts& parts) {
    drawn_.fault = one_of({Fault::Kill, Fault::Kill, Fault::Kill, Fault::Kill, Fault::Hang,
                           Fault::Spin, Fault::Freeze, Fault::FailingStarts, Fault::SlowStart,
                           Fault::HungStart, Fault::Restart});
    parts.worker_fails = rng_.chance(65) && drawn_.fault != Fault::HungStart;
    drawn_.returns = one_of({Return::ByItself, Return::ByRestart});
    drawn_.returns_after = from_seconds(spread(0.1, 10));
    drawn_.trouble_lasts = from_seconds(uniform(100, 300));
    drawn_.spins = drawn_.fault == Fault::Spin || (drawn_.is_vllm() && rng_.chance(50));
    drawn_.spins_without_gpu = drawn_.spins_without_gpu && drawn_.spins;
    // It shows no loading, and after a head's second start that is a hang by the rules.
    if (drawn_.fault == Fault::SlowStart)
      parts.worker_is_ready = std::min<Instant>(parts.worker_is_ready, seconds(2));
    drawn_.faulty = {0};
    drawn_.lost_member = false;
    for (Request& request : drawn_.requests) request.fatal = false;
    if (drawn_.fault != Fault::Kill || !parts.worker_fails || !rng_.chance(35)) return;
    parts.loss = TwoParts::Loss::Power;
    parts.lost_for = from_seconds(spread(15, 600));
    parts.starts_at_boot = rng_.chance(70);
  }

  /// Many small kernels grow the memory steadily, and large ones in bursts, as measured at Numba
  /// and Mesa. A longer pause than these is a hang by the rules.
  void add_compilation() {
    using Health = Compilation::Health;
    drawn_.look_alike = LookAlike::Compilation;
    Compilation& plan = drawn_.compilation;
    plan.takes = from_seconds(uniform(45, 210));
    const bool is_steady = rng_.chance(50);
    plan.grows_every = from_seconds(is_steady ? 1 : uniform(10, drawn_.has_gpu() ? 100 : 30));
    plan.burst_mebibytes = is_steady ? spread(1, 5) : spread(20, 90);
    if (!is_steady && rng_.chance(50)) plan.peak_mebibytes = 350;
    if (drawn_.is_vllm())
      plan.health = one_of({Health::Passes, Health::Unavailable, Health::TimesOut});
  }

  /// It replaces the start after some of the crashes.
  void draw_start_trouble() {
    const Fault old = drawn_.fault;
    const bool fits = old == Fault::Kill || old == Fault::HungStart || old == Fault::SlowStart;
    if (!fits || !drawn_.sees_processes || drawn_.returns == Return::Never || !rng_.chance(35))
      return;
    drawn_.fault = one_of({Fault::SpinningStart, Fault::LongDownload});
    drawn_.trouble_lasts = kStartPeriod + from_seconds(uniform(30, 120));
    if (drawn_.fault == Fault::SpinningStart)
      postpone(kGoodStartAt + drawn_.start_takes + minutes(1));
  }

  /// The faults that test the repair of a node, and not only the rescue of its requests.
  void draw_repair_fault() {
    const Fault shared = drawn_.machines.size() > 1 ? Fault::SharedGpu : Fault::Restart;
    drawn_.fault = one_of({Fault::Spin, Fault::Spin, Fault::StaysSlow, Fault::FailingStarts,
                           Fault::HungStart, Fault::SlowStart, Fault::Restart, shared});
    const bool may_be_supervised = drawn_.crashes() && drawn_.fault != Fault::SharedGpu;
    drawn_.returns = may_be_supervised && rng_.chance(50) ? Return::ByItself : Return::ByRestart;
    drawn_.trouble_lasts = from_seconds(uniform(100, 300));
    drawn_.sees_processes = true;
    if (drawn_.fault != Fault::StaysSlow) return;
    drawn_.severity = spread(7, 20);
    leave_time_for_baseline();
  }

  void draw_fault() {
    const Fault own = drawn_.is_vllm()     ? Fault::DeadEngine
                      : drawn_.is_ollama() ? Fault::RunnerDeath
                                           : Fault::Kill;
    drawn_.fault = one_of({Fault::Kill, own, own, Fault::Hang, Fault::Hang, Fault::Freeze,
                           Fault::Slow, Fault::Errors, Fault::FatalCrash, Fault::FatalHang});
    drawn_.returns = one_of({Return::ByItself, Return::ByItself, Return::ByRestart, Return::Never});
    drawn_.severity = drawn_.fault == Fault::Slow ? spread(5, 30) : one_of({0.3, 1.0, 1.0});
    if (rng_.chance(40)) draw_repair_fault();
    drawn_.returns_after = from_seconds(drawn_.crashes() ? spread(0.1, 10) : spread(10, 120));
    drawn_.start_fails_after = from_seconds(spread(0.5, in_seconds(drawn_.start_takes) / 2));
    drawn_.spins = rng_.chance(50) || drawn_.fault == Fault::Spin;
    drawn_.ignores_stop = rng_.chance(30);
    if (drawn_.has_fatal_request()) {
      const auto next =
          std::ranges::lower_bound(drawn_.requests, drawn_.fault_at, {}, &Request::at);
      Request& fatal = next == drawn_.requests.end() ? drawn_.requests.back() : *next;
      fatal.fatal = true;
      drawn_.fault_at = fatal.at;
      return;
    }
    const bool all = rng_.chance(12) || drawn_.fault == Fault::SharedGpu;
    const std::size_t one = rng_.between(0, drawn_.machines.size() - 1);
    for (std::size_t i = 0; i < drawn_.machines.size(); ++i) {
      if (all || i == one) drawn_.faulty.push_back(i);
    }
    drawn_.lost_member = rng_.chance(30);
    const std::size_t count = drawn_.machines.size();
    // Beside a drained node, `max_isolated` holds a planned restart back.
    const bool is_planned = drawn_.fault == Fault::StaysSlow || drawn_.fault == Fault::Restart;
    if (!all && !is_planned && count > 2 && rng_.chance(50)) drawn_.drained = (one + 1) % count;
  }

  Scenario& drawn_;
  Rng rng_;
  Machine weakest_;
  std::uint64_t chat_percent_ = 0;  // beside the seed's own traffic
  std::uint64_t rare_percent_ = 0;  // that ask for a second model
  bool reasons_ = false;
  bool native_ = false;  // Ollama's own API
  bool server_tools_ = false;
  std::optional<Client> usual_client_;
  double patience_ = 0;
};

std::string in_words(const Compilation& plan) {
  constexpr std::array kHealth{"passes", "gives 503", "times out"};
  std::ostringstream out;
  out.precision(3);
  out << "a compilation of " << in_seconds(plan.takes) << " s (" << plan.burst_mebibytes
      << " MiB every " << in_seconds(plan.grows_every) << " s, health "
      << kHealth.at(static_cast<std::size_t>(plan.health)) << ")";
  return out.str();
}

std::string look_alike_in_words(const Scenario& scenario) {
  constexpr std::array kWords{"",
                              "a long prompt",
                              "a busy neighbour",
                              "",
                              "a slow disk",
                              "a silent tool call",
                              "a server's long tool",
                              "a long queue"};
  if (scenario.look_alike == LookAlike::Compilation) return in_words(scenario.compilation);
  return kWords.at(static_cast<std::size_t>(scenario.look_alike));
}

std::string members_in_words(const Scenario& scenario) {
  if (scenario.members == 1) return "";
  const std::string count = "; " + std::to_string(scenario.members) + " gateways, users ";
  if (scenario.entry == Entry::Spread) return count + "at all";
  std::string first = count + "at " + member_name(scenario.enters_at);
  if (scenario.entry == Entry::Fixed) return first;
  return first + ", from " + seconds_text(scenario.fault_at + scenario.moves_after) + " at " +
         member_name(scenario.moves_to);
}

std::string parts_in_words(const Scenario& scenario) {
  if (!scenario.parts) return "";
  constexpr std::array kLosses{"", ", its fettled is away for ", ", its host is off for "};
  const TwoParts& parts = *scenario.parts;
  return std::string(parts.worker_first ? "; worker first" : "; head first") +
         (parts.worker_fails ? ", the worker fails" : "") + ", it is ready in " +
         seconds_text(parts.worker_is_ready) + kLosses.at(static_cast<std::size_t>(parts.loss)) +
         (parts.loss == TwoParts::Loss::None ? "" : seconds_text(parts.lost_for));
}

}  // namespace

Scenario::Scenario(std::uint64_t drawn_from, bool in_parts) : seed(drawn_from) {
  if (in_parts) parts.emplace();
  Drawing(*this).draw();
  if (!in_parts) {
    draw_unseen_fault(*this);
    draw_long_wait(*this);
  }
  last_request_at = std::ranges::max(requests, {}, &Request::at).at;
}

std::size_t Scenario::entry_of(const Request& request, Instant now) const {
  if (entry == Entry::Spread) return Rng(Rng(seed).next() - request.origin()).next() % members;
  return entry == Entry::Moves && now >= fault_at + moves_after ? moves_to : enters_at;
}

std::string to_string(const Request& request) {
  constexpr std::array kApis{"chat", "ollama chat", "responses", "embeddings"};
  constexpr std::array kClients{"waits", "gives up", "is an SDK", "is an agent"};
  std::ostringstream out;
  out.precision(3);
  out << (request.fatal ? "FATAL " : "") << (request.is_dropped ? "DROPPED " : "")
      << (request.stream ? "streamed " : "unstreamed ")
      << kApis.at(static_cast<std::size_t>(request.api)) << ", prompt " << request.prompt;
  if (request.shared > 0) out << ", shared " << request.shared;
  if (request.previous) out << ", follows #" << *request.previous;
  if (request.reasoning > 0) out << ", reasoning " << request.reasoning;
  if (request.text > 0) out << ", text " << request.text;
  if (request.has_tools) out << ", tools, call " << request.call;
  if (request.server_tool > Instant{0})
    out << ", server's tool " << in_seconds(request.server_tool) << " s";
  if (request.picture_bytes > 0) out << ", picture " << in_seconds(request.preparation) << " s";
  if (request.model != 0) out << ", rare model";
  out << "; its client " << kClients.at(static_cast<std::size_t>(request.client));
  if (request.client != Client::Waits) out << " (" << in_seconds(request.patience) << " s)";
  return out.str();
}

std::string to_string(const Scenario& scenario) {
  constexpr std::array kReturns{"by itself", "by a restart", "never"};
  constexpr std::array kSlots{"", "; /slots between steps", "; /slots"};
  constexpr std::array kShared{"", ", same instructions", ", same first message",
                               ", same first turn"};
  std::ostringstream out;
  out.precision(3);
  out << kEngineNames.at(static_cast<std::size_t>(scenario.engine)) << " with "
      << scenario.machines.front().slots << " slots; tokens read/written a second:";
  for (const Machine& machine : scenario.machines) {
    out << " " << std::lround(machine.reads) << "/" << std::lround(1 / machine.step);
  }
  out << (scenario.proven ? "" : "; unproven")
      << kSlots.at(static_cast<std::size_t>(scenario.slots))
      << (scenario.sees_processes ? "; processes seen" : "") << "; " << scenario.requests.size()
      << " requests of " << kTrafficNames.at(static_cast<std::size_t>(scenario.traffic))
      << " at load " << scenario.load << kShared.at(static_cast<std::size_t>(scenario.sharing))
      << "; host: " << kHostNames.at(static_cast<std::size_t>(scenario.host))
      << members_in_words(scenario) << parts_in_words(scenario)
      << "; fault: " << kFaultNames.at(static_cast<std::size_t>(scenario.fault));
  if (scenario.look_alike != LookAlike::None) out << ", but " << look_alike_in_words(scenario);
  if (scenario.fault == Fault::None) return out.str();
  constexpr std::array kUnseen{"", " for rare users", " for one model", " by a playbook"};
  out << kUnseen.at(static_cast<std::size_t>(scenario.unseen));
  if (scenario.faulty.size() > 1) out << " of all";
  out << " at " << in_seconds(scenario.fault_at) << " s, back "
      << kReturns.at(static_cast<std::size_t>(scenario.returns));
  if (scenario.spins_without_gpu) out << "; a spin leaves the GPU idle";
  if (scenario.lost_member) out << "; a member is lost";
  if (scenario.drained) out << "; node " << *scenario.drained << " is drained";
  return out.str();
}

}  // namespace fettle::sim::fleets
