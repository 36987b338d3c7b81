#include "gateway/rules/intake.h"

#include <algorithm>
#include <array>
#include <tuple>
#include <utility>

#include "base/text.h"
#include "core/model/doctors_mark.h"
#include "core/model/ip_range.h"
#include "gateway/formats/json_spans.h"
#include "gateway/protocol/model_name.h"
#include "gateway/rules/forwarding.h"

namespace fettle::gateway {
namespace {

/// A server would take it for another path than the one that was matched.
bool may_escape(std::string_view path) {
  const std::string lower = lower_case(std::string(path));
  constexpr std::array kTricks{"..", "//", "\\", ";", "%2e", "%2f", "%5c", "%25"};
  return std::ranges::any_of(kTricks, [&](const char* trick) { return lower.contains(trick); });
}

bool matches(std::string_view pattern, std::string_view path) {
  if (!pattern.ends_with('*')) return pattern == path;
  pattern.remove_suffix(1);
  return path.starts_with(pattern) && !may_escape(path);
}

/// Of a request about a model whose body has no `model`. Empty: it is no such request.
std::string model_asked_about(std::string_view path, std::string_view body) {
  constexpr std::string_view kModelPath = "/v1/models/";
  constexpr std::size_t kAskedBytesMax = 1024;
  if (path == "/api/show") {
    return spans::text_of(spans::member(body, "name")).substr(0, kAskedBytesMax);
  }
  if (!path.starts_with(kModelPath)) return "";
  std::string name(path.substr(kModelPath.size(), kAskedBytesMax));
  for (std::size_t at = name.find('%'); at != std::string::npos; at = name.find('%', at + 1)) {
    if (is_word(name.substr(at, 3), "%2f")) name.replace(at, 3, "/");
  }
  return name;
}

/// How a service has a model; the later, the better.
enum class Offer : std::uint8_t { None, Listed, Declared, ListedAndUp, DeclaredAndUp };

Offer offer_of(const Service& service, const std::string& model) {
  if (lists_model(service.config()->models, model)) {
    return service.pool.has_usable() ? Offer::DeclaredAndUp : Offer::Declared;
  }
  Offer offer = Offer::None;
  for (const auto& server : service.pool.servers) {
    if (!lists_model(server->config.models, model)) continue;
    if (server->is_usable()) return Offer::ListedAndUp;
    offer = Offer::Listed;
  }
  return offer;
}

}  // namespace

Intake::Intake(Services& services, const std::string& listener, RequestHead head,
               ClientPort& client)
    : services_(services),
      listener_(listener),
      trace_(std::make_shared<Trace>(services.requests(), head, client)),
      client_(*trace_) {
  Route route = route_of(head.method, head.path());
  request_.emplace(
      Request{.head = std::move(head), .route = std::move(route), .kept = services.kept()});
  begin();
}

bool Intake::passes_at(const Service& service) const {
  const Route& route = request_->route;
  const std::string& engine = service.config()->engine;
  // Specs from before LM Studio had a profile call it `generic`.
  const bool fits_engine = route.engine.empty() || route.engine == engine ||
                           (route.engine == "lmstudio" && engine == "generic");
  return is_transparent_ || (route.is != Route::Is::Closed && fits_engine) ||
         std::ranges::any_of(service.config()->paths, [this](const std::string& pattern) {
           return matches(pattern, request_->head.path());
         });
}

void Intake::begin() {
  const std::vector<Service*> services = services_.at(listener_);
  const RequestHead& head = request_->head;
  is_transparent_ = services.size() == 1 && services.front()->config()->transparent;
  const bool reads = head.method == "GET" || head.method == "HEAD";
  if (reads && head.path() == kReadyPath) {
    if (core::is_loopback(head.peer)) services_.departure.note_follower();
    if (!services_.departure.is_ready()) return refuse_with(refusal_for_maintenance());
    request_.reset();
    return respond(client_, status::kOk, R"({"status":"ready"})");
  }
  if (reads && head.path() == "/health") {
    if (std::ranges::none_of(services, [](const Service* one) { return one->pool.has_usable(); })) {
      return refuse_with(services.size() == 1 ? services.front()->refusal(Lost::NoServer)
                                              : refusal_for(Lost::NoServer));
    }
    if (!is_transparent_) {
      request_.reset();
      return respond(client_, status::kOk, R"({"status":"ok"})");
    }
  }
  if (services.empty()) return refuse_with(refusal_for(Lost::NoServer));
  if (std::ranges::none_of(services, [this](const Service* one) { return passes_at(*one); })) {
    constexpr std::size_t kShownBytes = 100;
    return refuse_with({status::kForbidden, "path_not_allowed",
                        head.method + " " + printable(head.path().substr(0, kShownBytes)) +
                            " is not an inference request, so the gateway does not pass it. An "
                            "operator can allow it by `traffic.paths`, or by `fettle up --path`."},
                       RefusalReason::PathNotAllowed);
  }
  for (const Service* service : services) {
    body_max_ = std::max(body_max_, service->config()->body_max);
  }
  prepare_for_node(request_->head, *services.front()->config(),
                   request_->route.is == Route::Is::Closed);
}

void Intake::body(std::string_view bytes) {
  if (exchange_) return exchange_->upload(bytes, false);
  if (!request_) return;
  std::string& body = request_->body;
  body += bytes;
  request_->kept.set(body.capacity());
  if (body.size() <= kAlwaysKeptBytes || waits_for_key_) return;
  // Of a body that is too large anyway, the beginning may name the model.
  const bool has_beginning = body.size() > std::min<std::uint64_t>(body_max_, kMiB);
  if (has_beginning && request_->head.length.value_or(body.size()) > body_max_) {
    if (try_to_pass()) return;
    // OpenAI's Python SDK names the model after the messages.
    if (std::exchange(body_max_, kBodyBytesMax) == kBodyBytesMax) {
      return refuse_with(
          {status::kTooLarge, "model_not_found",
           "Several models are served here. A request of this size must name its `model` in its "
           "first MiB."},
          RefusalReason::TooLarge);
    }
  }
  if (!retry_) make_room();
}

/// Room for all of the body is taken at once. So the body is not copied as it grows, and uploads
/// that each have a part cannot wait for each other.
void Intake::make_room() {
  const MemoryBudget& memory = services_.memory();
  std::size_t capacity = capacity_wanted();
  if (keeps_ && reserve(capacity, memory.for_keeping())) return;
  if (std::exchange(keeps_, false) && try_to_pass()) return;
  if (capacity <= request_->body.capacity()) return;
  if (!request_->head.length) {
    capacity = std::max(capacity, std::min<std::size_t>(body_max_, memory.for_keeping() / 2));
  }
  if (!reserve(capacity, memory.for_reading())) wait_for_memory(capacity);
}

std::size_t Intake::capacity_wanted() const {
  const std::string& body = request_->body;
  const std::optional<std::uint64_t>& length = request_->head.length;
  if (length && *length <= body_max_) return *length;
  if (length) return std::min<std::uint64_t>(*length, kMiB + kBacklogBytes);
  const std::size_t after_a_read = body.size() + kBacklogBytes;
  return after_a_read <= body.capacity() ? body.capacity() : 2 * after_a_read;
}

/// False: the use of memory would be above `total_max`. Room that it has taken is not asked again.
bool Intake::reserve(std::size_t capacity, std::size_t total_max) {
  std::string& body = request_->body;
  const bool has_it = capacity <= body.capacity();
  if (has_it && std::exchange(has_reserved_, true)) return true;
  if (request_->kept.total_with(std::max(capacity, body.capacity())) > total_max) return false;
  has_reserved_ = true;
  if (has_it) return true;
  std::string larger;  // the body's own reserve() might take twice as much
  larger.reserve(capacity);
  larger.append(body).swap(body);
  request_->kept.set(body.capacity());
  return true;
}

/// Unprotected. False: what has come does not show the service yet.
bool Intake::try_to_pass() {
  read_facts();
  if (choose(services_.at(listener_)) == nullptr && request_->facts.model.empty()) return false;
  hand_over(false);
  return true;
}

void Intake::wait_for_memory(std::size_t capacity) {
  if (capacity > services_.memory().for_reading()) {
    return refuse_with(refusal_for_memory(), RefusalReason::NoMemory);
  }
  client_.hold_upload(true);
  retry_ = std::make_shared<std::function<void()>>(
      [this, capacity, until = services_.now() + kMemoryWithin] {
        if (reserve(capacity, services_.memory().for_reading())) return stop_waiting();
        if (services_.now() >= until) refuse_with(refusal_for_memory(), RefusalReason::NoMemory);
      });
  services_.each_tick(retry_);
}

void Intake::stop_waiting() {
  if (std::exchange(retry_, nullptr)) client_.hold_upload(false);
}

void Intake::read_facts() {
  request_->facts = read_request(request_->route.api,
                                 value_of(request_->head.headers, "content-type"), request_->body);
  std::string& model = request_->facts.model;
  if (model.empty()) model = model_asked_about(request_->head.path(), request_->body);
}

/// False: the request is for one server.
bool Intake::merge_lists() {
  if (request_->route.is != Route::Is::ModelList || request_->head.websocket) return false;
  std::vector<Service*> services = services_.at(listener_);
  std::erase_if(services, [this](const Service* one) { return !passes_at(*one); });
  // `fettle doctor --through` waits for the report of an attempt.
  const bool is_doctor =
      value_of(request_->head.headers, "user-agent").contains(core::kDoctorsMark);
  if (is_doctor || !request_->body.empty() || !ModelListing::is_needed(services)) return false;
  for (Service* service : services) {
    if (checks_key(*service, [this] { complete(); })) return true;
  }
  listing_ = std::make_unique<ModelListing>(services_, services, request_->head, client_,
                                            [this] { hand_over(true); });
  return true;
}

void Intake::complete() {
  if (exchange_) return exchange_->upload("", true);
  is_complete_ = true;
  if (!request_ || waits_for_key_ || merge_lists()) return;
  read_facts();
  hand_over(keeps_);
}

/// For a request that ends in the check of its key: the service records it like any other.
std::shared_ptr<Exchange> Intake::leave_to(Service& service) {
  exchange_ = service.add(*std::move(request_), trace_);
  request_.reset();
  return exchange_;
}

/// True: the request waits for a check of its key, and `then` follows if that is accepted.
bool Intake::checks_key(Service& service, std::function<void()> then) {
  const RequestHead& head = request_->head;
  const std::string_view guarded =
      key_check_for(service.config()->engine, head.method, head.target);
  if (guarded.empty() || is_transparent_ || KeyCheck::is_accepted(service, head, guarded))
    return false;
  const auto has_passed = [&](const auto& check) { return &check->service() == &service; };
  if (std::ranges::any_of(key_checks_, has_passed)) return false;
  if (service.key_checks >= kKeyChecksMax) {
    leave_to(service)->fail(Lost::NoServer);
    return true;
  }
  const auto done = [this, &service, then = std::move(then),
                     holds = !is_complete_](KeyCheck::Result result) {
    waits_for_key_ = false;
    if (holds) client_.hold_upload(false);
    if (result == KeyCheck::Result::Accepted) return then();
    if (result == KeyCheck::Result::NoServer) return leave_to(service)->fail(Lost::NoServer);
    const RefusalReason why = RefusalReason::KeyRefused;
    trace_->refused(services_.count_refusal(listener_, why), why,
                    key_checks_.back()->refusal_status());
    request_.reset();
    key_checks_.back()->relay_refusal(client_);
  };
  waits_for_key_ = true;
  if (!is_complete_) client_.hold_upload(true);
  key_checks_.push_back(std::make_unique<KeyCheck>(services_, service, head, guarded, done));
  return true;
}

Service* Intake::choose(const std::vector<Service*>& services) const {
  const Request& request = *request_;
  if (services.size() == 1) return passes_at(*services.front()) ? services.front() : nullptr;
  // A POST without `model`, such as one to `/tokenize`, could be meant for any of them.
  const bool any_will_do = request.facts.model.empty() && request.head.method != "POST";
  Service* best = nullptr;
  std::tuple<bool, bool, Offer, bool, bool> best_fit;
  for (Service* service : services) {
    const Offer offer = offer_of(*service, request.facts.model);
    const bool has_model = offer != Offer::None;
    const bool has_stored = service->stored.find(request.stored_id()) != nullptr;
    const bool takes_any = service->config()->models.empty();
    if (!passes_at(*service) || !(has_model || has_stored || takes_any || any_will_do)) continue;
    const std::tuple fit(has_model, has_stored, offer, takes_any, service->pool.has_usable());
    if (best != nullptr && fit <= best_fit) continue;
    best = service;
    best_fit = fit;
  }
  return best;
}

void Intake::hand_over(bool whole) {
  stop_waiting();
  request_->whole = whole;
  trace_->names_model(request_->facts.model);
  Service* service = choose(services_.at(listener_));
  if (service == nullptr) {
    return refuse_with({status::kNotFound, "model_not_found",
                        "The request names no `model` that is served here. GET /v1/models lists "
                        "them."},
                       RefusalReason::ModelNotFound);
  }
  if (checks_key(*service, [this, whole] { hand_over(whole); })) return;
  if (service->config()->posts_are_work)
    request_->route = as_work(request_->route, request_->head.method, request_->head.path());
  request_->body.shrink_to_fit();
  request_->kept.set(request_->body.size());
  services_.note_request(*service);
  exchange_ = service->take(*std::move(request_), trace_);
  request_.reset();
  if (!whole && is_complete_) exchange_->upload("", true);
}

void Intake::refuse_with(const Refusal& refusal, RefusalReason why) {
  trace_->refused(services_.count_refusal(listener_, why), why, refusal.status);
  refuse_with(refusal);
}

void Intake::refuse_with(const Refusal& refusal) {
  stop_waiting();
  const Api api =
      request_->head.path().starts_with("/api/") ? Api::OllamaChat : request_->route.api;
  request_.reset();
  refuse(client_, api, refusal);
}

void Intake::client_caught_up() {
  if (exchange_ && !exchange_->is_done()) exchange_->client_caught_up();
}

void Intake::client_left() {
  retry_.reset();
  if (listing_) listing_->cancel();
  if (std::exchange(waits_for_key_, false)) {
    key_checks_.back()->cancel();
    leave_to(key_checks_.back()->service());
  }
  request_.reset();
  if (exchange_) exchange_->client_left();
}

}  // namespace fettle::gateway
