// ScriptWatch: finds the script probes of one node that cannot do their job. Pure.
#pragma once

#include "core/model/sample.h"

namespace fettle::core {

class ScriptWatch {
 public:
  /// Forgets the probes that are gone.
  void watch(const Watch& watch);
  /// `probe` is of the kind `exec`, and one of `watch`.
  void probed(const Watch& watch, const ProbeSpec& probe, const Sample& sample);
  /// By probe, a sentence for an alert. It keeps its first words for as long as the problem lasts.
  [[nodiscard]] const Texts& problems() const { return problems_; }

 private:
  std::map<std::string, std::uint32_t> in_a_row_;  // samples with a problem, by probe
  Texts problems_;
};

}  // namespace fettle::core
