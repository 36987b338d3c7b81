// fettle-sim: whole clusters from seeds. Workers are processes, because a broken assertion ends
// one: the parent hears on a pipe which seed it was, counts it and starts another worker after it.
#include <poll.h>
#include <sys/wait.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <climits>
#include <cstdio>
#include <cstring>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/fleets/score.h"
#include "tests/sim/mutants/switches.h"
#include "tests/sim/noise/sweep.h"
#include "tests/sim/triggers.h"
#include "tests/sim/world.h"

namespace fettle::sim {
namespace {

struct Options {
  std::uint64_t seeds = 100;
  std::uint64_t first = 1;
  std::string members = "both";
  std::string profile = "default";
  std::string mutant;
  std::string output;
  std::uint64_t jobs = 2;
  bool trace = false;
  bool keep_going = false;
  std::uint32_t level = core::kEngineLevel;
  bool only_healthy = false;
  noise::Order noise;
  bool sweep = false;
  std::optional<double> degraded_max;  // verdicts for each node-day
};

constexpr const char* kNoise = "noise";        // its worlds are of another kind
constexpr const char* kTraffic = "traffic";    // those worlds, under the cases of LLM traffic
constexpr const char* kFleets = "fleets";      // drawn fleets behind one to three gateways
constexpr const char* kParts = "parts";        // such a fleet of one node in two parts
constexpr const char* kTriggers = "triggers";  // playbooks that stop nodes, with one member

bool is_fleet(const Options& order) { return order.profile == kNoise || order.profile == kTraffic; }

std::vector<std::size_t> sizes(const Options& order, std::uint64_t seed) {
  if (order.profile == kFleets || order.profile == kParts || order.profile == kTriggers) return {1};
  if (is_fleet(order)) return {3};
  if (order.members == "3") return {3};
  if (order.members == "5") return {5};
  return {seed % 2 == 0 ? std::size_t{5} : std::size_t{3}};
}

/// `all`: each seed hunts for something else, in turn.
std::string profile_of(const Options& order, std::uint64_t seed) {
  const auto& names = profile_names();
  return order.profile == "all" ? names[seed % names.size()] : order.profile;
}

Outcome run_seed(const Options& order, std::uint64_t seed, std::size_t members,
                 fleets::Score& score) {
  if (order.profile == kFleets || order.profile == kParts)
    return fleets::run_seed(seed, order.profile == kParts, order.trace, score);
  if (order.profile == kTriggers) return triggers::run_seed(seed, order.level, order.trace);
  if (is_fleet(order)) return noise::Fleet(seed, order.noise).run();
  return World(seed, members, profile_of(order, seed), order.trace).run();
}

std::string fault_option(const noise::Order& order) {
  if (order.fault == noise::Fault::None) return " --minutes " + std::to_string(order.minutes);
  return std::string(" --fault ") + noise::kFaultNames.at(std::size_t(order.fault));
}

/// What a worker says on its pipe: one before a seed, one after it.
struct Word {
  std::uint64_t seed = 0;
  bool done = false;
  bool failed = false;
  std::uint64_t hash = 0;
  Counts counts;
  fleets::Score score;
  char what[800] = {};
};
static_assert(sizeof(Word) <= PIPE_BUF, "a word arrives whole");

void say(int pipe, const Word& word) {
  if (write(pipe, &word, sizeof word) != static_cast<ssize_t>(sizeof word)) _exit(3);
}

[[noreturn]] void work(const Options& order, std::uint64_t from, int pipe) {
  for (std::uint64_t seed = from; seed < order.first + order.seeds; seed += order.jobs) {
    if (order.only_healthy && !fleets::is_healthy(seed)) continue;
    Word word{.seed = seed};
    say(pipe, word);
    for (const std::size_t members : sizes(order, seed)) {
      const Outcome outcome = run_seed(order, seed, members, word.score);
      word.counts += outcome.counts;
      word.hash ^= outcome.trace_hash;
      if (outcome.violation.empty()) continue;
      word.failed = true;
      const std::string size = members > 1 ? std::to_string(members) + " members: " : "";
      std::snprintf(word.what, sizeof word.what, "%s%s", size.c_str(), outcome.violation.c_str());
    }
    word.done = true;
    say(pipe, word);
  }
  _exit(0);
}

struct Worker {
  pid_t pid = 0;
  int pipe = -1;
  std::uint64_t seed = 0;  // under way
  bool busy = false;
};

struct Total {
  std::uint64_t done = 0, failed = 0, hash = 0;
  Counts counts;
  std::map<std::uint64_t, std::string> failures;
  std::vector<fleets::Score> scores;
};

class Run {
 public:
  explicit Run(Options order) : order_(std::move(order)) {}

  Total all() {
    for (std::uint64_t i = 0; i < order_.jobs; ++i) start(order_.first + i);
    while (!workers_.empty() && !enough()) listen();
    for (const Worker& worker : workers_) {
      kill(worker.pid, SIGKILL);
      waitpid(worker.pid, nullptr, 0);
      close(worker.pipe);
    }
    return total_;
  }

 private:
  bool enough() const { return !order_.keep_going && !order_.mutant.empty() && total_.failed > 0; }

  void start(std::uint64_t from) {
    if (from >= order_.first + order_.seeds) return;
    int ends[2] = {-1, -1};
    if (pipe(ends) != 0) std::exit(3);
    const pid_t pid = fork();
    if (pid < 0) std::exit(3);
    if (pid == 0) {
      close(ends[0]);
      work(order_, from, ends[1]);
    }
    close(ends[1]);
    workers_.push_back({pid, ends[0], from, false});
  }

  void listen() {
    std::vector<pollfd> polled;
    for (const Worker& worker : workers_) polled.push_back({worker.pipe, POLLIN, 0});
    poll(polled.data(), polled.size(), -1);
    for (std::size_t i = polled.size(); i-- > 0;) {
      if (polled[i].revents != 0) hear(i);
    }
  }

  void hear(std::size_t at) {
    Worker& worker = workers_[at];
    Word word;
    if (read(worker.pipe, &word, sizeof word) == static_cast<ssize_t>(sizeof word)) {
      worker.seed = word.seed;
      worker.busy = !word.done;
      if (word.done) count(word);
      return;
    }
    const Worker gone = worker;
    workers_.erase(workers_.begin() + static_cast<std::ptrdiff_t>(at));
    close(gone.pipe);
    waitpid(gone.pid, nullptr, 0);
    if (!gone.busy) return;
    Word ended{.seed = gone.seed, .done = true, .failed = true};
    std::snprintf(ended.what, sizeof ended.what, "the process ended: a broken assertion");
    count(ended);
    start(gone.seed + order_.jobs);
  }

  void count(const Word& word) {
    ++total_.done;
    total_.counts += word.counts;
    total_.hash ^= word.hash;
    if (order_.profile == kFleets) total_.scores.push_back(word.score);
    if (word.failed) {
      ++total_.failed;
      total_.failures[word.seed] = word.what;
      const std::string members = order_.members == "both" ? "" : " --members " + order_.members;
      const std::string hunted = profile_of(order_, word.seed);
      std::string profile = hunted == "default" ? "" : " --profile " + hunted;
      if (hunted == kTraffic)
        profile += " --case " + order_.noise.llm_case + fault_option(order_.noise);
      const std::string mutant = order_.mutant.empty() ? "" : " --mutant " + order_.mutant;
      std::fprintf(stderr,
                   "seed %llu: %s\n  repeat: ./dev sim --first-seed %llu --seeds 1%s%s%s --trace\n",
                   static_cast<unsigned long long>(word.seed), word.what,
                   static_cast<unsigned long long>(word.seed), members.c_str(), profile.c_str(),
                   mutant.c_str());
    }
    if (total_.done % (is_fleet(order_) ? 50 : 500) == 0) {
      std::fprintf(stderr, "%llu of %llu seeds, %llu failed\n",
                   static_cast<unsigned long long>(total_.done),
                   static_cast<unsigned long long>(order_.seeds),
                   static_cast<unsigned long long>(total_.failed));
    }
  }

  Options order_;
  Total total_;
  std::vector<Worker> workers_;
};

void print(const Options& order, const Total& total) {
  const bool any = !total.failures.empty();
  if (order.output != "json") {
    std::printf("%llu seeds, %llu failed", static_cast<unsigned long long>(total.done),
                static_cast<unsigned long long>(total.failed));
    for (std::size_t i = 0; i < kCountNames.size(); ++i) {
      if (total.counts.at(i) == 0) continue;
      std::printf(", %llu %s", static_cast<unsigned long long>(total.counts.at(i)),
                  std::string(kCountNames[i]).c_str());
    }
    std::printf("\n");
    return;
  }
  nlohmann::json out{{"seeds", total.done},
                     {"failed", total.failed},
                     {"trace_hash", std::to_string(total.hash)},
                     {"first_failure", nullptr}};
  for (std::size_t i = 0; i < kCountNames.size(); ++i) {
    out[std::string(kCountNames[i])] = total.counts.at(i);
  }
  if (order.profile == kTraffic) out["case"] = order.noise.llm_case;
  if (any) {
    out["first_failure"] = {{"seed", total.failures.begin()->first},
                            {"what", total.failures.begin()->second}};
  }
  std::printf("%s\n", out.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace).c_str());
}

/// Reports it if the nodes of all seeds together were `degraded` more often than allowed.
bool is_steady(const Options& order, const Total& total) {
  const double rate = noise::per_node_day(total.counts, Count::Degraded);
  if (!order.degraded_max || rate <= *order.degraded_max) return true;
  std::fprintf(stderr, "a healthy node was degraded %.1f times a day; --degraded-max is %g\n", rate,
               *order.degraded_max);
  return false;
}

double per_node_ms(const Total& total, Count milliseconds) {
  constexpr double kMsPerDay = 86'400'000;
  return noise::per_node_day(total.counts, milliseconds) / kMsPerDay;
}

/// Reports it if healthy nodes were diverted for 0.2% of their time.
bool is_seldom_diverted(const Options& order, const Total& total) {
  constexpr double kShareMax = 0.002;
  const double share = per_node_ms(total, Count::DivertedMs);
  if (share < kShareMax || order.noise.slower != 1 || order.noise.errors != 0) return true;
  std::fprintf(stderr, "healthy nodes were diverted for %.2f %% of the time\n", share * 100);
  return false;
}

/// Reports it if a fleet without a faulty node raised an alert.
bool is_quiet(const Options& order, const Total& total) {
  const auto alerts = static_cast<unsigned long long>(total.counts[Count::Alerts]);
  if (alerts == 0 || order.noise.fault != noise::Fault::None || order.noise.slower != 1 ||
      order.noise.errors != 0)
    return true;
  std::fprintf(stderr, "healthy fleets raised %llu alerts\n", alerts);
  return false;
}

bool holds(const Options& order, const Total& total) {
  const bool steady = is_steady(order, total);
  const bool seldom = is_seldom_diverted(order, total);
  return is_quiet(order, total) && steady && seldom && total.failed == 0;
}

std::string traffic_row(const std::string& name, const Total& total, bool held) {
  const auto daily = [&](Count count) { return noise::per_node_day(total.counts, count); };
  const auto requests = double(std::max<std::uint64_t>(total.counts[Count::Requests], 1));
  std::array<char, 200> row{};
  std::snprintf(
      row.data(), row.size(),
      "| %s | %.1f | %.0f | %.1f%% | %.2f%% | %.0f | %.0f | %.0f | %llu of %llu | %s |\n",
      name.c_str(), double(total.counts[Count::NodeMinutes]) / 60,
      per_node_ms(total, Count::RequestMs), 100 * double(total.counts[Count::GivenUp]) / requests,
      100 * per_node_ms(total, Count::DivertedMs), daily(Count::Diversions), daily(Count::Degraded),
      daily(Count::Alerts), static_cast<unsigned long long>(total.failed),
      static_cast<unsigned long long>(total.done), held ? "yes" : "no");
  return row.data();
}

/// Runs all seeds for each case, and judges each by itself, so that a quiet one hides no other.
bool run_traffic(Options order) {
  constexpr double kDegradedMax = 2;  // as the tests sim_noise_steady_* have it
  if (!order.degraded_max) order.degraded_max = kDegradedMax;
  const std::string only = order.noise.llm_case;
  std::string table =
      "| case | node-hours | requests at a node | given up | diverted | diversions a day | "
      "degraded a day | alerts a day | seeds failed | holds |\n"
      "|---|---|---|---|---|---|---|---|---|---|\n";
  bool all_hold = true;
  for (const noise::LlmCase& one : noise::llm_cases()) {
    if (!only.empty() && one.name != only) continue;
    std::fprintf(stderr, "%s\n", one.name.c_str());
    order.noise.llm_case = one.name;
    const Total total = Run(order).all();
    const bool held = holds(order, total);
    all_hold = all_hold && held;
    table += traffic_row(one.name, total, held);
    if (order.output == "json") print(order, total);
  }
  if (order.output != "json") std::fputs(table.c_str(), stdout);
  return all_hold;
}

/// The tables go to stderr with `--output json`.
bool run_fleets(const Options& order) {
  const Total total = Run(order).all();
  const fleets::Pooled pooled = fleets::pool(total.scores);
  std::fputs(pooled.tables.c_str(), order.output == "json" ? stderr : stdout);
  for (const std::string& failure : pooled.failures) {
    std::fprintf(stderr, "pooled: %s\n", failure.c_str());
  }
  print(order, total);
  return total.failed == 0 && pooled.failures.empty();
}

}  // namespace

int run(int argc, char** argv) {
  Options order;
  CLI::App app{"Whole Fettle clusters under virtual time, from seeds", "fettle-sim"};
  app.add_option("--seeds", order.seeds, "how many");
  app.add_option("--first-seed", order.first, "the first of them");
  app.add_option("--members", order.members, "3, 5 or both")
      ->check(CLI::IsMember({"3", "5", "both"}));
  std::vector<std::string> profiles = profile_names();
  profiles.insert(profiles.end(), {"all", kNoise, kTraffic, kFleets, kParts, kTriggers});
  app.add_option(
         "--profile", order.profile,
         "what to hunt for; all: each in turn, but for noise, traffic, fleets, parts and triggers")
      ->check(CLI::IsMember(profiles));
  app.add_option("--mutant", order.mutant, "switch on a planted defect; ends when it is found");
  app.add_option("--jobs", order.jobs, "worker processes")->check(CLI::Range(1, 256));
  app.add_flag("--trace", order.trace, "show what happens, on stderr");
  app.add_flag("--keep-going", order.keep_going, "with --mutant: run every seed");
  app.add_option("--output", order.output, "json")->check(CLI::IsMember({"json"}));
  app.add_option("--level", order.level, "triggers: the engine level")
      ->check(CLI::Range(core::kGateTriggers, core::kEngineLevel));
  app.add_flag("--healthy", order.only_healthy, "fleets: skip the seeds with a fault");
  std::vector<std::string> cases;
  for (const noise::LlmCase& one : noise::llm_cases()) cases.push_back(one.name);
  app.add_option("--case", order.noise.llm_case, "traffic: only this one")
      ->check(CLI::IsMember(cases));
  std::map<std::string, noise::Fault> faults;
  for (std::size_t i = 1; i < noise::kFaultNames.size(); ++i)
    faults[noise::kFaultNames.at(i)] = noise::Fault(i);
  app.add_option("--fault", order.noise.fault, "traffic: one node gets this fault")
      ->transform(CLI::CheckedTransformer(faults));
  app.add_option("--minutes", order.noise.minutes, "traffic: of each seed, without a fault")
      ->check(CLI::Range(1, 1440));
  app.add_option("--load", order.noise.load,
                 "noise: times what the fleet can do; traffic: times the case's rate")
      ->check(CLI::Range(0.01, 100.0));
  app.add_option("--slower", order.noise.slower, "noise: the first node is so many times slower")
      ->check(CLI::PositiveNumber);
  app.add_option("--errors", order.noise.errors,
                 "noise: share of the first node's responses that fail")
      ->check(CLI::Range(0.0, 1.0));
  app.add_option("--degraded-max", order.degraded_max,
                 "noise: fail if a node is degraded more often a day, on average")
      ->check(CLI::NonNegativeNumber);
  app.add_flag("--every-look", order.noise.every_look, "noise: also looks that change nothing");
  app.add_option("--divert", order.noise.divert, "noise: false turns diversions off");
  app.add_flag("--sweep", order.sweep, "noise: from what load, slowness and errors on is it seen?");
  CLI11_PARSE(app, argc, argv);
  if (!order.noise.llm_case.empty() && (order.profile != kTraffic || order.sweep)) {
    return app.exit(CLI::ValidationError("--case", "needs --profile traffic, without --sweep"));
  }
  if (order.only_healthy && order.profile != kFleets) {
    return app.exit(CLI::ValidationError("--healthy", "needs --profile fleets"));
  }
  if (order.trace) order.jobs = 1;
  if (order.only_healthy) order.jobs *= 2;  // every second worker gets no healthy seed
  order.noise.tracing = order.trace;
  enable_mutant(order.mutant.c_str());
  if (order.sweep) {
    order.profile = kNoise;
    noise::sweep([&order](const noise::Order& one) {
      order.noise = one;
      return Run(order).all().counts;
    });
    return 0;
  }
  if (order.profile == kTraffic) return run_traffic(order) ? 0 : 1;
  if (order.profile == kFleets) return run_fleets(order) ? 0 : 1;
  const Total total = Run(order).all();
  const bool held = order.profile == kParts ? total.failed == 0 : holds(order, total);
  print(order, total);
  return held ? 0 : 1;
}

}  // namespace fettle::sim

int main(int argc, char** argv) { return fettle::sim::run(argc, argv); }
