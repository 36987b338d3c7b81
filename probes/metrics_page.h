// MetricsPage: how probes read a node's metrics, in Prometheus' format: one look after the other.
// The probe decides what the numbers mean.
#pragma once

#include <optional>
#include <string>

#include "probes/asker.h"
#include "probes/counters.h"

namespace fettle::probes {

class MetricsPage {
 public:
  using Wanted = std::map<std::string, std::vector<std::string>>;  // as Counters has it
  using Judge = std::function<void(core::Values found)>;

  /// `options`: `path` and `port`. `unseen`: what a look is that gets no page, for that says
  /// nothing about the node's work.
  MetricsPage(const Target& target, const core::Options& options, Wanted wanted,
              core::Outcome unseen, ProbeContext& context);

  /// Ends the look, or has `judge` end it.
  void look(core::Duration timeout, Probe::Done done, Judge judge);
  /// Counters::exceeded() of the page that is being judged.
  std::optional<double> exceeded() const { return counters_->exceeded(); }
  /// Ends the look.
  void answer(core::Outcome outcome, const std::string& detail, core::Values readings = {}) {
    asker_.look().answer(outcome, detail, std::move(readings));
  }
  /// Ends it, because the page has nothing of what is wanted.
  void lacks(const std::string& detail) {
    asker_.look().answer(core::Obstacle::NoMetrics, core::Outcome::Nothing, detail);
  }

 private:
  std::string path_;
  Wanted wanted_;
  core::Outcome unseen_;
  bool has_own_port_;  // the node's own port is not closed for lack of a flag
  std::optional<Counters> counters_;
  Asker asker_;
};

}  // namespace fettle::probes
