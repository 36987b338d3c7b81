// ModelList: what setup reads from a server's response to GET /v1/models. Pure.
#pragma once

#include <cstdint>
#include <set>
#include <string>

namespace fettle::cli::setup {

struct ModelList {
  /// The server's only model, apart from its adapters and further names. Empty if there is none or
  /// several, if the server loads models on demand, or if the ID cannot be written into a spec.
  std::string only;
  bool several = false;  // several models, or a router's list of any length
  /// A llama.cpp router that starts all its models without `--metrics`.
  bool lacks_metrics = false;
  bool lacks_slots = false;   // one that starts them all with `--no-slots`
  std::set<std::string> ids;  // all that it lists, shortened if they are very long
  std::uint64_t bytes = 0;    // of the first model's weights, as llama.cpp tells it; 0: not known
};

/// Any text is accepted.
ModelList read_model_list(const std::string& body);

/// True if the ID is a file or folder on the server's host, and so may differ by host.
bool is_file_path(const std::string& id);

}  // namespace fettle::cli::setup
