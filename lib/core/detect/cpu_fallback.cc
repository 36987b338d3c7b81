#include "core/detect/cpu_fallback.h"

#include <algorithm>

#include "base/bytes.h"

namespace fettle::core {
namespace {

constexpr double kWholeModel = 0.99;

/// The split of a model that does not fit varies with its context and with the free memory.
bool is_clearly_less(double share, double usual) {
  return share < (usual >= kWholeModel ? kWholeModel : 0.75 * usual);
}

}  // namespace

void CpuFallback::observe(const Shares& loaded, const std::vector<const CpuFallback*>& peers,
                          Time now, std::int64_t context) {
  left_gpu_ = false;
  if (loaded.empty() && now - found_at_ < kNormalAfter) return;
  finding_.clear();
  found_at_ = now;
  for (const auto& [id, share] : loaded) {
    if (models_.size() >= kModelsMax && !models_.contains(id)) {
      std::erase_if(models_, [&](const auto& known) { return !loaded.contains(known.first); });
    }
    const auto [entry, fresh] = models_.try_emplace(id);
    Model& model = entry->second;
    // While a model loads, Ollama shows an estimate.
    if (!fresh) model.usual = std::max(model.usual.value_or(0), std::min(model.latest, share));
    model.latest = share;
    std::string finding = evaluate(model, is_unlike_peers(id, share, peers), now);
    if (finding_.empty()) finding_ = std::move(finding);
  }
  follow_fit(loaded, context);
}

void CpuFallback::follow_fit(const Shares& loaded, std::int64_t context) {
  std::string models;
  bool whole = true;
  for (const auto& [id, share] : loaded) {
    models += id + " ";
    whole = whole && share >= kWholeModel;
  }
  const std::uint64_t key = stable_hash(models);
  if (whole && fits_ == std::pair(key, context)) {
    if (fitted_.size() >= kModelsMax && !fitted_.contains(key)) fitted_.erase(fitted_.begin());
    fitted_[key] = std::max(fitted_[key], context);
  }
  fits_ = whole ? std::optional(std::pair(key, context)) : std::nullopt;
  left_gpu_ =
      !finding_.empty() && context > 0 && fitted_.contains(key) && context <= fitted_.at(key);
}

/// By the peers' usual shares, so that the node does not look better because they got worse.
bool CpuFallback::is_unlike_peers(const std::string& id, double share,
                                  const std::vector<const CpuFallback*>& peers) {
  std::size_t known = 0;
  std::size_t better = 0;
  for (const CpuFallback* peer : peers) {
    const auto there = peer->models_.find(id);
    if (there == peer->models_.end() || !there->second.usual) continue;
    ++known;
    if (is_clearly_less(share, *there->second.usual)) ++better;
  }
  return 2 * better > known;
}

std::string CpuFallback::evaluate(Model& model, bool unlike_peers, Time now) {
  const bool unlike_before = model.usual && is_clearly_less(model.latest, *model.usual);
  if (!unlike_before && (!unlike_peers || model.accepted)) {
    model.differs_since.reset();
    return "";
  }
  if (!model.differs_since) model.differs_since = now;
  const bool partly = model.latest > 0;
  if (now - *model.differs_since >= (partly && !unlike_before ? kSmallGpuAfter : kNormalAfter)) {
    model.usual = model.latest;
    model.accepted = true;
    model.differs_since.reset();
    return "";
  }
  return std::string("its model runs ") + (partly ? "partly " : "") + "on the CPU, unlike " +
         (unlike_peers ? "at its peers" : "before");
}

}  // namespace fettle::core
