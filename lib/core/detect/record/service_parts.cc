#include "core/detect/record/service_parts.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "core/detect/requests/users_say.h"

namespace fettle::core {
namespace {

std::string part_named(const char* kind, const std::string& name) {
  constexpr std::size_t kNameBytesMax = 80;
  return kind + (" `" + without_mentions(shortened(printable(name), kNameBytesMax)) + "`");
}

}  // namespace

void ServiceParts::take_models(const ModelsByServer& listed, const ModelsByServer& loaded) {
  if (loaded_ != loaded) loaded_ = loaded;
  if (listed_ == listed) return;
  listed_ = listed;
  const auto before = std::exchange(models_, {});
  for (const auto& [server, names] : listed) {
    for (const std::string& name : names) {
      const std::string bare = name.substr(0, name.rfind(":latest"));
      models_[stable_hash(name)] = models_[stable_hash(bare)] = part_named("the model", bare);
    }
  }
  for (const auto& [hash, name] : before) {
    if (!models_.empty() && !models_.contains(hash)) parts_.erase(name);
  }
}

ServiceParts::Part* ServiceParts::part_of(std::uint64_t model, const std::string& target,
                                          bool adds_path, Time at) {
  const auto listed = models_.find(model);
  const bool is_path = listed == models_.end();
  if (is_path && !target.starts_with("POST ")) return nullptr;
  const std::string name =
      is_path ? part_named("the path", target.substr(target.find(' ') + 1)) : listed->second;
  if (!parts_.contains(name)) {
    if (is_path && !adds_path) return nullptr;
    const auto worth = [](const auto& one) {
      return std::pair(one.second.is_reported, one.second.used_at);
    };
    if (parts_.size() == kPartsMax) parts_.erase(std::ranges::min_element(parts_, {}, worth));
  }
  Part& part = parts_[name];
  part.used_at = at;
  if (is_path) part.target = stable_hash(target);
  return &part;
}

void ServiceParts::served(const EndedRequest& request, Time at) {
  // A request that is no inference may name a model too, as Ollama's /api/show does.
  Part* part = part_of(request.speaks ? request.model : 0, request.origin.target, true, at);
  if (part == nullptr) return;
  part->ledger.add(RequestLedger::Entry::Whole, at);
  part->served_at = at;
}

void ServiceParts::lost(const RescuedRequest& request, Time at) {
  Part* part = part_of(request.speaks ? request.model : 0, request.origin.target, false, at);
  if (part == nullptr) return;
  part->ledger.add(RequestLedger::Entry::Failed, at);
  part->errors.add({request.status, request.error}, request.identity, at);
}

Residence ServiceParts::residence_of(const RequestLook& request) const {
  const auto there = loaded_.find(request.server);
  if (there == loaded_.end()) return Residence::Alone;
  const auto is_asked = [&](const std::string& name) { return names_model(request.model, name); };
  if (std::ranges::none_of(there->second, is_asked)) return Residence::Unloaded;
  return there->second.size() == 1 ? Residence::Alone : Residence::Beside;
}

void ServiceParts::starves(OpenRequests::Part hashes, const OpenRequests::Streak& streak, Time at) {
  Part* part = part_of(hashes.model, "", false, at);
  for (auto& [name, path] : parts_) {
    if (part == nullptr && path.target != 0 && path.target == hashes.target) part = &path;
  }
  if (part == nullptr || at - part->served_at < RequestLedger::kSpread) return;
  part->starving = (part->starved_at == at ? part->starving : 0) + streak.waiting;
  part->starved_at = at;
}

void ServiceParts::forget_losses() {
  for (auto& [name, part] : parts_) {
    if (!part.is_reported) part.ledger = {};
  }
}

void ServiceParts::report(const std::string& name, bool fails) {
  Part& part = parts_.at(name);
  if (!std::exchange(part.is_reported, fails) || fails) return;
  part = {.target = part.target, .used_at = part.used_at, .served_at = part.served_at};
}

}  // namespace fettle::core
