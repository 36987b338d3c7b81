#include "daemon/work/director_watcher.h"

#include <algorithm>
#include <random>

#include "core/model/declared.h"
#include "core/model/doctors_mark.h"
#include "daemon/common/log.h"

namespace fettle::daemon {
namespace {

/// Some nodes are out of traffic, all the others were bad, and now one of those has recovered.
/// `servers`: by node, as the load balancer last showed them.
bool ends_outage(const std::map<std::string, core::ServerView>& servers,
                 const core::DirectorWatch& before, const core::DirectorWatch& now) {
  bool some_are_out = false;
  bool one_recovered = false;
  for (const auto& [node, server] : servers) {
    if (server.admin != core::ServerAdmin::Ready) {
      some_are_out = true;
    } else if (!before.bad.contains(node)) {
      return false;
    } else if (!now.bad.contains(node)) {
      one_recovered = true;
    }
  }
  return some_are_out && one_recovered;
}

/// The next regular poll. It comes with the loop's other work of each second.
core::Time next_second(core::Time now) {
  return io::rounded_up(now + std::chrono::milliseconds(2), DirectorWatcher::kEvery);
}

}  // namespace

DirectorWatcher::DirectorWatcher(directors::DirectorContext context, Watches watches, Report report)
    : context_(context),
      watches_(std::move(watches)),
      report_(std::move(report)),
      logs_(context.loop, context.files,
            [this](const std::string& log, std::string_view line) { heard(log, line); }),
      timer_(context.loop),
      pruner_(context),
      salt_(std::random_device{}()) {}

DirectorWatcher::~DirectorWatcher() { *alive_ = false; }

void DirectorWatcher::leave() {
  timer_.stop();
  asking_ = true;  // so that nothing sets the timer again
  for (auto& [service, watched] : watched_) watched.director->leave();
}

void DirectorWatcher::look() {
  for (auto& [service, watched] : watched_) watched.due = core::Time{};
  ask();
}

/// Asks what is to be looked at, then begins what is due. A question that gets lost is asked again.
void DirectorWatcher::ask() {
  asking_ = true;
  timer_.start(kEvery, [this] { ask(); });
  watches_([this, alive = alive_](Index applied, std::vector<core::DirectorWatch> watches) {
    if (!*alive) return;
    watch(std::move(watches));
    asking_ = false;
    const core::Time now = io::Loop::now();
    for (auto& [service, watched] : watched_) {
      if (!watched.looking && watched.next() <= now) look_at(service, watched, applied);
    }
    arm();
  });
}

/// Sets the timer to the first look that is due; there may be a new director by kEvery.
void DirectorWatcher::arm() {
  if (asking_) return;
  const core::Time now = io::Loop::now();
  core::Time due = next_second(now);
  for (const auto& [service, watched] : watched_) {
    if (!watched.looking) due = std::min(due, watched.next());
  }
  timer_.start(std::max(due - now, core::Duration{0}), [this] { ask(); });
}

void DirectorWatcher::probed(const core::Sample& sample, core::Outcome counted) {
  for (auto& [service, watched] : watched_) {
    if (watched.requests.probed(sample, counted)) hasten(watched);
    if (watched.gateway == nullptr || !watched.watch.servers.contains(sample.node)) continue;
    watched.gateway->probed(sample, counted);
  }
}

void DirectorWatcher::doubted(const std::string& node) {
  for (auto& [service, watched] : watched_) {
    if (watched.requests.doubted(node, io::Loop::now())) hasten(watched);
  }
}

void DirectorWatcher::divert_by(Diverter& diverter, Hurry hurry) {
  diverter_ = &diverter;
  hurry_ = std::move(hurry);
}

/// A large service keeps its rest: there a poll is work for the load balancer.
void DirectorWatcher::hasten(Watched& watched) {
  constexpr std::size_t kSmall = 64;
  watched.due = watched.requests_due = core::Time{};
  if (watched.watch.servers.size() <= kSmall) watched.rested = core::Time{};
  arm();
}

void DirectorWatcher::call_probes(Watched& watched) {
  for (const auto& [probe, gap] : watched.requests.take_calls()) {
    if (hurry_) hurry_(probe.first, gap, probe.second);
  }
}

/// A load balancer that has left the spec is polled until its diverted servers are given back.
void DirectorWatcher::add_abandoned(std::vector<core::DirectorWatch>& watches) const {
  std::set<directors::DirectorKey> abandoned = diverter_->places();
  for (const core::DirectorWatch& watch : watches) {
    if (!abandoned.empty()) abandoned.erase(directors::director_key(watch.kind, watch.options));
  }
  for (const auto& [kind, options] : abandoned) {
    const std::string name = " " + std::to_string(watches.size());  // of no service
    watches.push_back({.service = name, .kind = kind, .options = options});
  }
}

/// Takes over what is to be looked at; a director whose options stay keeps its past.
void DirectorWatcher::watch(std::vector<core::DirectorWatch> watches) {
  std::erase_if(watches, [](const core::DirectorWatch& watch) { return watch.kind.empty(); });
  if (traffic_ != nullptr) traffic_->watch(watches);
  if (diverter_ != nullptr) add_abandoned(watches);
  std::map<std::string, Watched> wanted;
  Diverter::Servers diverted;
  std::size_t kept = 0;
  for (core::DirectorWatch& watch : watches) {
    const std::string service = watch.service;
    const auto old = watched_.find(service);
    const bool same = old != watched_.end() && old->second.watch.kind == watch.kind &&
                      old->second.watch.options == watch.options;
    Watched watched;
    if (same) {
      watched = std::move(old->second);
      ++kept;
    } else if (auto director = directors::make(watch.kind, watch.options, context_)) {
      watched.director = std::move(*director);
      if (old != watched_.end()) old->second.requests.record().forget_balancer();
      watched.requests = core::UserRequests(records_);
      std::random_device random;
      watched.offers = core::EndOffers(std::uniform_int_distribution<std::uint64_t>()(random));
    } else {
      log::error("director.refused: " + service + ": " + director.error().what);
      continue;
    }
    watch.diverts = watch.diverts && directors::find_kind(watch.kind)->can.weights;
    if (!directors::find_kind(watch.kind)->can.ends) watch.hung.clear();
    if (!same || watch.servers != watched.watch.servers) {
      watched.director->expect(service, watch.servers);
    }
    follow_containers(watched, watch);
    watched.requests.watch(watch, io::Loop::now());
    watched.deaths.watch(watch, io::Loop::now());
    for (const std::string& node : watch.diverted) {
      const auto server = watch.servers.find(node);
      if (server == watch.servers.end()) continue;
      diverted[directors::director_key(watch.kind, watch.options)].insert(server->second);
    }
    if (watch.diverted != watched.watch.diverted) hasten(watched);
    if (ends_outage(watched.reported, watched.watch, watch)) {
      watched.director->forget_failures();
      hasten(watched);
    }
    watched.watch = std::move(watch);
    wanted.emplace(service, std::move(watched));
  }
  if (diverter_ != nullptr) diverter_->want(std::move(diverted));
  withdraw_from_unwanted(wanted);
  for (const auto& [service, old] : watched_) {
    if (!wanted.contains(service)) old.requests.record().forget_balancer();
  }
  const bool may_have_left = watched_.size() != kept;
  watched_ = std::move(wanted);
  if (may_have_left) records_->forget_unused();
  watch_gateways();
  std::set<std::string> logs;
  for (const auto& [service, watched] : watched_) logs.insert(watched.log);
  logs_.keep(logs);
}

/// A file that no service steers any more must not go on naming the containers of this moment.
void DirectorWatcher::withdraw_from_unwanted(const std::map<std::string, Watched>& wanted) {
  const auto file_of = [](const Watched& one) {
    return core::text_option(one.watch.options, "file");
  };
  std::erase_if(withdrawing_, [](const auto& one) { return one.second < io::Loop::now(); });
  for (auto& [service, old] : watched_) {
    if (!old.director || !old.director->withdraws() || !old.containers || old.containers->empty())
      continue;
    const auto is_same = [&](const auto& one) { return file_of(one.second) == file_of(old); };
    if (std::ranges::any_of(wanted, is_same)) continue;
    constexpr core::Duration kWithin = std::chrono::seconds(30);
    old.director->withdraw(false, kWithin, [](const Result<std::vector<std::string>>& notes) {
      for (const std::string& note : notes ? *notes : std::vector{notes.error().what}) {
        log::warn("director.withdrawn: " + note);
      }
    });
    withdrawing_.emplace_back(std::move(old.director), io::Loop::now() + kWithin);
  }
}

void DirectorWatcher::follow_containers(Watched& watched, const core::DirectorWatch& watch) {
  auto now = addresses_ == nullptr ? std::nullopt : addresses_->servers_of(watch);
  if (!now || *now == watched.containers) return;
  watched.containers = std::move(*now);
  watched.director->follow(*watched.containers);
  hasten(watched);
}

void DirectorWatcher::look_at(const std::string& service, Watched& watched, Index applied) {
  const core::Time now = io::Loop::now();
  // A gateway that starts without a list serves nobody until the next poll.
  const bool awaited = watched.gateway != nullptr && !watched.gateway->responds();
  const bool closely = watched.watch.closely || watched.requests.suspects() || awaited;
  const bool requests = watched.requests.needs_requests(now) && watched.requests_due <= now;
  watched.looking = true;
  watched.due = closely ? now + kCloselyEvery : next_second(now);
  watched.director->survey(
      requests, kLookTimeout,
      [this, service, applied, now, requests,
       director = watched.director.get()](Result<directors::Survey> survey) {
        const auto found = watched_.find(service);
        if (found == watched_.end() || found->second.director.get() != director) return;
        Watched& looked = found->second;
        const core::Time ended = io::Loop::now();
        const core::Duration rest = (ended - now) * kRest;
        const bool hastened = looked.due == core::Time{} && looked.rested == core::Time{};
        if (!hastened) looked.rested = ended + std::min<core::Duration>(rest, kEvery);
        if (requests) looked.requests_due = ended + rest;
        seen(service, applied, now, std::move(survey));
      });
}

void DirectorWatcher::seen(const std::string& service, Index applied, core::Time began,
                           Result<directors::Survey> survey) {
  Watched& watched = watched_.at(service);
  watched.looking = false;
  core::DirectorView view;
  if (survey) {
    note_abilities(watched, *survey);
    const auto key = directors::director_key(watched.watch.kind, watched.watch.options);
    if (diverter_ != nullptr) {
      for (const std::string& server : diverter_->polled(key, *survey, began)) {
        watched.requests.overruled(server, began);
      }
    }
    if (looked_) looked_(key, *survey, began);
    const std::string before = watched.requests.unheard();
    const core::UserRequests::Log log = read_log(watched, survey->process);
    view = watched.requests.take(*survey, log, began, io::Loop::now());
    if (watched.requests.is_deaf()) logs_.renew(watched.log);
    const std::string& unheard = watched.requests.unheard();
    if (unheard != before && !unheard.empty()) {
      log::warn("requests.unheard service=" + service + ": " + unheard);
    }
    end_hung_requests(service, watched, *survey);
  } else {
    watched.checked = {.unreachable = survey.error().what};
    view = watched.requests.failed(survey.error().what, began);
    view.down = survey.error().cause == ErrorCause::NotRunning;
  }
  if (watched.gateway != nullptr) {
    watched.gateway->polled(survey.has_value(), watched.requests.suspicions());
    if (survey) gateway_crashes_.polled(service, watched.gateway->last_reply());
    if (survey && survey->waiting > 0) ask_sleepers(watched);
    view.downtime = gateway_downtime(survey);
    view.left_until = watched.gateway->left_until();
    const directors::ServiceList& list = watched.gateway->list();
    watched.requests.record().parts.take_models(list.models, list.loaded);
  }
  if (traffic_ != nullptr)
    traffic_->polled(watched.watch, *watched.director, survey, watched.is_logged());
  view.seen = applied;
  view.hung = watched.offers.reports();
  view.deaths = watched.deaths.reports(io::Loop::now());
  if (!survey || watched.requests.has_traffic(began)) on_traffic_();
  call_probes(watched);
  // The extra polls for diversions need no report, unless they bring news for the group.
  const bool extra = next_second(began) == next_second(watched.reported_at) &&
                     watched.watch.diverts && !watched.watch.closely &&
                     !watched.requests.suspects() && !watched.requests.is_diverting() &&
                     watched.watch.diverted.empty() && view.servers == watched.reported;
  watched.due = std::min(watched.due, watched.requests.poll_due(began));
  if (!extra && !service.starts_with(' ')) {
    watched.reported_at = began;
    watched.reported = view.servers;
    report_({{service, std::move(view)}});
  }
  arm();
}

/// Makes this host's offers, and carries out one that the group has accepted.
void DirectorWatcher::end_hung_requests(const std::string& service, Watched& watched,
                                        const directors::Survey& survey) {
  const auto node = watched.offers.polled(watched.watch, survey, io::Loop::now());
  if (!node) return;
  const core::KindSpec& kind = *directors::find_kind(watched.watch.kind);
  const std::string place = core::used_on_host(kind, watched.watch.options);
  if (context_.allow != nullptr && !core::allows(*context_.allow, kind.allow, place)) {
    return watched.offers.finished(*node, "`allow` does not list " + place, io::Loop::now());
  }
  watched.looking = true;
  watched.director->end_requests(
      watched.watch.servers.at(*node), kLookTimeout, [this, service, node](const Status& status) {
        Watched& asked = watched_.at(service);
        asked.looking = false;
        asked.offers.finished(*node, status ? "" : status.error().what, io::Loop::now());
        hasten(asked);
      });
}

/// What a kind does not declare, it cannot tell, whatever its survey says.
void DirectorWatcher::note_abilities(Watched& watched, directors::Survey& survey) {
  const core::KindSpec& kind = *directors::find_kind(watched.watch.kind);
  survey.counts_running = survey.counts_running && kind.can.running;
  // A weight of 1 cannot be shared out, so weighted rollouts are refused.
  for (auto& [name, server] : survey.servers) {
    if (!kind.can.weights) server.view.weight = 1;
  }
  watched.checked = {.limits = directors::lost_guarantees(kind, survey, watched.is_logged()),
                     .warnings = survey.warnings,
                     .faults = survey.faults,
                     .confirmed = survey.confirmed};
  std::ranges::copy(survey.unknowns, std::back_inserter(watched.checked.limits));
}

/// Sees to it that the requests of a service are heard, if its director writes them somewhere.
core::UserRequests::Log DirectorWatcher::read_log(Watched& watched, const std::string& process) {
  const auto log = watched.director->request_log(process);
  if (!log) return {.problem = log.error().what};
  if (!*log || context_.only_reads) return {};
  watched.log = (*log)->path;
  return {.path = watched.log, .problem = logs_.read(**log)};
}

void DirectorWatcher::take_request(Watched& watched, const core::EndedRequest& request) {
  on_traffic_();
  watched.deaths.heard(request, io::Loop::now());
  if (watched.requests.heard(request, io::Loop::now())) hasten(watched);
  call_probes(watched);
}

void DirectorWatcher::heard(const std::string& log, std::string_view line) {
  if (heard_report(log, line)) return;
  for (auto& [service, watched] : watched_) {
    if (watched.log != log) continue;
    const auto request = watched.director->read_request(line);
    if (!request) continue;
    take_request(watched, *request);
    if (std::string mark = core::doctors_mark(line); !mark.empty()) watched.mark = std::move(mark);
  }
}

std::map<std::string, api::RequestsHeard> DirectorWatcher::requests_heard() const {
  std::map<std::string, api::RequestsHeard> all;
  for (const auto& [service, watched] : watched_) {
    api::RequestsHeard& heard = all[service] = watched.checked;
    heard.count = watched.requests.heard();
    heard.problem = watched.requests.unheard();
    heard.mark = watched.mark;
    if (watched.gateway != nullptr) watched.gateway->describe(heard);
  }
  return all;
}

core::UsersSay DirectorWatcher::users_say(const std::string& node) const {
  for (const auto& [service, watched] : watched_) {
    if (watched.watch.servers.contains(node)) {
      return watched.requests.say(node, io::Loop::now());
    }
  }
  return {.why = "no load balancer of its service is here"};
}

}  // namespace fettle::daemon
