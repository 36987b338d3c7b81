#include "core/detect/versions.h"

#include <algorithm>
#include <cmath>
#include <initializer_list>

namespace fettle::core {
namespace {

constexpr double kRareIfWell =
    0.02;                        // so many requests fail, or are slow, of a version that is well
constexpr double kPast = 50;     // as many answers as the old version's past weighs
constexpr double kSpread = 1.5;  // its share may be higher than was seen by so many deviations
constexpr double kHalf = 0.5;    // of the answers of a version that is slower
constexpr double kWorstShare = 0.98;  // nothing could be worse
constexpr double kPermille = 1000;
constexpr double kMuchShorter = 2;  // a quarter, as log2
constexpr std::size_t kNewest = 50, kOldest = 1000;
constexpr std::size_t kComparable = 20;  // answers of a server, until its difference counts

/// Of the answers that were added, the newest first: those of the worst accident.
class Burst {
 public:
  explicit Burst(Duration lasts) : lasts_(lasts) {}
  void add(Time at, bool bad) {
    window_.emplace_back(at, bad);
    ++(bad ? now_.bad : now_.good);
    while (window_.front().first - at > lasts_) {
      --(window_.front().second ? now_.bad : now_.good);
      window_.pop_front();
    }
    if (now_.bad > worst_.bad) worst_ = now_;
  }
  double bad() const { return worst_.bad; }
  double good() const { return worst_.good; }

 private:
  struct Count {
    double bad = 0, good = 0;
  };
  Duration lasts_;
  std::deque<std::pair<Time, bool>> window_;
  Count now_, worst_;
};

}  // namespace

void VersionJudge::watch(const std::map<std::string, bool>& fresh, const CompareSpec& compare,
                         Time at) {
  sending_.reset();
  const bool judges = std::ranges::any_of(fresh, [](const auto& server) { return server.second; });
  if (judges_ && !judges) begin_anew();  // whatever serves now is the old version
  if (compare != compare_) {
    for (Group& group : groups_) group[Sides::Here].clear();
  }
  judges_ = judges;
  compare_ = compare;
  std::erase_if(servers_, [&](const auto& server) { return !fresh.contains(server.first); });
  for (const auto& [name, is_fresh] : fresh) {
    Server& server = servers_[name];
    if (server.own.has_value() == is_fresh) continue;
    server.own = is_fresh ? std::optional<std::size_t>(0) : std::nullopt;
    server.counts_from = at + compare.warm_up;
    changed_at_ = at;
  }
}

void VersionJudge::serves(const std::string& name, bool sends, Time at) {
  sending_.reset();
  const auto server = servers_.find(name);
  if (server == servers_.end()) return;
  const bool returns = sends && !server->second.sends;
  server->second.sends = sends;
  if (!returns) return;
  server->second.counts_from = at + compare_.warm_up;
  if (server->second.own) server->second.own = 0;
}

bool VersionJudge::is_compared(const std::string& name, Time at) const {
  const auto server = servers_.find(name);
  return server != servers_.end() && server->second.own && server->second.sends &&
         at >= server->second.counts_from;
}

void VersionJudge::begin_anew() {
  groups_ = {};
  things_.clear();
  ends_.clear();
  old_load_ = {};
  timed_ = false;
  for (auto& [name, server] : servers_) server.beside = {};
}

const VersionJudge::Sending& VersionJudge::sending() const {
  if (sending_) return *sending_;
  sending_ = Sending{0, 0};
  for (const auto& [name, server] : servers_) {
    if (server.sends) ++(server.own ? sending_->fresh : sending_->old);
  }
  return *sending_;
}

VersionJudge::Load VersionJudge::load() const {
  const std::size_t sends = sending().old + sending().fresh;
  if (ends_.size() < kCounted) return {.servers = sends};
  const double seconds = std::chrono::duration<double>(ends_.back() - ends_.front()).count();
  return {double(kCounted) / std::max(seconds, 1e-3), sends};
}

/// Than the old version was when it served: longer answers need no other reason.
bool VersionJudge::is_busier() const {
  const Load now = load();
  return old_load_.rate == 0 || now.servers < old_load_.servers ||
         now.rate > old_load_.rate * kBusier;
}

std::optional<double> VersionJudge::longer(const Server& server, const ThingId& id,
                                           Duration took) const {
  const auto thing = things_.find(id);
  if (thing == things_.end() || thing->second.took.count < kKnown) return std::nullopt;
  const Pace& beside = server.beside[id.second == kAnySize ? 1 : 0];
  return noticed(took) - thing->second.took.now - (beside.count < kComparable ? 0 : beside.now);
}

/// Compared with answers of about its size, and with all: another version may write another form.
std::optional<bool> VersionJudge::is_slow(const Server& server, const EndedRequest& request) const {
  const double from = std::log2(double(compare_.latency_permille) / kPermille);
  if (request.took == Duration{0} || (server.own && !tells_of_speed())) return std::nullopt;
  if (request.ending == Ending::Whole) {
    const auto beside_size = longer(server, {request.kind, size_of(request.bytes)}, request.took);
    const auto beside_all = longer(server, {request.kind, kAnySize}, request.took);
    if (!beside_size || !beside_all) return std::nullopt;
    return std::min(*beside_size, *beside_all) > from;
  }
  // How large its answer would have been is not known: it must be slow for each size.
  bool known = false;
  auto thing = things_.lower_bound({request.kind, kAnySize});
  for (; thing != things_.end() && thing->first.first == request.kind; ++thing) {
    const auto more = longer(server, thing->first, request.took);
    if (more && *more <= from) return std::nullopt;
    known = known || more;
  }
  return known ? std::optional(true) : std::nullopt;
}

VersionJudge::Seen VersionJudge::look(const Server& server, const EndedRequest& request,
                                      Time at) const {
  Seen seen{.at = at, .client = request.client};
  const bool whole = request.ending == Ending::Whole;
  if (whole || request.ending == Ending::Left) seen[Worse::Slower] = is_slow(server, request);
  if (request.ending == Ending::Left) return seen;
  if (request.ending != Ending::Repeated)
    seen[Worse::TurnsAway] = request.ending == Ending::Refused;
  if (request.ending != Ending::Refused) seen[Worse::Fails] = !whole;
  const auto thing = things_.find({request.kind, kAnySize});
  if (whole && thing != things_.end() && thing->second.bytes.count >= kKnown) {
    const double size = std::log2(double(request.bytes) + 1);
    seen[Worse::Shorter] = size < thing->second.bytes.now - kMuchShorter;
  }
  return seen;
}

void VersionJudge::learn(Server& server, const EndedRequest& request, Time at) {
  timed_ = true;
  for (const int size : {size_of(request.bytes), kAnySize}) {
    const ThingId id{request.kind, size};
    if (!things_.contains(id) && things_.size() >= kThingsMax) {
      // Those that were asked for once go first: a path can be spelled in many ways.
      things_.erase(std::ranges::min_element(things_, {}, [](const auto& thing) {
        return std::pair(thing.second.took.count >= kKnown, thing.second.at);
      }));
    }
    Thing& thing = things_[id];
    thing.at = at;
    Pace& beside = server.beside[size == kAnySize ? 1 : 0];
    const double took = noticed(request.took);
    const double usual = thing.took.now;
    thing.took.follow(took - (beside.count < kComparable ? 0 : beside.now), kNewest);
    if (thing.took.count > kKnown) beside.follow(took - usual, kOldest);
    thing.bytes.follow(std::log2(double(request.bytes) + 1), kOldest);
  }
}

/// Of a busy service only some of each second are kept: what lies within kBurst proves nothing.
void VersionJudge::keep(std::deque<Seen>& kept, std::size_t most, const Seen& seen) {
  constexpr Duration kSecond = std::chrono::seconds(1);
  const std::size_t each = most / std::size_t(3 * kBurst / kSecond);
  if (kept.size() >= each && seen.at - kept[kept.size() - each].at < kSecond) return;
  if (kept.size() == most) kept.pop_front();
  kept.push_back(seen);
}

void VersionJudge::ended(const std::string& name, const EndedRequest& request, Time at) {
  const auto found = servers_.find(name);
  if (request.ending == Ending::NoWord || found == servers_.end()) return;
  Server& server = found->second;
  newest_ = at;
  ends_.push_back(at);
  if (ends_.size() > kCounted) ends_.pop_front();
  if (!new_serves()) old_load_ = load();
  if (server.own && at - request.took < server.counts_from) return;
  const Sides::Side side = server.own ? Sides::Here : Sides::There;
  const Seen seen = look(server, request, at);
  if (std::ranges::none_of(seen.bad, [](const auto& bad) { return bad.has_value(); })) return;
  if (server.own) ++*server.own;
  auto& kept = groups_[request.speaks ? 1 : 0][side];
  keep(kept, server.own ? kKept : kOldKept, seen);
  const bool timed = request.ending == Ending::Whole && request.took > Duration{0};
  if (!server.own && timed) learn(server, request, at);
}

/// Of the old version's answers: by all that is known of it, and `spread` deviations more.
double VersionJudge::share(const Group& group, Worse worse, double spread) const {
  double bad = kRareIfWell * 10, all = 10;
  for (const Seen& seen : group[Sides::There]) {
    if (!seen[worse]) continue;
    ++all;
    if (*seen[worse]) ++bad;
  }
  const double found = bad / all;
  return std::max(found + spread * std::sqrt(found * (1 - found) / all), kRareIfWell);
}

VersionJudge::Proof VersionJudge::proof(const Group& group, Worse worse) const {
  const auto& old = group[Sides::There];
  if (old.size() < kOldMin) return {};
  const double usual = share(group, worse, kSpread);
  const double seldom = share(group, worse, 0);
  const bool in_half = worse == Worse::Slower || worse == Worse::Shorter;
  Sides sides;
  for (const Seen& seen : old) {
    if (seen[worse] == false) sides.add_earlier(seen.client);
  }
  Burst burst(kBurst);
  const auto strength = [&](double past, const Burst& accident) {
    const double old_bad = sides.bad(Sides::There);
    const double was = (old_bad + past * kPast) / (old_bad + sides.good(Sides::There) + kPast);
    const double more = was + std::max(double(compare_.errors) / 100, was / 2);
    const double is = in_half ? std::max(more, kHalf) : more;
    if (is > kWorstShare) return 0.0;
    const double bad = std::max(0.0, sides.bad(Sides::Here) - accident.bad());
    return likelier(bad, bad + sides.good(Sides::Here) - accident.good(), is, was);
  };
  Proof found;
  auto beside = old.rbegin();
  for (auto seen = group[Sides::Here].rbegin(); seen != group[Sides::Here].rend(); ++seen) {
    const std::optional<bool>& bad = (*seen)[worse];
    if (!bad) continue;
    found.known = true;
    sides.add(Sides::Here, seen->client, *bad);
    burst.add(seen->at, *bad);
    for (; beside != old.rend() && beside->at >= seen->at; ++beside) {
      if ((*beside)[worse]) sides.add(Sides::There, beside->client, *(*beside)[worse]);
    }
    if (*bad) found.worse = std::max(found.worse, strength(usual, burst));
  }
  found.all = strength(seldom, Burst(kBurst));
  return found;
}

Compared VersionJudge::weigh(const Group& group) const {
  const Proof fails = proof(group, Worse::Fails);
  const Proof refuses = proof(group, Worse::TurnsAway);
  const Proof slower = proof(group, Worse::Slower);
  const Proof shorter = proof(group, Worse::Shorter);
  if (fails.worse >= kProof) return Compared::Fails;
  if (refuses.worse >= kProof) return Compared::Refuses;
  if (slower.worse >= kProofOfSlow) return Compared::Slower;
  if (shorter.worse >= kProofOfSlow) return Compared::Shorter;
  const auto alike = [](const Proof& proof) { return proof.known && proof.all <= -kAlike; };
  const bool in_form = !timed_ || ((!tells_of_speed() || alike(slower)) && alike(shorter));
  return alike(fails) && alike(refuses) && in_form ? Compared::Alike : Compared::Unknown;
}

Compared VersionJudge::weigh_all() const {
  const Compared engine = weigh(groups_[1]);
  const Compared others = weigh(groups_[0]);
  if (is_worse(engine) || is_worse(others)) return std::max(engine, others);
  const bool asked = !groups_[1][Sides::There].empty() || !groups_[1][Sides::Here].empty();
  return each_was_heard() ? (asked ? engine : others) : Compared::Unknown;
}

bool VersionJudge::each_was_heard() const {
  return std::ranges::none_of(servers_, [](const auto& entry) {
    const Server& server = entry.second;
    return server.own && server.sends && *server.own < kEach;
  });
}

Compared VersionJudge::said(Time at) {
  if (!judges_) return said_ = Compared::Quiet;
  if (at - changed_at_ < kSettles) return said_ = Compared::Unknown;
  if (!newest_ || *newest_ < changed_at_) return said_ = Compared::Quiet;
  if (at - weighed_at_ < kEvery) return said_;
  weighed_at_ = at;
  return said_ = weigh_all();
}

}  // namespace fettle::core
