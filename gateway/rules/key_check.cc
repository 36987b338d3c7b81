#include "gateway/rules/key_check.h"

#include <algorithm>
#include <utility>

namespace fettle::gateway {
namespace {

std::string hash_of_key(Outside& outside, const RequestHead& head, std::string_view guarded) {
  std::string all(guarded);
  for (const Header& one : head.headers) {
    if (is_word(one.name, "authorization") || is_word(one.name, "x-api-key")) {
      all += "\n" + one.name + ":" + one.value;
    }
  }
  return outside.keyed_hash(all);
}

RequestHead head_for_check(RequestHead head, std::string_view guarded) {
  head.method = "GET";
  head.target = guarded;
  head.websocket = false;
  std::erase_if(head.headers,
                [](const Header& one) { return is_word(one.name.substr(0, 8), "content-"); });
  return head;
}

}  // namespace

bool KeyCheck::is_accepted(Service& service, const RequestHead& head, std::string_view guarded) {
  const Time* const at = service.accepted_keys.find(hash_of_key(service.outside(), head, guarded));
  return at != nullptr && service.outside().now() - *at < kAcceptedFor;
}

KeyCheck::KeyCheck(Services& services, Service& service, const RequestHead& head,
                   std::string_view guarded, std::function<void(Result)> done)
    : service_(service.shared_from_this()),
      head_(head_for_check(head, guarded)),
      key_(hash_of_key(service.outside(), head, guarded)),
      done_(std::move(done)),
      owner_{.may_keep = [](const ServerQuery& query,
                            std::size_t /*more*/) { return query.text.size() <= kAlwaysKeptBytes; },
             .ended = [this](ServerQuery& query) { ended(query); }},
      began_(services.now()),
      tick_(std::make_shared<std::function<void()>>([this] { review(); })) {
  ++service.key_checks;
  ask();
  services.each_tick(tick_);
}

/// The servers in traffic come first.
void KeyCheck::ask() {
  asked_at_ = service_->outside().now();
  std::erase_if(queries_, [](const auto& one) { return !one.second->runs(); });
  for (const bool serves : {true, false}) {
    for (const auto& server : service_->pool.servers) {
      if (queries_.size() == kAskedMax || (!serves && !queries_.empty())) break;
      const bool fits = serves ? server->is_usable() && !server->is_stalled()
                               : server->is_reachable() && server->admin != Admin::Maint;
      if (!fits || queries_.contains(server->config.name)) continue;
      auto& query = queries_[server->config.name];
      query = std::make_unique<ServerQuery>(service_->outside(), server->config, head_, owner_);
      query->open();
    }
  }
}

/// A server that lacks the guarded path is another engine. A 429 or a 5xx may come from a proxy. An
/// unknown engine that has never refused a key may simply fail at that path, which clears only this
/// request.
void KeyCheck::ended(ServerQuery& query) {
  constexpr std::uint16_t kRedirect = 300, kWrongMethod = 405;
  const std::uint16_t got = query.response.status;
  if ((got >= status::kOk && got < kRedirect) || got == status::kNotFound || got == kWrongMethod ||
      got == status::kNotImplemented) {
    service_->accepted_keys.put(key_, service_->outside().now());
    return conclude(Result::Accepted);
  }
  if (got == status::kNoKey) service_->has_refused_a_key = true;
  const std::string& engine = service_->config()->engine;
  const bool has_keys = service_->has_refused_a_key || engine == "vllm" || engine == "llamacpp";
  if (query.was_sent && got != status::kTooMany && got <= status::kServerError) {
    if (!has_keys) return conclude(Result::Accepted);
    if (got != 0 && got != status::kServerError && std::exchange(refusal_, &query) == nullptr)
      refused_at_ = service_->outside().now();
  }
  const bool all_ended =
      std::ranges::none_of(queries_, [](const auto& one) { return one.second->runs(); });
  if (refusal_ != nullptr && all_ended) conclude(Result::Refused);
}

void KeyCheck::review() {
  const Time now = service_->outside().now();
  if (refusal_ != nullptr) {
    if (now - refused_at_ >= kOthersWithin) conclude(Result::Refused);
    return;
  }
  if (now >= service_->waits_until(began_)) return conclude(Result::NoServer);
  if (now - asked_at_ >= kOthersWithin) ask();
}

void KeyCheck::cancel() {
  if (std::exchange(tick_, nullptr)) --service_->key_checks;
  for (const auto& [server, query] : queries_) query->close();
}

void KeyCheck::conclude(Result result) {
  cancel();
  done_(result);
}

}  // namespace fettle::gateway
