// Replaces the hung runner of an Ollama: it finds the runner's model, has the process ended, and
// asks that model for one token, so that Ollama loads it again. Work loop only.
#pragma once

#include <memory>

#include "core/model/runner_order.h"
#include "probes/probe.h"

namespace fettle::probes {

/// `done` follows once, never from within, unless the result is dropped. Done: the model is served.
std::shared_ptr<void> replace_runner(ProbeContext& context, core::RunnerOrder order,
                                     core::RunnerOrder::Done done);

}  // namespace fettle::probes
