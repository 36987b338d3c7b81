// Happy path: a chance pause → the first voter in order without a link of ours → TLS (the voter may
// make it wait) → hello → its hello → up → frames both ways, pings.
// Failures: refused, another name than the certificate's, another cluster, an older generation, no
// turn at a voter that is overrun, silence. Each gives the voter up for now: the one whose failure
// is the oldest comes next, after a pause.
#include "daemon/agent/uplinks.h"

#include <algorithm>

#include "base/bytes.h"
#include "daemon/common/identity.h"
#include "daemon/common/log.h"

namespace fettle::daemon {

std::vector<wire::Voter> in_order_of(const std::string& agent, std::vector<wire::Voter> voters) {
  const auto weight = [&](const wire::Voter& voter) {
    return Rng{stable_hash(agent + "/" + voter.name)}.next();
  };
  std::ranges::sort(voters, {},
                    [&](const wire::Voter& voter) { return std::pair(weight(voter), voter.name); });
  return voters;
}

Uplinks::Link::Link(io::Loop& loop) : reader(wire::kVersion, wire::kFrameBytesMax), timer(loop) {}

Uplinks::Uplinks(io::Loop& loop, std::shared_ptr<io::TlsContext> tls, std::string self,
                 std::uint64_t seed, UplinkEvents events)
    : loop_(loop),
      tls_(std::move(tls)),
      self_(std::move(self)),
      rng_(seed),
      events_(std::move(events)),
      resolver_(loop) {
  for (auto& link : links_) link = std::make_unique<Link>(loop);
}

Uplinks::~Uplinks() { *alive_ = false; }

std::string Uplinks::pack(const wire::Frame& frame, std::uint32_t level) const {
  return io::make_frame(wire::kVersion, wire::to_bytes(frame, level));
}

core::Duration Uplinks::by_chance(core::Duration within) {
  const auto most = static_cast<std::uint64_t>(within.count());
  return core::Duration{static_cast<std::int64_t>(rng_.between(0, most))};
}

void Uplinks::set_voters(std::vector<wire::Voter> voters) {
  voters_ = in_order_of(self_, std::move(voters));
  std::erase_if(failures_, [this](const auto& one) {
    return std::ranges::find(voters_, one.first, &wire::Voter::name) == voters_.end();
  });
  if (!std::exchange(started_, true)) {
    for (auto& link : links_) open_soon(*link, kJitter);
    return;
  }
  for (auto& link : links_) {
    const bool named = std::ranges::find(voters_, link->voter, &wire::Voter::name) != voters_.end();
    if (link->stream != nullptr && !named) {
      lost(*link, "it is no voter any more");
    } else if (link->stream == nullptr && !link->timer.active()) {
      open_soon(*link, kJitter);  // there was no voter for it before
    }
  }
}

void Uplinks::set_configured(const std::vector<wire::Voter>& voters) {
  for (const wire::Voter& voter : voters)
    addresses_.set_alternative(voter.name, voter.address, true);
}

const Uplinks::Link* Uplinks::find(const std::string& voter) const {
  for (const auto& link : links_) {
    if (link->up && link->voter == voter) return link.get();
  }
  return nullptr;
}

bool Uplinks::up(const std::string& voter) const { return find(voter) != nullptr; }

void Uplinks::ask_time() {
  for (auto& link : links_) {
    if (link->up && link->pings.ask()) link->stream->write(pack(link->pings.next(io::Loop::now())));
  }
}

void Uplinks::give_up(const std::string& voter, const std::string& why) {
  for (auto& link : links_) {
    if (link->up && link->voter == voter) lost(*link, why);
  }
}

bool Uplinks::send(const std::string& voter, const wire::Frame& frame) {
  const Link* link = find(voter);
  if (link == nullptr) return false;
  link->stream->write(pack(frame, link->level));
  return true;
}

std::vector<std::string> Uplinks::voters() const {
  std::vector<std::string> names;
  for (const wire::Voter& voter : voters_) names.push_back(voter.name);
  return names;
}

std::vector<std::string> Uplinks::voters_up() const {
  std::vector<std::string> names;
  for (const wire::Voter& voter : voters_) {
    if (up(voter.name)) names.push_back(voter.name);
  }
  return names;
}

std::optional<double> Uplinks::rtt_ms(const std::string& voter) const {
  const Link* link = find(voter);
  return link == nullptr ? std::nullopt : link->rtt_ms;
}

/// Of those without a link of ours: the first that did not fail, else the one that failed longest
/// ago. Null: there is none.
const wire::Voter* Uplinks::choose() const {
  const wire::Voter* best = nullptr;
  core::Time best_failure;
  for (const wire::Voter& voter : voters_) {
    const bool taken = std::ranges::any_of(links_, [&](const auto& link) {
      return link->stream != nullptr && link->voter == voter.name;
    });
    if (taken) continue;
    const auto failed = failures_.find(voter.name);
    const core::Time failure = failed == failures_.end() ? core::Time{} : failed->second;
    if (best != nullptr && failure >= best_failure) continue;
    best = &voter;
    best_failure = failure;
  }
  return best;
}

void Uplinks::open_soon(Link& link, core::Duration within) {
  link.timer.start(by_chance(within), [this, &link] { open(link); });
}

void Uplinks::open(Link& link) {
  const wire::Voter* voter = choose();
  if (voter == nullptr) return;  // until set_voters() names another
  link.voter = voter->name;
  link.stream = std::make_unique<io::Stream>(loop_);  // holds its place while the name is looked up
  const io::Stream* opening = link.stream.get();
  const core::Address at = addresses_.to_dial(voter->name, voter->address);
  resolver_.resolve(at.host, at.port,
                    [this, &link, opening, alive = alive_](Result<io::SockAddress> address) {
                      if (!*alive || link.stream.get() != opening) return;
                      if (address) return dial(link, *address);
                      lost(link, address.error().what);
                    });
}

void Uplinks::dial(Link& link, const io::SockAddress& address) {
  link.reader = io::FrameReader(wire::kVersion, wire::kFrameBytesMax);
  link.pings = {};
  link.stream->connect_tcp(
      address,
      {.on_open =
           [this, &link] {
             ++handshakes_;
             link.timer.start(kSilenceMax,
                              [this, &link] { lost(link, "it does not introduce itself"); });
             link.stream->write(pack(events_.hello()));
           },
       .on_data =
           [this, &link](std::string_view bytes) {
             const io::Stream* read_from = link.stream.get();
             const Status read = link.reader.feed(bytes, [&](std::string_view payload) {
               heard(link, payload);
               return link.stream.get() == read_from;
             });
             if (!read) lost(link, read.error().what);
           },
       .on_end =
           [this, &link](io::End end, const std::string& text) {
             lost(link, std::string(to_string(end)) + ": " + text);
           },
       .on_client_hello = {}},
      kOpenTimeout, tls_, link.voter, wire::kAgentProtocol);
}

void Uplinks::heard(Link& link, std::string_view payload) {
  auto frame = wire::frame_in(payload);
  if (!frame) return lost(link, frame.error().what);
  link.heard = io::Loop::now();
  if (const auto* pong = std::get_if<wire::Pong>(&*frame)) {
    if (!link.pings.answered_by(*pong)) return;
    link.rtt_ms = static_cast<double>(link.heard.ns - pong->sent_ns) / 1e6;
    if (link.pings.owed()) link.stream->write(pack(link.pings.next(io::Loop::now())));
    if (pong->now) events_.on_time(*pong->now, core::Time{pong->sent_ns});
  } else if (const auto* refusal = std::get_if<wire::Refused>(&*frame)) {
    log::warn("link.refused_by peer=" + link.voter + ": " + refusal->why);
    lost(link, "it refuses this agent: " + refusal->why);
  } else if (const auto* hello = std::get_if<wire::Hello>(&*frame)) {
    if (!link.up) greeted(link, *hello);
  } else if (link.up) {
    events_.on_frame(link.voter, std::move(*frame));
  }
}

void Uplinks::greeted(Link& link, const wire::Hello& hello) {
  if (hello.facts.name != link.voter) return lost(link, "it says it is " + hello.facts.name);
  if (const Status own = certifies(*link.stream, hello, core::MemberRole::Voter); !own) {
    return lost(link, own.error().what);
  }
  if (const Status good = events_.on_hello(hello); !good) return lost(link, good.error().what);
  link.up = true;
  link.level = hello.facts.level;
  link.pause = kPauseMin;
  failures_.erase(link.voter);
  log::info("link.up peer=" + link.voter);
  link.stream->write(pack(link.pings.next(io::Loop::now())));
  link.timer.start_repeating(kPingEvery, [this, &link] { beat(link); });
  events_.on_up(link.voter);
}

void Uplinks::beat(Link& link) {
  const core::Time now = io::Loop::now();
  if (now - link.heard > kSilenceMax) {
    return lost(link, "silent for " + core::to_string(kSilenceMax));
  }
  link.stream->write(pack(link.pings.next(now)));
}

/// A link that was up is replaced soon; after failures in a row the pauses grow.
void Uplinks::lost(Link& link, const std::string& why) {
  const bool was_up = std::exchange(link.up, false);
  const std::string voter = link.voter;
  const auto old = std::shared_ptr<io::Stream>(std::move(link.stream));
  // Its callback may be the caller: it goes on the loop's next turn.
  if (old != nullptr) {
    old->reset();
    loop_.post([old] {});
  }
  failures_[voter] = io::Loop::now();
  if (was_up) {
    log::warn("link.down peer=" + voter + ": " + why);
    open_soon(link, kJitter);
    return events_.on_down(voter);
  }
  log::debug("link.failed peer=" + voter + ": " + why);
  addresses_.dial_failed(voter);
  const core::Duration half = link.pause / 2;
  link.timer.start(half + by_chance(half), [this, &link] { open(link); });
  link.pause = std::min(pause_max_, link.pause * 2);
}

}  // namespace fettle::daemon
