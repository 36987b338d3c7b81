// How an operator turns on the metrics of an engine. `fettle setup` and `fettle doctor` give the
// same advice.
#pragma once

#include <string>
#include <string_view>

namespace fettle::core {

/// What is lost without the metrics of a server of this profile, then what to do.
inline std::string metrics_advice(std::string_view engine) {
  const std::string lost =
      "Without metrics Fettle cannot tell a hang from a long response, and finds a hang later. ";
  if (engine == "llamacpp")
    return lost + "Start llama-server with `--metrics`, or without `--no-slots`.";
  if (engine == "sglang") return lost + "Start SGLang with `--enable-metrics`.";
  if (engine == "vllm") {
    return lost + "Start vLLM without `--disable-log-stats`, and let /metrics through any proxy.";
  }
  if (engine == "ollama") {
    return "Without counters Fettle finds a hang that spins only after `hang_after`. They need "
           "Ollama 0.30 or later, a GGUF model, the node's `unit` or `container`, and an observer "
           "on its host.";
  }
  if (engine == "triton") {
    return lost + "Start Triton with `--allow-metrics=true`, and open its `--metrics-port`.";
  }
  return lost + "Check the probe's `path` and `port`, and the names of its counters.";
}

}  // namespace fettle::core
