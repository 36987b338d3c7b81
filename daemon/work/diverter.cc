#include "daemon/work/diverter.h"

#include <algorithm>
#include <utility>

#include "core/model/declared.h"
#include "daemon/common/log.h"

namespace fettle::daemon {
namespace {

/// An order that failed is repeated after this time.
constexpr core::Duration kRetryAfter = std::chrono::seconds(1);

using directors::weight_to_restore;

/// To the rest of Fettle, a diverted server is in traffic as before.
void show_as_diverted(core::ServerLook& server, std::uint32_t weight) {
  server.weight = weight;
  server.view.diverted = true;
  if (!std::exchange(server.out_by_weight, false)) return;
  server.view.why_not.clear();
  server.view.sends = server.view.admin == core::ServerAdmin::Ready;
}

}  // namespace

Diverter::Diverter(directors::DirectorContext context, HeldFile& held, const core::AllowList& allow,
                   std::function<void()> changed)
    : context_(context), held_(held), allow_(allow), changed_(std::move(changed)) {
  for (const auto& [key, servers] : held.held()) {
    for (const auto& [name, server] : servers) {
      if (server.diverted_from > 0) entries_[{key, name}].weight = server.diverted_from;
    }
  }
}

Diverter::~Diverter() { *alive_ = false; }

void Diverter::want(Servers servers) {
  wanted_ = std::move(servers);
  std::erase_if(overruled_, [this](const Place& place) { return !is_wanted(place); });
}

void Diverter::set_led(bool led) {
  if (std::exchange(led_, led) && !led) led_until_ = io::Loop::now() + kLeaderlessFor;
}

std::set<directors::DirectorKey> Diverter::places() const {
  std::set<directors::DirectorKey> keys;
  for (const auto& [place, entry] : entries_) keys.insert(place.first);
  return keys;
}

bool Diverter::is_wanted(const Place& place) const {
  const auto servers = wanted_.find(place.first);
  const bool led = led_ || io::Loop::now() < led_until_;
  return led && servers != wanted_.end() && servers->second.contains(place.second);
}

bool Diverter::may_begin(const Place& place, const core::ServerLook& server) const {
  const core::KindSpec* kind = directors::find_kind(place.first.first);
  return led_ && server.view.admin == core::ServerAdmin::Ready && server.weight > 0 &&
         busy_ < kOrdersAtOnce && !entries_.contains(place) && !overruled_.contains(place) &&
         kind != nullptr &&
         core::allows(allow_, kind->allow, core::used_on_host(*kind, place.first.second));
}

void Diverter::find_revived(const directors::DirectorKey& key, const directors::Survey& survey) {
  for (auto next = former_.lower_bound({key, ""});
       next != former_.end() && next->first.first == key;) {
    const auto one = next++;
    auto& [place, former] = *one;
    const auto server = survey.servers.find(place.second);
    const bool is_new = std::exchange(former.process, survey.process) != survey.process;
    if (server != survey.servers.end() && server->second.weight > 0) continue;
    if (server != survey.servers.end() && is_new) {
      entries_[place].weight = former.weight;
      held_.diverted(key, place.second, former.weight);
    }
    former_.erase(one);
  }
  // An older copy of the load balancer's file may bring a diversion back too.
  if (!survey.marks_diversions) return;
  for (const auto& [name, server] : survey.servers) {
    if (server.weight > 0 || entries_.contains({key, name})) continue;
    entries_[{key, name}].weight = server.view.weight;
    held_.diverted(key, name, server.view.weight);
  }
}

/// On a loop of its own, because the work loop does not run any more. The held file keeps each
/// entry, for the next start or a release, and these find nothing left to do.
void Diverter::end_all() {
  if (entries_.empty()) return;
  io::Loop loop;
  io::Resolver resolver(loop);
  const core::Time deadline = io::Loop::now() + kOrderTimeout;
  for (auto& [place, entry] : entries_) {
    entry.director.reset();
    const auto director = directors::make(place.first.first, place.first.second,
                                          {.loop = loop,
                                           .resolver = resolver,
                                           .files = context_.files,
                                           .allow = &allow_,
                                           .container_socket = context_.container_socket,
                                           .gateway_socket = context_.gateway_socket});
    if (!director || io::Loop::now() >= deadline) continue;
    std::optional<core::ServerLook> server;
    (*director)->survey(false, deadline - io::Loop::now(),
                        [&](const Result<directors::Survey>& survey) {
                          if (const auto state = (*director)->server_in(survey, place.second))
                            server = state->server;
                          loop.stop();
                        });
    loop.run();
    if (!server || server->weight > 0 || server->view.weight == 0) continue;
    (*director)->set_weight(place.second, weight_to_restore(entry.weight, *server),
                            std::max(deadline - io::Loop::now(), core::Duration{0}),
                            [&loop](const Status& /*status*/) { loop.stop(); });
    loop.run();
  }
  wanted_.clear();
}

std::vector<std::string> Diverter::polled(const directors::DirectorKey& key,
                                          directors::Survey& survey, core::Time began) {
  find_revived(key, survey);
  std::vector<std::string> overruled;
  for (auto next = entries_.lower_bound({key, ""});
       next != entries_.end() && next->first.first == key;) {
    const auto one = next++;
    const auto& [place, entry] = *one;
    const auto server = survey.servers.find(place.second);
    const bool there = server != survey.servers.end();
    const bool by_file =
        there && server->second.view.weight == 0 && entry.began_in != survey.process;
    const bool zero = there && server->second.weight == 0 && !by_file;
    if (zero) show_as_diverted(server->second, entry.weight);
    if (entry.busy || began <= entry.settled) continue;
    if (zero) {
      if (is_wanted(place) || busy_ >= kOrdersAtOnce) continue;
      order(place, weight_to_restore(entry.weight, server->second), "");
      continue;
    }
    // Another process has only forgotten the diversion, and an agent check is no operator.
    if (there && !server->second.view.steered && entry.process == survey.process &&
        is_wanted(place)) {
      log::info("diversion.overruled server=" + place.second + ": somebody changed its weight");
      overruled_.insert(place);
      overruled.push_back(place.second);
    }
    if (there && !by_file) former_[place] = {entry.weight, survey.process};
    held_.diverted(key, place.second, 0);
    entries_.erase(one);
  }
  const auto wanted = wanted_.find(key);
  if (wanted == wanted_.end()) return overruled;
  for (const std::string& name : wanted->second) {
    const auto server = survey.servers.find(name);
    if (server == survey.servers.end() || !may_begin({key, name}, server->second)) continue;
    begin({key, name}, server->second, survey.process);
  }
  return overruled;
}

void Diverter::begin(const Place& place, const core::ServerLook& server,
                     const std::string& process) {
  Entry& entry = entries_[place];
  former_.erase(place);
  entry.weight = server.weight;
  entry.began_in = process;
  entry.busy = true;
  ++busy_;
  held_.diverted(place.first, place.second, server.weight);
  held_.when_saved([this, place, process, alive = alive_](bool saved) {
    if (!*alive) return;
    Entry& noted = entries_.at(place);
    noted.busy = false;
    --busy_;
    noted.settled = io::Loop::now() + (saved ? core::Duration{0} : kRetryAfter);
    if (saved && is_wanted(place)) order(place, 0, process);
  });
}

void Diverter::order(const Place& place, std::optional<std::uint32_t> weight,
                     const std::string& process) {
  Entry& entry = entries_.at(place);
  auto made = directors::make(place.first.first, place.first.second, context_);
  if (!made) return;  // it was made for the poll with the same options
  entry.director = std::move(*made);
  entry.process.clear();
  entry.busy = true;
  ++busy_;
  const auto done = [this, place, process](const Status& status) {
    Entry& ordered = entries_.at(place);
    ordered.busy = false;
    --busy_;
    ordered.settled = io::Loop::now() + (status ? core::Duration{0} : kRetryAfter);
    const std::string what = process.empty() ? "diversion.ended" : "diversion.began";
    if (!status) {
      log::warn(what + ".failed server=" + place.second + ": " + status.error().what);
      return;
    }
    log::info(what + " server=" + place.second);
    ordered.process = process;
    changed_();
  };
  entry.director->set_weight(place.second, weight, kOrderTimeout, done);
}

}  // namespace fettle::daemon
