// The probe `gpu`: what the host's GPUs mean for one node (core/detect/gpu_judge.h). It responds
// from memory. Only in its first moments does it wait for its sources, so that a restart of the
// daemon neither ends a fault nor invents one.
#include <algorithm>
#include <charconv>
#include <utility>

#include "base/text.h"
#include "core/detect/gpu_judge.h"
#include "core/detect/host_readings.h"
#include "io/loop/one_answer.h"
#include "probes/host/gpus.h"
#include "probes/host/host_context.h"
#include "probes/host/node_processes.h"
#include "probes/host/process_sum.h"
#include "probes/probed_node.h"

namespace fettle::probes {
namespace {

std::map<std::uint32_t, core::XidAction> xid_actions(const core::Options& options,
                                                     const std::string& name) {
  std::map<std::uint32_t, core::XidAction> actions;
  for (const auto& [key, word] : core::texts_option(options, name)) {
    std::uint32_t code = 0;
    const auto parsed = std::from_chars(key.data(), key.data() + key.size(), code);
    const auto action = core::xid_action_named(word);
    if (parsed.ec == std::errc{} && action) actions[code] = *action;
  }
  return actions;
}

class GpuProbe final : public Probe {
 public:
  GpuProbe(const core::ProbeSpec& spec, const Target& target, ProbeContext& context)
      : probed_(target, context), answer_(context.loop) {
    if (context.host == nullptr) return;
    node_.name = target.node;
    node_.host = context.host->settings().member;
    node_.overrides = {xid_actions(spec.options, "xid"), xid_actions(spec.options, "sxid")};
    for (const core::PartSpec& part : target.parts) {
      if (part.host != node_.host) continue;
      node_.declared.insert(node_.declared.end(), part.gpus.begin(), part.gpus.end());
    }
    gpus_ = context.host->shared<Gpus>();
    processes_ = NodeProcesses::of(*context.host, target);
    node_.had = [this](pid_t pid) { return processes_->had(pid); };
    gpu_news_ = gpus_->subscribe([this] { changed(); });
    process_news_ = processes_->subscribe([this] { changed(); });
  }

  void look(core::Duration timeout, Done done) override {
    waiting_ = true;
    answer_.begin(timeout, std::move(done), [this] { return respond(); });
    if (is_settled()) answer_.answer(respond());
  }

 private:
  [[nodiscard]] bool is_settled() const {
    return responded_ || gpus_ == nullptr || !gpus_->has_driver() ||
           (gpus_->is_settled() && processes_->is_settled());
  }

  core::GpuFinding evaluate() {
    if (gpus_ == nullptr) return {.detail = "this member does not probe its host"};
    const auto start = processes_->start();
    node_.start = start ? std::optional(start->monotonic) : std::nullopt;
    node_.pids = processes_->pids();
    node_.holds_device = holds_nvidia_device(*processes_);
    node_.starting = probed_.record().starting;
    node_.canary_failed = std::ranges::any_of(probed_.record().models,
                                              [](const auto& one) { return one.second.failed; });
    core::GpuFinding finding = gpus_->evaluate(node_);
    finding.report = core::bounded(std::move(finding.report));
    return finding;
  }

  [[nodiscard]] core::Values notes() const {
    core::Values readings;
    if (gpus_ == nullptr) return readings;
    if (gpus_->driver_mismatches()) {
      readings[core::kStartObstacle] =
          "NVIDIA's driver was updated (driver/library version mismatch), so " + node_.host +
          " needs a reboot";
    }
    const std::string to_reset = gpus_->reset_obstacles();
    if (!to_reset.empty()) readings[core::kResetObstacle] = to_reset;
    if (gpus_->xids_come_from_nvml()) readings[core::kXidSource] = std::string("NVML");
    return readings;
  }

  Look respond() {
    core::GpuFinding finding = evaluate();
    waiting_ = false;
    responded_ = true;
    outcome_ = finding.outcome;
    report_ = finding.report;
    return {.outcome = finding.outcome,
            .detail = shortened(printable(finding.detail), kDetailBytesMax),
            .readings = notes(),
            .ranks = std::move(finding.readings),
            .host = std::move(finding.report)};
  }

  void changed() {
    if (!is_settled()) return;
    if (waiting_) return answer_.answer(respond());
    const core::GpuFinding finding = evaluate();
    const bool news = finding.outcome != outcome_ || finding.report != report_;
    if (news && on_alarm_) on_alarm_();
  }

  ProbedNode probed_;
  core::GpuNode node_;
  std::shared_ptr<Gpus> gpus_;
  std::shared_ptr<NodeProcesses> processes_;
  std::shared_ptr<void> gpu_news_;
  std::shared_ptr<void> process_news_;
  io::OneAnswer<Look> answer_;
  bool waiting_ = false;
  bool responded_ = false;
  core::Outcome outcome_ = core::Outcome::Nothing;  // of the last response
  core::HostReport report_;
};

}  // namespace

Result<std::unique_ptr<Probe>> make_gpu(const core::ProbeSpec& spec, const Target& target,
                                        ProbeContext& context) {
  return std::make_unique<GpuProbe>(spec, target, context);
}

}  // namespace fettle::probes
