#include "core/detect/outage/service_parts.h"

#include <algorithm>

#include "base/text.h"
#include "core/detect/requests/users_say.h"

namespace fettle::core {
namespace {

/// Losses over RequestLedger::kSpread fit into this.
constexpr Duration kPartJudgedOver = std::chrono::seconds(90);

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
      return std::pair(!one.second.harm.clause.empty(), one.second.used_at);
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
  part->ledger.served(at);
  part->moved_at = at;
  part->is_overdue = false;
  if (part->harm.clause.empty()) part->usual_wait.add(seconds_in(request.first_token), at);
}

void ServiceParts::lost(const RescuedRequest& request, Time at) {
  Part* part = part_of(request.speaks ? request.model : 0, request.origin.target, false, at);
  if (part == nullptr) return;
  part->ledger.lost(at);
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
    if (part.harm.clause.empty()) part.ledger = {};
  }
}

UserHarm ServiceParts::harm_at(const Part& part, Time now) const {
  const RequestLedger& ledger = part.ledger;
  const std::int64_t unserved = part.waiting + ledger.streak().lost;
  if (part.is_overdue && unserved >= RequestLedger::kLostMin)
    return {std::to_string(unserved) + " requests have got nothing, and later ones were served"};
  if (ledger.lost_at() == Time{}) return {};
  for (const RequestLedger::Sum& sum : {ledger.streak(), ledger.sum(now, kPartJudgedOver)}) {
    const auto is_served = [&](const auto& other) {
      return &other.second != &part && other.second.moved_at > sum.first_loss;
    };
    if (ledger.lasts(sum) && sum.lost > sum.served && std::ranges::any_of(parts_, is_served))
      return {sum.in_words() + " failed or got nothing", part.errors.commonest(sum.first_loss)};
  }
  return {};
}

std::map<std::string, UserHarm> ServiceParts::judge(Time now) {
  std::map<std::string, UserHarm> found;
  for (auto& [name, part] : parts_) {
    if (part.harm.clause.empty()) part.harm = harm_at(part, now);
    if (part.harm.clause.empty()) continue;
    const Time bad_at = std::max(part.ledger.lost_at(), part.overdue_at);
    const RequestLedger::Sum recent = part.ledger.sum(now, RequestLedger::kSpread);
    const bool is_served = part.ledger.served_at() > bad_at && recent.served >= 2 * recent.lost;
    if (is_served || now - bad_at >= kForgottenAfter) {
      part = {.usual_wait = part.usual_wait, .used_at = now, .moved_at = part.moved_at};
    } else {
      found[name] = part.harm;
    }
  }
  return found;
}

}  // namespace fettle::core
