#include "core/health/shared_gpus.h"

#include <algorithm>
#include <ranges>
#include <set>

#include "base/text.h"

namespace fettle::core {
namespace {

/// The GPUs that the spec names, and those on which the node was seen, as in NodeStart::gpus.
std::set<std::string> known_gpus(const State& state, const NodeSpec& spec) {
  std::set<std::string> gpus = state.nodes.at(spec.name).start.gpus;
  const std::vector<PartSpec> whole{{.host = spec.host, .unit = spec.unit, .gpus = spec.gpus}};
  for (const PartSpec& part : spec.parts.empty() ? whole : spec.parts) {
    std::string words = lower_case(joined(part.gpus));  // one entry may be a list, too
    std::erase(words, ' ');
    for (const auto range : std::views::split(words, ',')) {
      const std::string word(range.begin(), range.end());
      gpus.insert(part.host + "/" + word.substr(0, word.find(':')));  // `0:1` is a part of GPU 0
    }
  }
  return gpus;
}

/// Both are `HOST/WORD`. The word `all` stands for each GPU of its host, and a UUID may be cut
/// short.
bool includes_gpu(std::string_view named, std::string_view gpu) {
  if (named.contains("/gpu-")) return gpu.starts_with(named);
  return named == gpu ||
         (named.ends_with("/all") && gpu.starts_with(named.substr(0, named.rfind('/') + 1)));
}

}  // namespace

bool has_gpu_fault(const State& state, const std::string& node) {
  const NodeState& known = state.nodes.at(node);
  if (state.level < kGateTrueReports || known.verdict != Verdict::Down || !known.incident)
    return false;
  const Outcome cause = state.incidents.at(*known.incident).cause;
  return cause == Outcome::GpuLost || cause == Outcome::GpuFault;
}

bool share_a_gpu(const State& state, const NodeSpec& one, const NodeSpec& other) {
  const std::set<std::string> gpus = known_gpus(state, one);
  return !gpus.empty() && std::ranges::any_of(known_gpus(state, other), [&](const auto& gpu) {
    return std::ranges::any_of(gpus, [&](const std::string& own) {
      return includes_gpu(own, gpu) || includes_gpu(gpu, own);
    });
  });
}

}  // namespace fettle::core
