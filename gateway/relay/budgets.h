// Budgets: the gateway's budgets for descriptors and memory. It sizes them by the limits of the
// process, also when those change, and returns freed memory to the system.
#pragma once

#include <cstddef>
#include <memory>
#include <string>

#include "gateway/relay/background.h"
#include "gateway/relay/descriptor_budget.h"
#include "gateway/rules/kept.h"

namespace fettle::gateway {

/// The lowest memory limit of this process's control groups, v1 or v2, and of those above them.
/// SIZE_MAX: there is none. `proc` is /proc/self. It reads files.
std::size_t cgroup_memory_limit(const std::string& proc);

class Budgets final : public Pinned {
 public:
  /// Before any thread starts. `memory_wanted`: in bytes; 0: by the host's memory.
  Budgets(Background& background, std::size_t memory_wanted);

  /// Each second.
  void tick();

  DescriptorBudget descriptors;
  const std::shared_ptr<MemoryBudget> memory = std::make_shared<MemoryBudget>();

 private:
  /// Bytes that the process takes without any request, as each kind of limit counts them.
  struct Base {
    std::size_t mapped = 0;
    std::size_t resident = 0;
    std::size_t data = 0;
  };

  static Base measure_base();
  void follow_limits(std::size_t cgroup_limit);

  Background& background_;
  std::size_t memory_wanted_;
  Base base_;
  std::size_t seconds_ = 0;
  bool has_shrunk_ = false;  // at the last tick
  bool reading_ = false;
  std::string logged_;
};

}  // namespace fettle::gateway
