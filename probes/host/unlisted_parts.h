// UnlistedParts: whether a node's command shows parts that the spec lacks. Its processes are idle
// while those work, or while they wait for them, so their idleness is no evidence. Work loop only.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/model/model.h"
#include "core/model/process_sample.h"
#include "io/loop/blocking_call.h"

namespace fettle::probes {

class HostContext;
class NodeProcesses;

class UnlistedParts {
 public:
  /// `host` outlives it.
  UnlistedParts(HostContext& host, std::vector<core::PartSpec> listed)
      : host_(host), listed_(std::move(listed)) {}

  /// Takes each sample, and marks what it cannot show.
  void take(const NodeProcesses& processes, core::ProcessSample& sample);
  /// What shows them, as a clause. Empty: nothing does.
  [[nodiscard]] const std::string& sign() const { return sign_; }

 private:
  HostContext& host_;
  std::vector<core::PartSpec> listed_;
  std::optional<io::BlockingCall> reading_;
  core::Time read_at_;
  bool port_was_open_ = false;
  std::string sign_;
};

}  // namespace fettle::probes
