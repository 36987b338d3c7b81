// Estimate: when one request would start at each server of a pool, in seconds from now. It is the
// sum of the waits for a slot, for its model and for the prompts ahead, and of the time to read
// what that server has not cached. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "gateway/rules/conversations.h"
#include "gateway/rules/server.h"

namespace fettle::gateway {

/// What the estimate needs to know of a request.
struct Demand {
  std::string_view model;
  std::uint64_t kind = 0;  // this and the next two: as in Workload::Plan
  bool streams = false;
  bool is_prompt = false;
  Reading reading;
};

class Estimate {
 public:
  /// The arguments outlive it.
  Estimate(const Servers& pool, const Demand& demand, Time now);

  [[nodiscard]] Workload::Plan plan_at(const Server& server) const;
  [[nodiscard]] double at(const Server& server) const;
  /// What the cache at that server saves it.
  [[nodiscard]] double saved_at(const Server& server) const;

 private:
  [[nodiscard]] double slots_of(const Server& server) const;
  [[nodiscard]] double reading_of(const Server& server) const;
  [[nodiscard]] double slowness_of(const Server& server) const;
  [[nodiscard]] double load_at(const Server& server) const;
  [[nodiscard]] double wait_at(const Server& server, const Workload::Plan& plan) const;
  [[nodiscard]] double eviction_at(const Server& server) const;
  [[nodiscard]] double move_to(const Server& server, const Workload::Plan& plan) const;

  const Demand& demand_;
  Time now_;
  const Server* home_ = nullptr;
  // Of the whole pool. A server is taken to be like its peers until it shows otherwise.
  double reading_ = 0;
  double serving_ = 0;
  double loading_ = 0;
  double queued_ = 0;  // rounds that recent requests have waited at servers with the model
  std::optional<double> best_pace_;
  std::size_t slots_ = 1;
  bool evicts_ = false;
  bool has_queue_ = false;
  std::uint32_t weight_ = 1;
};

}  // namespace fettle::gateway
