#include "daemon/work/director_watcher.h"

#include <algorithm>

#include "core/model/doctors_mark.h"
#include "daemon/common/log.h"

namespace fettle::daemon {

DirectorWatcher::DirectorWatcher(directors::DirectorContext context, Watches watches, Report report)
    : context_(context),
      watches_(std::move(watches)),
      report_(std::move(report)),
      logs_(context.loop, context.files,
            [this](const std::string& log, std::string_view line) { heard(log, line); }),
      timer_(context.loop) {}

DirectorWatcher::~DirectorWatcher() { *alive_ = false; }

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
    asking_ = false;
    watch(std::move(watches));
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
  core::Time due = now + kEvery;
  for (const auto& [service, watched] : watched_) {
    if (!watched.looking) due = std::min(due, watched.next());
  }
  timer_.start(std::max(due - now, core::Duration{0}), [this] { ask(); });
}

void DirectorWatcher::probed(const core::Sample& sample, core::Outcome counted) {
  for (auto& [service, watched] : watched_) {
    if (!watched.requests.probed(sample, counted)) continue;
    watched.due = watched.requests_due = core::Time{};
    arm();
  }
}

/// Takes over what is to be looked at; a director whose options stay keeps its past.
void DirectorWatcher::watch(std::vector<core::DirectorWatch> watches) {
  std::map<std::string, Watched> wanted;
  for (core::DirectorWatch& watch : watches) {
    const std::string service = watch.service;
    const auto old = watched_.find(service);
    const bool same = old != watched_.end() && old->second.watch.kind == watch.kind &&
                      old->second.watch.options == watch.options;
    Watched watched;
    if (same) {
      watched = std::move(old->second);
    } else if (auto director = directors::make(watch.kind, watch.options, context_)) {
      watched.director = std::move(*director);
    } else {
      log::error("director.refused: " + service + ": " + director.error().what);
      continue;
    }
    watched.requests.watch(watch, io::Loop::now());
    watched.watch = std::move(watch);
    wanted.emplace(service, std::move(watched));
  }
  watched_ = std::move(wanted);
  std::set<std::string> logs;
  for (const auto& [service, watched] : watched_) logs.insert(watched.log);
  logs_.keep(logs);
}

void DirectorWatcher::look_at(const std::string& service, Watched& watched, Index applied) {
  const core::Time now = io::Loop::now();
  const bool closely = watched.watch.closely || watched.requests.suspects();
  const bool requests = watched.requests.needs_requests() && watched.requests_due <= now;
  watched.looking = true;
  watched.due = now + (closely ? kCloselyEvery : kEvery);
  watched.director->survey(
      requests, kLookTimeout,
      [this, service, applied, now, requests](const Result<directors::Survey>& survey) {
        Watched& looked = watched_.at(service);
        const core::Time ended = io::Loop::now();
        const core::Duration rest = (ended - now) * kRest;
        looked.rested = ended + std::min<core::Duration>(rest, kEvery);
        if (requests) looked.requests_due = ended + rest;
        seen(service, applied, now, survey);
      });
}

void DirectorWatcher::seen(const std::string& service, Index applied, core::Time began,
                           const Result<directors::Survey>& survey) {
  Watched& watched = watched_.at(service);
  watched.looking = false;
  core::DirectorView view;
  if (survey) {
    if (looked_) {
      looked_(directors::director_key(watched.watch.kind, watched.watch.options), *survey, began);
    }
    const std::string before = watched.requests.unheard();
    const core::UserRequests::Log log = read_log(watched, survey->process);
    view = watched.requests.take(*survey, log, began, io::Loop::now());
    if (watched.requests.is_deaf()) logs_.renew(watched.log);
    const std::string& unheard = watched.requests.unheard();
    if (unheard != before && !unheard.empty()) {
      log::warn("requests.unheard service=" + service + ": " + unheard);
    }
  } else {
    view = watched.requests.failed(survey.error().what, began);
  }
  view.seen = applied;
  report_({{service, std::move(view)}});
  arm();
}

/// Sees to it that the requests of a service are heard, if its director writes them somewhere.
core::UserRequests::Log DirectorWatcher::read_log(Watched& watched, const std::string& process) {
  const auto log = watched.director->request_log(process);
  if (!log) return {.problem = log.error().what};
  if (!*log || !hears_) return {};
  watched.log = (*log)->path;
  return {.path = watched.log, .problem = logs_.read(**log)};
}

void DirectorWatcher::heard(const std::string& log, std::string_view line) {
  for (auto& [service, watched] : watched_) {
    if (watched.log != log) continue;
    const auto request = watched.director->read_request(line);
    if (!request) continue;
    watched.requests.heard(*request, io::Loop::now());
    if (std::string mark = core::doctors_mark(line); !mark.empty()) watched.mark = std::move(mark);
  }
}

std::map<std::string, api::RequestsHeard> DirectorWatcher::requests_heard() const {
  std::map<std::string, api::RequestsHeard> all;
  for (const auto& [service, watched] : watched_) {
    all[service] = {.count = watched.requests.heard(),
                    .problem = watched.requests.unheard(),
                    .mark = watched.mark};
  }
  return all;
}

core::UsersSay DirectorWatcher::users_say(const std::string& node) const {
  for (const auto& [service, watched] : watched_) {
    if (watched.watch.servers.contains(node)) {
      return watched.requests.say(node, io::Loop::now());
    }
  }
  return {.why = "no director of its service is here"};
}

}  // namespace fettle::daemon
