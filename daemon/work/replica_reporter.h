// ReplicaReporter: tells the group which containers the Compose services of this host have, for the
// services that discover their nodes so. It reports each change, and once a second in case a report
// was lost. Work loop only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "core/model/sample.h"
#include "io/loop/timer.h"
#include "probes/host/host_context.h"

namespace fettle::daemon {

class ReplicaReporter {
 public:
  static constexpr core::Duration kEvery = std::chrono::seconds(1);
  /// Compose removes and creates a project's containers one by one. So a replica is reported for
  /// this long after it has gone, or after the service had none at all.
  static constexpr core::Duration kLingers = std::chrono::seconds(2);
  using Report = std::function<void(std::map<std::string, core::Replicas>)>;

  /// `host` outlives it.
  ReplicaReporter(probes::HostContext& host, Report report);

  void watch(const std::vector<core::DirectorWatch>& watches);

 private:
  struct Seen {
    std::string name;
    core::Time at;
  };
  using SeenReplicas = std::map<std::string, Seen>;  // by PROJECT/SERVICE/NUMBER

  core::Replicas find(const std::vector<std::string>& compose, SeenReplicas& seen) const;
  void report();

  probes::HostContext& host_;
  Report report_;
  std::map<std::string, std::vector<std::string>> wanted_;  // by service: its Compose services
  std::map<std::string, SeenReplicas> seen_;                // by service
  std::shared_ptr<io::ContainerWatch> containers_;
  std::shared_ptr<void> subscription_;
  io::Timer timer_;
};

}  // namespace fettle::daemon
