// NodeSettings: what the assessment needs of a node's watch.
#pragma once

#include <algorithm>
#include <optional>

#include "core/model/sample.h"

namespace fettle::core {

struct NodeSettings {
  static NodeSettings of(const Watch& watch) {
    const auto is_elsewhere = [&](const PartSpec& part) {
      return part.host != watch.parts.front().host;
    };
    NodeSettings settings{.hangs = watch.hangs,
                          .counters = std::nullopt,
                          .spans_hosts = std::ranges::any_of(watch.parts, is_elsewhere)};
    settings.has_other_observers = watch.turn.of > 1;
    for (const ProbeSpec& probe : watch.probes) {
      settings.is_observer |= probe.from == From::Each;
      settings.has_queue |= probe.options.contains("queue");
      if (is_progress(probe.question()) && probe.affects != Affects::None && !settings.counters)
        settings.counters = probe.options;
    }
    return settings;
  }

  HangSettings hangs;
  /// The options of the probe that reads the counters. Nothing: none has a part in the verdict.
  std::optional<Options> counters = Options{};
  bool is_observer = false;          // so this host would read the counters, if there were any
  bool has_other_observers = false;  // that take turns with the canary
  bool spans_hosts = false;
  bool has_queue = false;  // a probe reads the length of the server's own queue
};

}  // namespace fettle::core
