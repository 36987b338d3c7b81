#include "probes/host/unlisted_parts.h"

#include <memory>

#include "probes/host/host_context.h"
#include "probes/host/node_processes.h"

namespace fettle::probes {

void UnlistedParts::take(const NodeProcesses& processes, core::ProcessSample& sample) {
  // A script may become the engine at any time of a start, and Ray may gain a host later.
  const auto every = std::chrono::seconds(sample.port_open ? 60 : 10);
  if (!sign_.empty()) {
    sample.is_whole = false;
    sample.io.reset();
  }
  const bool is_due = sample.port_open != port_was_open_ || sample.at - read_at_ >= every;
  if (!is_due || !host_.find_unlisted_parts || processes.pids().empty()) return;
  if (!reading_) reading_.emplace(host_.loop(), io::BlockingCall::unique_key());
  const auto found = std::make_shared<std::string>();
  const auto read = [found, find = host_.find_unlisted_parts, pids = processes.pids(),
                     listed = listed_] { *found = find(pids, listed); };
  if (!reading_->start(read, [this, found] { sign_ = *found; })) return;
  read_at_ = sample.at;
  port_was_open_ = sample.port_open;
}

}  // namespace fettle::probes
