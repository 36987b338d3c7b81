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
  return &part;
}

void ServiceParts::served(const EndedRequest& request, Time at) {
  // A request that is no inference may name a model too, as Ollama's /api/show does.
  Part* part = part_of(request.speaks ? request.model : 0, request.origin.target, true, at);
  if (request.speaks) overtaken(at - request.took);
  if (part == nullptr) return;
  part->ledger.add(RequestLedger::Entry::Whole, at);
  part->moved_at = at;
  part->is_overdue = false;
  if (!part->is_reported) part->usual_wait.add(seconds_in(request.first_token), at);
}

void ServiceParts::lost(const RescuedRequest& request, Time at) {
  Part* part = part_of(request.speaks ? request.model : 0, request.origin.target, false, at);
  if (part == nullptr) return;
  part->ledger.add(RequestLedger::Entry::Failed, at);
  part->errors.add({request.status, request.error}, request.identity, at);
}

/// Beyond the usual wait. A loaded model may be writing a long response that is no stream.
Duration ServiceParts::patience_with(const RequestLook& request, Duration hang_after) const {
  constexpr Duration kPerByte = std::chrono::milliseconds(2);  // about 125 tokens a second
  const auto there = loaded_.find(request.server);
  const auto is_asked = [&](const std::string& name) { return names_model(request.model, name); };
  if (there != loaded_.end() && std::ranges::none_of(there->second, is_asked))
    return RequestLedger::kSpread;
  if (request.due != TokensDue::FromStart) return hang_after;
  return RequestLedger::kSpread + (kPerByte * std::int64_t(request.request_bytes.value_or(0)));
}

void ServiceParts::listed(const std::vector<RequestLook>& running, Duration hang_after, Time at) {
  for (auto& [name, part] : parts_) {
    part.waiting = 0;
    part.is_overdue = false;
  }
  for (const RequestLook& request : running) {
    Part* part = request.speaks ? part_of(request.model, "", false, at) : nullptr;
    if (part == nullptr || request.client_paced) continue;
    if (request.answered > 0) {
      part->moved_at = std::max(part->moved_at, at - (request.age - request.first_token));
      continue;
    }
    ++part->waiting;
    // In a mere queue, no later request is served first.
    const Time since = std::max(at - request.age, part->moved_at);
    const Duration usual = in_duration(part->usual_wait.at(at));
    if (served_began_ <= since || at - since < usual + patience_with(request, hang_after)) continue;
    part->is_overdue = true;
    part->overdue_at = at;
  }
}

void ServiceParts::forget_losses() {
  for (auto& [name, part] : parts_) {
    if (!part.is_reported) part.ledger = {};
  }
}

void ServiceParts::report(const std::string& name, bool fails) {
  Part& part = parts_.at(name);
  if (!std::exchange(part.is_reported, fails) || fails) return;
  part = {.usual_wait = part.usual_wait, .used_at = part.used_at, .moved_at = part.moved_at};
}

}  // namespace fettle::core
