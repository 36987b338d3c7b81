#include "probes/service_memory.h"

#include <algorithm>
#include <utility>

namespace fettle::probes {

ModelRecord& NodeRecord::model(const std::string& name) {
  if (models.size() >= kModelsMax && !models.contains(name)) models.clear();
  return models[name];
}

std::shared_ptr<NodeRecord> ServiceMemory::join(const std::string& service,
                                                const std::string& node) {
  if (nodes_.size() >= sweep_at_) {
    std::erase_if(nodes_, [](const auto& entry) { return entry.second.expired(); });
    sweep_at_ = std::max(kPeersMax, nodes_.size() * 2);
  }
  std::weak_ptr<NodeRecord>& entry = nodes_[{service, node}];
  std::shared_ptr<NodeRecord> record = entry.lock();
  if (record != nullptr) return record;
  entry = record = std::make_shared<NodeRecord>();
  if (saved_.contains(node)) record->cpu_fallback = saved_.at(node);
  return record;
}

std::map<std::string, core::CpuFallback> ServiceMemory::fallbacks() const {
  std::map<std::string, core::CpuFallback> all;
  for (const auto& [key, entry] : nodes_) {
    if (const auto record = entry.lock()) all[key.second] = record->cpu_fallback;
  }
  return all;
}

void ServiceMemory::interrupt(const std::string& service, const std::string& node) {
  const auto entry = nodes_.find({service, node});
  if (entry == nodes_.end()) return;
  if (const auto record = entry->second.lock()) ++record->interruptions;
}

std::vector<ServiceMemory::Peer> ServiceMemory::peers(const std::string& service,
                                                      const std::string& node) const {
  std::vector<Peer> found;
  if (service.empty()) return found;
  for (auto at = nodes_.lower_bound({service, ""});
       at != nodes_.end() && at->first.first == service && found.size() < kPeersMax; ++at) {
    std::shared_ptr<const NodeRecord> record = at->second.lock();
    if (record != nullptr && at->first.second != node) {
      found.push_back({at->first.second, std::move(record)});
    }
  }
  return found;
}

}  // namespace fettle::probes
