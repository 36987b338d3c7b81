#include "gateway/rules/service.h"

#include <algorithm>
#include <ranges>
#include <set>
#include <utility>

namespace fettle::gateway {
namespace {

/// One part of a walk during which the map may change.
void in_turn(const auto& exchanges, auto& next, std::size_t count, const auto& visit) {
  auto one = exchanges.lower_bound(next);
  for (; one != exchanges.end() && count > 0; ++one, --count) visit(*one->second);
  next = one == exchanges.end() ? std::remove_cvref_t<decltype(next)>() : one->first;
}

}  // namespace

Service::Service(Outside& outside, std::uint64_t& attempt_ids)
    : outside_(outside),
      attempt_ids_(attempt_ids),
      suspicions_until_(outside.now() + Suspicions::kValidFor) {}

void Service::configure(ServiceConfig config) {
  std::map<std::string, std::shared_ptr<Server>> old;
  for (const auto& server : std::exchange(former_, {})) old[server->config.name] = server;
  std::set<const Server*> listed;
  for (const auto& server : std::exchange(pool.servers, {})) {
    listed.insert(server.get());
    old[server->config.name] = server;
  }
  const auto checked = [weak = weak_from_this()] {
    if (const auto service = weak.lock()) {
      service->checked_ = true;
      service->wake();
    }
  };
  for (const ServerConfig& wanted : config.servers) {
    const auto known = old.extract(wanted.name);
    auto server = known ? known.mapped() : std::make_shared<Server>(wanted, outside_, checked);
    if (!listed.contains(server.get())) server->admin = wanted.starts_as;
    server->config = wanted;
    pool.servers.push_back(std::move(server));
  }
  for (auto& [name, server] : old) former_.push_back(std::move(server));
  config_ = std::make_shared<const ServiceConfig>(std::move(config));
  wake();
}

void Service::suspect(const Suspicions& suspicions) {
  const auto set_of = [](const auto& names) { return std::set(names.begin(), names.end()); };
  const auto stalled = set_of(suspicions.stalled);
  const auto dead = set_of(suspicions.dead);
  const auto slow = set_of(suspicions.slow);
  const auto failing = set_of(suspicions.failing);
  const auto full = set_of(suspicions.full);
  const auto batching = set_of(suspicions.batching);
  const auto preparing = set_of(suspicions.preparing);
  const auto avoided = set_of(suspicions.avoided);
  const auto spare = set_of(suspicions.spare);
  const auto starting = set_of(suspicions.starting);
  const auto asleep = set_of(suspicions.asleep);
  for (const Servers* servers : {&pool.servers, &former_}) {
    for (const auto& server : *servers) {
      const std::string& name = server->config.name;
      const auto loaded = suspicions.loaded.find(name);
      server->judge({.stalled = stalled.contains(name),
                     .dead = dead.contains(name),
                     .slow = slow.contains(name),
                     .failing = failing.contains(name),
                     .has_queue = full.contains(name),
                     .batches = batching.contains(name),
                     .prepares = preparing.contains(name),
                     .loaded = loaded == suspicions.loaded.end() ? std::nullopt
                                                                 : std::optional(loaded->second),
                     .avoided = avoided.contains(name),
                     .spare = spare.contains(name),
                     .starts = starting.contains(name),
                     .sleeps = asleep.contains(name)});
      for (const std::uint64_t id : suspicions.dropped) {
        const auto attempt = server->running.find(id);
        if (attempt == server->running.end()) continue;
        attempt->second->is_dropped = true;
        watch(attempt->second->exchange());
      }
    }
  }
  recovering_ = suspicions.recovering;
  repair_takes_ = suspicions.repair_takes;
  stopped_ = suspicions.stopped;
  starts_in_ = suspicions.starts_in;
  suspicions_until_ = outside_.now() + Suspicions::kValidFor;
  checked_ = checked_ || !stalled.empty() || !dead.empty() || !failing.empty();
  wake();
}

std::vector<std::shared_ptr<Exchange>> Service::all() const {
  std::vector<std::shared_ptr<Exchange>> all;
  all.reserve(exchanges_.size());
  for (const auto& [number, exchange] : exchanges_) all.push_back(exchange);
  return all;
}

void Service::end_attempts_at(const Server& server) {
  const auto death = pool.find(server.config.name)->hung();
  for (const auto& exchange : all()) exchange->end_attempts_at(server, death);
}

std::size_t Service::end_requests(const std::string& id) {
  auto ended = all();
  std::erase_if(ended, [&](const auto& one) { return one->trace().id() != id; });
  for (const auto& exchange : ended) exchange->fail(Lost::Ended);
  return ended.size();
}

void Service::fail_all(Lost why) {
  for (const auto& exchange : all()) exchange->fail(why);
}

ServiceStatus Service::status(bool with_traffic) const {
  ServiceStatus status{
      .listen = config_->listen, .requests = requests_, .saved = saved_, .lost = lost_};
  for (const auto& server : pool.servers) {
    status.servers.push_back(server->status());
    if (with_traffic) status.servers.back().traffic = server->traffic;
  }
  if (with_traffic) status.traffic = meter.totals;
  status.open = exchanges_.size();
  status.spells = harm.spells(outside_.now());
  status.waiting = static_cast<std::uint64_t>(
      std::ranges::count_if(watched_ | std::views::values, &Exchange::waits_for_server));
  return status;
}

void Service::list_attempts(std::uint64_t& next, std::size_t count,
                            std::vector<RunningAttempt>& into) const {
  const Time now = outside_.now();
  in_turn(exchanges_, next, count, [&](const Exchange& one) { one.list_attempts(into, now); });
}

std::shared_ptr<Exchange> Service::add(Request request, std::shared_ptr<Trace> client) {
  auto exchange =
      std::make_shared<Exchange>(*this, ++taken_, std::move(request), std::move(client));
  exchanges_.emplace(exchange->number, exchange);
  return exchange;
}

std::shared_ptr<Exchange> Service::take(Request request, std::shared_ptr<Trace> client) {
  auto exchange = add(std::move(request), std::move(client));
  exchange->begin();
  return exchange;
}

void Service::tick() {
  if (suspicions_until_ && outside_.now() >= *suspicions_until_) {
    suspect({});
    suspicions_until_.reset();
  }
  std::erase_if(former_, [](const auto& server) { return server.use_count() == 1; });
  in_turn(exchanges_, next_calm_, (exchanges_.size() / kCalmTicks) + 1,
          [this](Exchange& one) { watch(one); });
  checked_ = true;
  worked_bytes_ = 0;
  settle();
}

bool Service::is_at_rest() const {
  return is_idle() && !is_maintained() && std::ranges::all_of(pool.servers, &Server::is_at_rest);
}

bool Service::yields() {
  if (worked_bytes_ < kBodyBytesInOneTurn) return false;
  if (std::exchange(has_yielded_, true)) return true;
  outside_.in_next_turn([weak = weak_from_this()] {
    if (const auto service = weak.lock()) {
      service->worked_bytes_ = 0;
      service->has_yielded_ = false;
      service->checked_ = true;
      service->wake();
    }
  });
  return true;
}

void Service::wake() {
  if (std::exchange(woken_, true)) return;
  outside_.later([weak = weak_from_this()] {
    if (const auto service = weak.lock()) {
      service->woken_ = false;
      service->settle();
    }
  });
}

void Service::settle() {
  const Time now = outside_.now();
  pool.set_unattended(!suspicions_until_);
  if (pool.has_usable()) {
    no_server_since_.reset();
  } else if (!no_server_since_) {
    no_server_since_ = now;
  }
  pool.doubt_lost_hosts();
  const bool is_tick = std::exchange(checked_, false);
  if (is_tick) {
    tick_exchanges(now);
    sort_queue();
  }
  serve_queue(is_tick);
  for (const Servers* servers : {&pool.servers, &former_}) {
    for (const auto& server : *servers) server->tick(config_->health_path);
  }
  discarded_.clear();
}

/// A walk over thousands of requests would delay the events of all others.
void Service::tick_exchanges(Time now) {
  for (const Servers* servers : {&pool.servers, &former_}) {
    for (const auto& server : *servers) {
      if (!server->is_stalled() && !server->sheds_requests() && !server->is_silent(now) &&
          !server->judged().starts)
        continue;
      in_turn(server->running, server->next_watched, kStrandedInOneTick,
              [this](const Attempt& one) { watch(one.exchange()); });
    }
  }
  for (const auto& [number, exchange] : std::vector(watched_.begin(), watched_.end())) {
    if (yields()) return;
    exchange->tick(now);
    if (exchange->is_calm()) watched_.erase(number);
  }
}

/// A request's place changes when a fault at which it ran is decided.
void Service::sort_queue() {
  for (auto entry = queue_.begin(); entry != queue_.end();) {
    const auto one = entry++;
    const Exchange& exchange = *one->second;
    if (exchange.is_queued() && exchange.place_in_queue() == one->first) continue;
    if (exchange.is_queued()) queue_.emplace(exchange.place_in_queue(), one->second);
    queue_.erase(one);
  }
}

/// This runs for each request that comes or ends, so it must not walk a long queue then.
void Service::serve_queue(bool whole) {
  std::size_t stayed = 0;
  for (auto entry = queue_.begin(); entry != queue_.end();) {
    if ((stayed == kPassedOverMax && !whole) || yields()) return;
    Exchange& exchange = *entry->second;
    const std::size_t behind = queue_.size() - stayed - 1;
    exchange.try_to_start(behind < Replay::kInLineMax);
    if (exchange.is_queued()) ++stayed;
    entry = exchange.is_queued() ? std::next(entry) : queue_.erase(entry);
  }
}

std::string& Service::scratch() {
  scratch_.clear();
  return scratch_;
}

void Service::queue(Exchange& exchange) {
  queue_.emplace(exchange.place_in_queue(), exchanges_.at(exchange.number));
  watch(exchange);
  wake();
}

/// If nothing is on its way, a long outage does not make each new request wait in vain.
Time Service::waits_until(Time since) const {
  if (stopped_) return since;
  const Duration wait = config_->wait;
  if (!recovering_) return std::min(since, no_server_since_.value_or(since)) + wait;
  if (config_->wait_is_fixed) return since + wait;
  const Duration with_margin = repair_takes_.value_or(kRepairAwaitedMax) * 3 / 2;
  return since + std::max(wait, std::min(with_margin, kRepairAwaitedMax));
}

bool Service::is_maintained() const {
  return config_->maintained_until_ms != 0 &&
         std::cmp_less(outside_.wall_now().ms, config_->maintained_until_ms);
}

Refusal Service::refusal(Lost why) const {
  if (why == Lost::Shutdown && is_maintained()) return refusal_for_maintenance();
  return why == Lost::NoServer && stopped_ ? refusal_for_stop(starts_in_) : refusal_for(why);
}

Replay::Part Service::part_in(const std::shared_ptr<const Fault>& fault, const Attempt& attempt) {
  if (!replay.has_judged(attempt, *fault)) {
    std::vector<const Attempt*> replays{&attempt};
    for (const auto& [number, exchange] : exchanges_) {
      for (const auto& one : exchange->attempts()) {
        if (one->earlier_lead && one->sent && one->server == attempt.server &&
            one.get() != &attempt)
          replays.push_back(one.get());
      }
    }
    replay.judge(replays, fault, pool.servers.size() > 1);
  }
  return replay.part_of(attempt);
}

void Service::discard(std::unique_ptr<Attempt> attempt) {
  discarded_.emplace_back(std::move(attempt));
  wake();
}

void Service::count(RequestResult result, std::string_view reason) {
  ++requests_;
  if (result == RequestResult::Saved) ++saved_[std::string(reason)];
  if (result == RequestResult::Lost) ++lost_[std::string(reason)];
}

void Service::finished(Exchange& exchange, std::optional<RescueReport> rescue) {
  watched_.erase(exchange.number);
  discarded_.push_back(std::move(exchanges_.extract(exchange.number).mapped()));
  wake();
  if (!rescue) return count(RequestResult::Ok, "");
  const auto name = std::visit([](auto one) { return name_of(one); }, rescue->result);
  count(std::holds_alternative<Saved>(rescue->result) ? RequestResult::Saved : RequestResult::Lost,
        name);
  rescue->service = config_->name;
  outside_.report(*std::move(rescue));
}

}  // namespace fettle::gateway
