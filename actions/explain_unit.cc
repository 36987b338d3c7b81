// Reads the evidence of a fault before a restart wipes it out: the end of the unit's log, its
// processes and where they wait in the kernel, the engine's counters, what the kernel says of GPUs
// and memory. Where nvidia-smi and py-spy are installed, also the state of the GPUs and the stacks
// of Python. It is small enough for the log of the group, so it outlives the host. A part that
// cannot be read is left out.
#include <unistd.h>

#include <memory>
#include <sstream>
#include <utility>

#include "actions/evidence_text.h"
#include "actions/unit_visits.h"
#include "base/text.h"
#include "core/act/confidences.h"
#include "core/model/model.h"
#include "core/model/task.h"
#include "io/clients/http_client.h"
#include "io/host/journal.h"
#include "io/host/process.h"
#include "io/host/unit_processes.h"
#include "io/loop/files.h"
#include "io/loop/one_answer.h"

namespace fettle::actions {
namespace {

constexpr std::size_t kLogLines = 60;
constexpr std::size_t kLogLinesRead = 600;  // most may be access lines of probes
// All of it together has to fit into an answer (core::kAnswerBytesMax).
constexpr std::size_t kLogBytesMax = std::size_t{5} * 1024;
constexpr std::size_t kProcessBytesMax = 1536;
constexpr std::size_t kMetricsBytesMax = std::size_t{3} * 1024;
constexpr std::size_t kKernelBytesMax = 1024;
constexpr std::size_t kStateBytesMax = 512;  // of a container
constexpr std::size_t kToolBytesMax = 2048;  // two of them
static_assert(kLogBytesMax + kProcessBytesMax + kMetricsBytesMax + kKernelBytesMax +
                  kStateBytesMax + 2 * kToolBytesMax + 1024 <=
              core::kAnswerBytesMax);
constexpr std::size_t kPageBytesMax = std::size_t{4} * 1024 * 1024;
constexpr std::size_t kFaultsMax = 10;  // lines of the kernel
/// The restart waits for this, and a hung engine may never respond.
constexpr core::Duration kMetricsWithin = std::chrono::milliseconds(500);
/// A driver that hangs lets nvidia-smi wait for ever.
constexpr core::Duration kToolsWithin = std::chrono::seconds(5);

std::string text_of(const std::vector<io::UnitProcess>& processes) {
  std::string text;
  for (const io::UnitProcess& process : processes) {
    const std::string line = std::to_string(process.pid) + " " + process.state + " " +
                             std::to_string(process.memory_kib / 1024) + " MiB " + process.name +
                             (process.waits.empty() ? "" : " (in " + process.waits + ")") + "\n";
    if (text.size() + line.size() > kProcessBytesMax) break;
    text += line;
  }
  return text;
}

/// The first lines that fit, without what only the site may know.
std::string lines_of(const std::string& output, std::size_t bytes_max) {
  std::string text;
  std::istringstream lines(output);
  for (std::string line; std::getline(lines, line);) {
    const std::string shown = printable(core::without_confidences(line)) + "\n";
    if (text.size() + shown.size() > bytes_max) break;
    text += shown;
  }
  return text;
}

/// A program that tells more of the fault, and under which name that is kept.
struct Tool {
  std::string name;
  std::vector<std::string> argv;
};

/// Those that are installed, and that only root can change. `processes`: the largest first.
std::vector<Tool> tools_for(const std::vector<io::UnitProcess>& processes,
                            const std::vector<std::string>& gpus) {
  const auto installed = [](const std::string& path) {
    return ::access(path.c_str(), X_OK) == 0 && io::who_could_change(path).empty();
  };
  std::vector<Tool> tools;
  const std::string smi = "/usr/bin/nvidia-smi";
  if (installed(smi)) {
    tools.push_back({"gpus", {smi}});
    if (!gpus.empty()) tools.back().argv.push_back("--id=" + joined(gpus, ","));
  }
  for (const char* spy : {"/usr/bin/py-spy", "/usr/local/bin/py-spy"}) {
    if (processes.empty() || !installed(spy)) continue;
    const std::string pid = std::to_string(processes.front().pid);
    tools.push_back({"python", {spy, "dump", "--nonblocking", "--pid", pid}});
    break;
  }
  return tools;
}

class Explanation final : public Door::Visit {
 public:
  Explanation(io::Loop& loop, io::Worker& files, io::Processes& processes,
              std::unique_ptr<Runtime> runtime, ExplainUnit request)
      : loop_(loop),
        files_(files),
        processes_(processes),
        runtime_(std::move(runtime)),
        request_(std::move(request)),
        answer_(loop),
        connection_(loop),
        patience_(loop) {
    connection_.set_body_max(kPageBytesMax);
    connection_.set_keep(false);
  }

  void begin(const core::AllowList& allow, Door::Done done) {
    answer_.begin(request_.within, std::move(done), [this] { return result(); });
    if (const std::string why = why_not_unit(allow, request_.unit); !why.empty()) {
      return answer_.answer({core::TaskState::Refused, why, {}});
    }
    runtime_->read({kLogLinesRead}, answer_.if_open([this](const Result<UnitReading>& reading) {
      if (reading) return keep(*reading);
      answer_.answer({core::TaskState::Failed, reading.error().what, {}});
    }));
    ask_engine();
  }

 private:
  void keep(const UnitReading& reading) {
    kept_["log"] = log_evidence(reading.log, kLogLines, kLogBytesMax);
    kept_["processes"] = text_of(reading.processes);
    kept_["container"] = lines_of(reading.state, kStateBytesMax);
    auto found = std::make_shared<core::Options>();
    auto tools = std::make_shared<std::vector<Tool>>();
    const bool queued = files_.submit(
        loop_,
        [found, tools, processes = reading.processes, gpus = request_.gpus] {
          (*found)["kernel"] =
              lines_of(joined(io::kernel_faults(kFaultsMax), "\n"), kKernelBytesMax);
          *tools = tools_for(processes, gpus);
        },
        answer_.if_open([this, found, tools] {
          kept_.insert(found->begin(), found->end());
          for (const Tool& tool : *tools) ask(tool);
          part_is_read();
        }));
    if (!queued) answer_.answer(core::not_now("this host is too busy"));
  }

  void part_is_read() {
    if (--parts_ == 0) answer_.answer(result());
  }

  void ask(const Tool& tool) {
    auto started =
        processes_.start({.argv = tool.argv,
                          .environment = {"PATH=/usr/bin:/bin", "LANG=C"},
                          .head_max = kToolBytesMax},
                         answer_.if_open([this, name = tool.name](const io::ProcessEnd& end) {
                           kept_[name] = lines_of(end.output, kToolBytesMax);
                           part_is_read();
                         }));
    if (!started) return;
    kept_[tool.name] = "no response from " + tool.argv.front() + "\n";  // until there is one
    ++parts_;
    tools_.push_back(std::move(*started));
    if (tools_.size() > 1) return;
    patience_.start(kToolsWithin, [this] {
      if (parts_ > 0) answer_.answer(result());
    });
  }

  void ask_engine() {
    if (!request_.address) return;
    ++parts_;
    io::HttpRequest request{.path = "/metrics", .host = io::to_string(*request_.address)};
    connection_.request({.tcp = request_.address}, std::move(request), kMetricsWithin,
                        [this](const io::HttpResult& result) {
                          const auto* page = std::get_if<io::HttpAnswer>(&result);
                          if (page != nullptr && page->status == 200) {
                            kept_["metrics"] = metrics_evidence(page->body, kMetricsBytesMax);
                          }
                          part_is_read();
                        });
  }

  core::TaskResult result() {
    std::erase_if(kept_,
                  [](const auto& part) { return std::get<std::string>(part.second).empty(); });
    std::vector<std::string> names;
    for (const auto& [name, part] : kept_) names.push_back(name);
    if (names.empty()) return {core::TaskState::Failed, "there was nothing to keep", {}};
    return {core::TaskState::Done, "kept: " + joined(names), kept_};
  }

  io::Loop& loop_;
  io::Worker& files_;
  io::Processes& processes_;
  std::unique_ptr<Runtime> runtime_;
  ExplainUnit request_;
  io::OneAnswer<core::TaskResult> answer_;
  io::HttpConnection connection_;
  io::Timer patience_;  // with the tools
  std::vector<io::Process> tools_;
  core::Options kept_;
  int parts_ = 1;  // that are not read yet
};

}  // namespace

std::unique_ptr<Door::Visit> explain_unit(io::Loop& loop, io::Worker& files,
                                          io::Processes& processes, const core::AllowList& allow,
                                          std::unique_ptr<Runtime> runtime, ExplainUnit request,
                                          Door::Done done) {
  auto visit =
      std::make_unique<Explanation>(loop, files, processes, std::move(runtime), std::move(request));
  visit->begin(allow, std::move(done));
  return visit;
}

}  // namespace fettle::actions
