// Finds the runners among Ollama's processes. Since 0.30, Ollama starts one llama-server for each
// loaded GGUF model, at a random loopback port and without a key.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "core/detect/slot_progress.h"
#include "io/loop/descriptor.h"

namespace fettle::probes {

struct Runner {
  std::uint16_t port = 0;  // 0: it has no /slots, or reading that would wake it
  double batch_tokens = core::SlotProgress::kBatchTokens;
  bool multimodal = false;
  std::string file;           // of its model
  io::Descriptor socket{-1};  // in its network, and not yet connected
};
using Runners = std::map<pid_t, Runner>;

/// `command`: as /proc/PID/cmdline has it. Nothing: the process is no runner.
std::optional<Runner> parse_runner(std::string_view command);
/// Fails unless the slots of every runner can be read. It reads /proc, so never call it on a loop.
Result<Runners> find_runners(const std::vector<pid_t>& pids);

}  // namespace fettle::probes
