#include "core/detect/gpu_judge.h"

#include <algorithm>
#include <tuple>

#include "base/text.h"
#include "core/detect/gpu_load.h"

namespace fettle::core {
namespace {

using GpuList = std::vector<const KnownGpu*>;

struct GpuProblem {
  Outcome outcome = Outcome::Warned;
  Remedy remedy = Remedy::None;
  std::string text;
  const KnownGpu* gpu = nullptr;  // null: an NVSwitch, or no certain GPU
};

bool takes_down(const GpuProblem& problem) { return problem.outcome != Outcome::Warned; }

bool asks_for_reboot(const KnownGpu& gpu) {
  return gpu.recovery == GpuReading::kReboot || gpu.recovery == GpuReading::kSystemReboot;
}

/// By index, or by UUID or its beginning, as CUDA_VISIBLE_DEVICES does. `0:1` is a MIG instance.
bool declares_gpu(const std::string& word, const KnownGpu& gpu) {
  if (const std::size_t comma = word.find(','); comma != std::string::npos) {
    const std::size_t next = word.find_first_not_of(", ", comma);
    return declares_gpu(word.substr(0, comma), gpu) ||
           (next != std::string::npos && declares_gpu(word.substr(next), gpu));
  }
  if (lower_case(word) == "all") return true;
  if (word.starts_with("GPU-")) return lower_case(gpu.uuid).starts_with(lower_case(word));
  return gpu.index && word.substr(0, word.find(':')) == std::to_string(*gpu.index);
}

Values readings_of_gpu(const KnownGpu& gpu, const GpuNode& node) {
  const GpuReading& reading = gpu.last;
  Values values;
  const auto add = [&](const char* name, const auto& value, double unit) {
    if (value) values[name] = static_cast<double>(*value) / unit;
  };
  add("utilization", reading.utilization, 100);
  add("memory_used", reading.memory_used, 1);
  add("memory_total", reading.memory_total, 1);
  add("others_memory", gpu_memory_of_others(gpu, node.pids), 1);
  add("temperature", reading.celsius, 1);
  add("power", reading.milliwatts, 1000);
  return values;
}

/// One evaluation of one node.
class GpuEvaluation {
 public:
  GpuEvaluation(const GpuInventory& inventory, const GpuNode& node, GpuJudge::Node& memory,
                Duration now)
      : inventory_(inventory), node_(node), memory_(memory), now_(now) {}

  GpuFinding run(const GpuSources& sources) {
    note_start();
    const bool was_unlisted = memory_.used.erase(GpuJudge::Node::kAnyGpu) > 0;
    note_use();
    note_unlisted(was_unlisted);
    GpuList own = own_gpus();
    if (!memory_.start) note_good_arrival(own.empty() ? all_gpus() : own);
    std::vector<GpuProblem> problems;
    if (own.empty()) {
      problems = problems_of_unknown_use(own);
    } else {
      for (const KnownGpu* gpu : own) add_problems_of(*gpu, problems);
      add_switch_problems(own.size(), problems);
    }
    GpuFinding finding = described(own, problems);
    if (problems.empty()) conclude_without_problem(own, sources, finding);
    return finding;
  }

 private:
  void note_start() {
    // The same start may be computed a little differently after a restart of the daemon.
    constexpr Duration kSameStart = std::chrono::milliseconds(20);
    if (!node_.start || (memory_.start && *node_.start <= *memory_.start + kSameStart)) return;
    if (!memory_.start) memory_.good_start = *node_.start;  // nothing is known against the first
    memory_.start = node_.start;
    memory_.used_since_start.clear();
    memory_.on_gpus_since.reset();
  }

  void note_use() {
    if (!memory_.start) return;
    std::size_t present = 0;
    for (const KnownGpu& gpu : inventory_.gpus()) {
      if (!is_fresh(gpu, now_) || !has_any_of(gpu, node_.pids)) continue;
      ++present;
      memory_.used_since_start.insert(gpu.key);
    }
    for (const XidEvent& event : inventory_.events()) {
      if (names_node(event)) memory_.used_since_start.insert(event.xid.pci);
    }
    const bool serves = present > 0 && !node_.starting;
    if (!serves) memory_.on_gpus_since.reset();
    if (serves && !memory_.on_gpus_since) memory_.on_gpus_since = now_;
    if (memory_.good_start < *memory_.start && has_started_well(present)) {
      memory_.good_start = *memory_.start;
      memory_.used.clear();
    }
    if (memory_.good_start >= *memory_.start) {
      memory_.used.insert(memory_.used_since_start.begin(), memory_.used_since_start.end());
    }
  }

  /// Each engine holds the device for a moment of its start before it is listed. The note outlasts
  /// the process, since the next one may fall back to the CPU.
  void note_unlisted(bool was_unlisted) {
    const bool holds = was_unlisted || (node_.holds_device && !node_.starting);
    if (holds && memory_.used.empty() && memory_.used_since_start.empty()) {
      memory_.used.insert(GpuJudge::Node::kAnyGpu);
    }
  }

  /// Whether NVML would have shown the node's processes on this GPU.
  [[nodiscard]] bool would_be_listed(const KnownGpu& gpu) const {
    return memory_.start && gpu.ever_listed_processes &&
           !memory_.used.contains(GpuJudge::Node::kAnyGpu);
  }

  [[nodiscard]] bool has_started_well(std::size_t gpus_present) const {
    if (memory_.on_gpus_since) {
      const bool whole = gpus_present >= memory_.used.size();
      const Duration needed = whole ? GpuJudge::kGoodAfter : GpuJudge::kGoodAnywayAfter;
      return now_ - *memory_.on_gpus_since >= needed;
    }
    // NVML has never listed this node's processes, so only their age can tell.
    return memory_.used.empty() && !node_.pids.empty() &&
           now_ - *memory_.start >= GpuJudge::kGoodAnywayAfter;
  }

  /// For a node whose processes are unknown, new processes that stay on its GPUs are its start.
  void note_good_arrival(const GpuList& gpus) {
    std::optional<Duration> on_all;
    for (const KnownGpu* gpu : gpus) {
      Duration newest{0};
      for (const auto& [pid, since] : gpu->arrivals) {
        const bool stayed = gpu->read_at && *gpu->read_at - since >= GpuJudge::kGoodAfter;
        if (stayed) newest = std::max(newest, since);
      }
      on_all = std::min(on_all.value_or(newest), newest);
    }
    memory_.good_start = std::max(memory_.good_start, on_all.value_or(Duration{0}));
  }

  [[nodiscard]] bool names_node(const XidEvent& event) const {
    return event.xid.pid != 0 && memory_.start && event.at >= *memory_.start && node_.had &&
           node_.had(event.xid.pid);
  }

  template <typename Wanted>
  [[nodiscard]] GpuList gpus_that(Wanted wanted) const {
    GpuList found;
    for (const KnownGpu& gpu : inventory_.gpus()) {
      if (wanted(gpu)) found.push_back(&gpu);
    }
    std::ranges::sort(found, {},
                      [](const KnownGpu* gpu) { return std::tie(gpu->index, gpu->key); });
    return found;
  }

  [[nodiscard]] GpuList all_gpus() const {
    return gpus_that([](const KnownGpu& /*any*/) { return true; });
  }

  [[nodiscard]] GpuList own_gpus() const {
    GpuList used = gpus_that([&](const KnownGpu& gpu) {
      return memory_.used.contains(gpu.key) || memory_.used_since_start.contains(gpu.key);
    });
    if (!used.empty()) return used;
    return gpus_that([&](const KnownGpu& gpu) {
      return std::ranges::any_of(node_.declared,
                                 [&](const std::string& word) { return declares_gpu(word, gpu); });
    });
  }

  [[nodiscard]] std::string title_of(const KnownGpu& gpu) const {
    const std::string which = gpu.index ? std::to_string(*gpu.index) : "at " + gpu.key;
    return "GPU " + which + " of " + node_.host;
  }

  /// Nothing if the event is no longer news for this node.
  [[nodiscard]] std::optional<GpuProblem> problem_of(const XidEvent& event,
                                                     const std::string& title) const {
    const XidRule rule = rule_for(event.xid, node_.overrides);
    if (rule.action == XidAction::Ignore || event.at < memory_.good_start) return std::nullopt;
    const bool restarted = memory_.start && event.at < *memory_.start;
    if (rule.action <= XidAction::Restart && restarted) return std::nullopt;
    // One that needs a restart but names no process may be this node's, and is a warning below.
    const bool anonymous = event.xid.pid == 0 && rule.action == XidAction::Restart;
    if (rule.of_process && !anonymous && !names_node(event)) return std::nullopt;
    GpuProblem problem;
    problem.text = title + " " + std::string(rule.what) +
                   (event.xid.of_switch ? " (SXid " : " (Xid ") + std::to_string(event.xid.code) +
                   ")";
    // An engine that has replaced the process goes on serving.
    const bool gone = rule.of_process && std::ranges::count(node_.pids, event.xid.pid) == 0;
    // So may one that has run ever since an old line. NVML shows what still stands.
    const bool lost = !event.xid.of_switch && event.xid.code == Xid::kOffTheBus;
    const bool old = event.at < memory_.first_probed && !lost;
    if (rule.action == XidAction::Warn || gone || old) {
      return now_ - event.at <= GpuJudge::kWarnsFor ? std::optional(problem) : std::nullopt;
    }
    problem.remedy = rule.action == XidAction::Restart  ? Remedy::Restart
                     : rule.action == XidAction::Reset  ? Remedy::Reset
                     : rule.action == XidAction::Reboot ? Remedy::Reboot
                                                        : Remedy::Replace;
    problem.outcome =
        lost && problem.remedy != Remedy::Restart ? Outcome::GpuLost : Outcome::GpuFault;
    return problem;
  }

  /// The driver has confined the error to one process, and says so by an Xid of its own.
  [[nodiscard]] bool is_contained(const KnownGpu& gpu, Duration rose_at) const {
    return std::ranges::any_of(inventory_.events(), [&](const XidEvent& event) {
      return event.xid.pci == gpu.key && event.xid.code == Xid::kContainedError &&
             std::chrono::abs(event.at - rose_at) <= GpuInventory::kStaleAfter;
    });
  }

  /// After some faults of one GPU the driver marks all of them. They are read one by one, so only a
  /// later reading of another GPU shows that the mark is this one's alone.
  [[nodiscard]] bool may_be_marked_for_another(const KnownGpu& gpu) const {
    constexpr Duration kReadEvery = std::chrono::seconds(1);
    const GpuList others =
        gpus_that([&](const KnownGpu& one) { return &one != &gpu && one.index; });
    return !others.empty() && std::ranges::none_of(others, [&](const KnownGpu* other) {
      return !asks_for_reboot(*other) && !is_lost(*other) && other->read_at &&
             *other->read_at >= gpu.recovery_since + kReadEvery;
    });
  }

  [[nodiscard]] bool seems_to_serve() const {
    return !node_.canary_failed && !node_.starting && (!memory_.start || !node_.pids.empty());
  }

  /// The Xids come first: among equal problems the first is reported, and a code says most.
  void add_problems_of(const KnownGpu& gpu, std::vector<GpuProblem>& problems) const {
    const std::string title = title_of(gpu);
    for (const XidEvent& event : inventory_.events()) {
      if (event.xid.of_switch || event.xid.pci != gpu.key) continue;
      if (auto problem = problem_of(event, title)) {
        problem->gpu = &gpu;
        problems.push_back(*std::move(problem));
      }
    }
    const auto add_if = [&](bool holds, Outcome outcome, Remedy remedy, const char* what) {
      if (holds) problems.push_back({outcome, remedy, title + " " + what, &gpu});
    };
    using enum Outcome;
    const bool new_errors = gpu.ecc_rose_at && *gpu.ecc_rose_at >= memory_.good_start &&
                            !is_contained(gpu, *gpu.ecc_rose_at);
    const bool to_reset = gpu.recovery == GpuReading::kReset ||
                          gpu.recovery == GpuReading::kDrainPeers ||
                          gpu.recovery == GpuReading::kDrainAndReset;
    add_if(gpu.missing, GpuLost, Remedy::Reboot, "is missing");
    add_if(gpu.access == GpuAccess::Lost, GpuLost, Remedy::Reboot, "is lost to the driver");
    add_if(gpu.remap_failed, GpuFault, Remedy::Replace, "failed to remap a memory row");
    add_if(new_errors, GpuFault, Remedy::Reset, "had an uncorrectable memory error");
    const bool only_marked = asks_for_reboot(gpu) && gpu.access == GpuAccess::Ok &&
                             std::ranges::count(problems, &gpu, &GpuProblem::gpu) == 0 &&
                             seems_to_serve() && may_be_marked_for_another(gpu);
    add_if(only_marked, Warned, Remedy::None,
           "is marked for a reboot by the driver, but shows no fault of its own");
    add_if(asks_for_reboot(gpu) && !only_marked, GpuFault, Remedy::Reboot,
           "is marked for a reboot by the driver");
    add_if(gpu.recovery == GpuReading::kBusReset, GpuFault, Remedy::Reboot,
           "is marked for a reset of its bus by the driver");
    add_if(to_reset || gpu.access == GpuAccess::NeedsReset, GpuFault, Remedy::Reset,
           "is marked for a reset by the driver");
    const bool known = to_reset || asks_for_reboot(gpu) || gpu.recovery == GpuReading::kBusReset;
    add_if(gpu.recovery != 0 && !known, Warned, Remedy::None,
           "is marked for a recovery action by the driver (see `nvidia-smi -q`)");
    add_if(gpu.remap_pending, Warned, Remedy::Reset, "will remap a memory row at its next reset");
    add_if(gpu.hot_since && gpu.hot_at - *gpu.hot_since >= GpuInventory::kHotFor, Warned,
           Remedy::None, "is throttled by its temperature");
  }

  /// A node on one GPU sends nothing through a switch.
  void add_switch_problems(std::size_t own_count, std::vector<GpuProblem>& problems) const {
    for (const XidEvent& event : inventory_.events()) {
      if (!event.xid.of_switch) continue;
      const auto problem = problem_of(event, "an NVSwitch of " + node_.host);
      if (problem && own_count > 1) {
        problems.push_back(*problem);
      } else if (problem && takes_down(*problem)) {
        problems.push_back({.text = problem->text});
      }
    }
  }

  /// Neither its processes nor the spec name a GPU. Sets `own` if it cannot have a good one.
  /// Known processes are only warned: an engine that computes on the CPU may hold the device too.
  std::vector<GpuProblem> problems_of_unknown_use(GpuList& own) const {
    const GpuList possible = gpus_that([&](const KnownGpu& gpu) { return !would_be_listed(gpu); });
    std::vector<GpuProblem> problems;
    for (const KnownGpu* gpu : possible) add_problems_of(*gpu, problems);
    const auto is_faulty = [&](const KnownGpu* gpu) {
      return std::ranges::any_of(
          problems, [&](const GpuProblem& one) { return one.gpu == gpu && takes_down(one); });
    };
    const bool counted =
        std::ranges::any_of(possible, [](auto* gpu) { return gpu->index.has_value(); });
    const bool no_choice = possible.size() == 1 || std::ranges::all_of(possible, is_faulty);
    if (!memory_.start && counted && no_choice) {
      own = possible;
      return problems;
    }
    if (!memory_.start) add_switch_problems(1, problems);
    std::ranges::stable_partition(problems, takes_down);
    for (GpuProblem& problem : problems) {
      problem = {.text = problem.text + ", and the node may use it: set its `gpus`"};
    }
    const auto is_plain = [](const std::string& word) { return !word.starts_with("MIG-"); };
    const auto absent = std::ranges::find_if(node_.declared, is_plain);
    if (absent != node_.declared.end() && inventory_.is_complete()) {
      problems.push_back({.text = node_.host + " has no GPU " + *absent + ", which `gpus` names"});
    }
    return problems;
  }

  [[nodiscard]] GpuFinding described(const GpuList& own,
                                     const std::vector<GpuProblem>& problems) const {
    GpuFinding finding;
    for (const KnownGpu* gpu : own) {
      if (!gpu->index) continue;
      const bool faulty = std::ranges::any_of(problems, [&](const GpuProblem& problem) {
        return problem.gpu == gpu && problem.remedy != Remedy::None;
      });
      finding.report.gpus.push_back({*gpu->index, gpu->uuid, gpu->name, faulty});
      Values values = is_fresh(*gpu, now_) ? readings_of_gpu(*gpu, node_) : Values{};
      if (!values.empty()) finding.readings[std::to_string(*gpu->index)] = std::move(values);
    }
    if (problems.empty()) return finding;
    const auto worst = std::ranges::max_element(problems, {}, [](const GpuProblem& problem) {
      return std::tuple(takes_down(problem), problem.remedy, problem.outcome == Outcome::GpuLost);
    });
    const bool lost = std::ranges::count(problems, Outcome::GpuLost, &GpuProblem::outcome) > 0;
    finding.outcome = lost ? Outcome::GpuLost : worst->outcome;
    finding.detail = finding.report.text = worst->text;
    finding.report.remedy = worst->remedy;
    return finding;
  }

  /// Why these GPUs cannot be probed, or nothing.
  [[nodiscard]] std::string trouble_with(const GpuList& gpus, const GpuSources& sources) const {
    if (sources.patient) return "";
    if (!sources.nvml_trouble.empty()) return sources.nvml_trouble;
    for (const KnownGpu* gpu : gpus) {
      if (!gpu->index || gpu->missing || is_fresh(*gpu, now_)) continue;
      if (!sources.nvml_absent.empty()) return sources.nvml_absent;
      if (gpu->last.error.empty()) return "NVML does not respond for " + title_of(*gpu);
      return "NVML cannot read " + title_of(*gpu) + ": " + gpu->last.error;
    }
    return "";
  }

  void conclude_without_problem(const GpuList& own, const GpuSources& sources,
                                GpuFinding& finding) const {
    const GpuList all = all_gpus();
    const bool uses_none =
        own.empty() && !all.empty() &&
        std::ranges::all_of(all, [this](const KnownGpu* gpu) { return would_be_listed(*gpu); });
    if (uses_none) {
      finding.detail = "its processes use no GPU";
    } else if (auto trouble = trouble_with(own.empty() ? all : own, sources); !trouble.empty()) {
      finding.outcome = Outcome::CannotProbe;
      finding.detail = std::move(trouble);
    } else if (std::ranges::any_of(all,
                                   [](const KnownGpu* gpu) { return gpu->index.has_value(); })) {
      // NVML alone is enough to end a fault, which would otherwise stand for good.
      finding.outcome = Outcome::Pass;
      finding.detail = sources.log_trouble;
    } else {
      finding.detail = sources.nvml_absent.empty() ? "NVML lists no GPU" : sources.nvml_absent;
    }
  }

  const GpuInventory& inventory_;
  const GpuNode& node_;
  GpuJudge::Node& memory_;
  Duration now_;
};

}  // namespace

GpuJudge::Node& GpuJudge::remembered(const std::string& name, Duration now) {
  if (!nodes_.contains(name) && nodes_.size() >= kNodesMax) {
    nodes_.erase(std::ranges::min_element(
        nodes_, {}, [](const auto& entry) { return entry.second.evaluated_at; }));
  }
  Node& node = nodes_.try_emplace(name, Node{.good_start = now, .first_probed = now}).first->second;
  node.evaluated_at = now;
  return node;
}

GpuFinding GpuJudge::evaluate(const GpuInventory& inventory, const GpuSources& sources,
                              const GpuNode& node, Duration now) {
  return GpuEvaluation(inventory, node, remembered(node.name, now), now).run(sources);
}

}  // namespace fettle::core
