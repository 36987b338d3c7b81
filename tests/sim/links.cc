#include "tests/sim/links.h"

#include <algorithm>

#include "tests/sim/world.h"

namespace fettle::sim {
namespace {

// Sooner than the daemon's, so that the short faults of a seed end links too.
constexpr Instant kBeat = milliseconds(150);
constexpr Instant kSilence = milliseconds(500);

template <typename... Frames>
bool is_one_of(const wire::Frame& frame) {
  return (std::holds_alternative<Frames>(frame) || ...);
}

bool may_go_astray(const wire::Frame& frame) {
  return is_one_of<wire::Raft, wire::Perform, wire::Cancel, wire::Answer, wire::Directors,
                   wire::Relay, wire::Ping, wire::Pong, wire::ReadIndex, wire::ReadIndexReply>(
      frame);
}

std::vector<std::string> names_in(const auto& connections) {
  std::vector<std::string> names;
  for (const auto& one : connections) names.push_back(one.first);
  return names;
}

}  // namespace

Links::Links(World& world, Host& host, group::LinkEvents events)
    : world_(world), host_(host), events_(std::move(events)), began_(host.clock()) {
  host_.later(kBeat, [this] { beat(); });
}

void Links::put(Packet::Kind kind, const std::string& to, const Connection& by,
                const wire::Frame& frame) {
  Packet packet{kind,     host_.name(),         by.number, host_.incarnation(),
                by.other, wire::to_bytes(frame)};
  may_go_astray(frame) ? world_.send(to, packet) : world_.stream(to, std::move(packet));
}

void Links::beat() {
  host_.later(kBeat, [this] { beat(); });
  for (const std::string& peer : names_in(out_)) {
    const auto out = out_.find(peer);
    if (out == out_.end()) continue;
    if (out->second.number != 0 && host_.clock() - out->second.heard > kSilence) lost(peer);
    dial(peer);
  }
  ask_time();
  for (const std::string& agent : agents()) {
    if (host_.clock() - in_.at(agent).heard > kSilence) drop_agent(agent, "it is silent");
  }
}

void Links::ask_time() {
  for (const auto& [peer, out] : out_) send(peer, wire::Ping{host_.time().ns});
}

void Links::set_peers(const std::vector<group::Peer>& peers) {
  for (const std::string& name : names_in(out_)) {
    if (std::ranges::find(peers, name, &group::Peer::name) != peers.end()) continue;
    const bool was_up = up(name);
    out_.erase(name);
    in_.erase(name);
    if (was_up) events_.on_down(name);
  }
  for (const group::Peer& peer : peers) {
    if (!out_.try_emplace(peer.name).second) continue;
    host_.later(Instant{0}, [this, name = peer.name] { dial(name); });
  }
}

/// Unless a connection is open.
void Links::dial(const std::string& peer) {
  const auto out = out_.find(peer);
  if (out == out_.end() || out->second.number != 0) return;
  out->second.number = world_.connect(host_.name(), peer);
  out->second.heard = host_.clock();
  if (out->second.number == 0) return events_.on_failed(peer);
  put(Packet::Kind::Dial, peer, {.number = out->second.number}, events_.hello());
}

void Links::breaks(const std::string& peer) {
  if (up(peer)) lost(peer);
}

void Links::lost(const std::string& peer) {
  const bool was_up = up(peer);
  out_.at(peer).number = 0;
  out_.at(peer).hello.reset();
  was_up ? events_.on_down(peer) : events_.on_failed(peer);
}

void Links::drop_where_not(const std::string& peer, const Check& right) {
  if (in_.contains(peer) && !right(*in_.at(peer).hello)) in_.erase(peer);
  if (!up(peer) || right(*hello(peer))) return;
  out_.at(peer).other.clear();
  lost(peer);
}

/// Raft's messages also pass a cut of the way back, which ends the link.
bool Links::send(const std::string& peer, const wire::Frame& frame) {
  const auto out = out_.find(peer);
  if (out == out_.end() || out->second.other.empty()) return false;
  if (up(peer) || is_one_of<wire::Raft>(frame)) put(Packet::Kind::Forth, peer, out->second, frame);
  return up(peer);
}

const wire::Hello* Links::hello(const std::string& peer) const {
  const auto out = out_.find(peer);
  return out == out_.end() || !out->second.hello ? nullptr : &*out->second.hello;
}

void Links::renew(const std::string& peer, const wire::Hello& hello) {
  if (up(peer)) out_.at(peer).hello = hello;
}

bool Links::send_to_agent(const std::string& agent, const wire::Frame& frame) {
  const auto in = in_.find(agent);
  if (in != in_.end()) put(Packet::Kind::Back, agent, in->second, frame);
  return in != in_.end();
}

std::vector<std::string> Links::agents() const {
  std::vector<std::string> names = names_in(in_);
  std::erase_if(names, [this](const std::string& name) { return !world_.is_agent(name); });
  return names;
}

void Links::drop_agent(const std::string& agent, const std::string&) {
  if (in_.erase(agent) > 0) events_.on_agent_down(agent);
}

void Links::take(const Packet& packet) {
  if (!packet.receiver.empty() && packet.receiver != host_.incarnation()) return;
  auto frame = wire::frame_in(packet.frame);
  if (!frame) return world_.checks().broken("a frame is not readable: " + frame.error().what);
  if (packet.kind == Packet::Kind::Dial) return is_dialled(packet, std::get<wire::Hello>(*frame));
  if (packet.kind == Packet::Kind::Forth) return take_forth(packet, *std::move(frame));
  take_back(packet, *std::move(frame));
}

void Links::is_dialled(const Packet& packet, const wire::Hello& hello) {
  const std::string& name = packet.from;
  const bool agent = world_.is_agent(name);
  const Connection in{packet.connection, packet.sender, host_.clock(), hello};
  if (const Status heard = agent ? events_.on_agent_hello(hello) : events_.on_hello(hello);
      !heard) {
    ++world_.counts()[Count::HellosRefused];
    const Error& why = heard.error();
    return put(Packet::Kind::Back, name, in,
               wire::Refused{why.what, events_.hello().in_group, why.code == Code::NotFound});
  }
  if (agent) drop_agent(name, "it has another connection");
  in_[name] = in;
  put(Packet::Kind::Back, name, in, events_.hello());
  if (agent) return events_.on_agent_up(hello);
  if (!out_.contains(name)) world_.checks().broken(name + " is accepted, and is no peer");
  dial(name);
  events_.on_opened(name);
}

void Links::take_forth(const Packet& packet, wire::Frame frame) {
  const auto in = in_.find(packet.from);
  const bool known = in != in_.end() && in->second.other == packet.sender;
  const bool stands = known && in->second.number == packet.connection;
  if (!stands && packet.connection != 0) {
    put(Packet::Kind::Reset, packet.from, {packet.connection, packet.sender}, wire::Refused{});
  }
  if (!known || (!stands && !may_go_astray(frame))) return;
  in->second.heard = host_.clock();
  if (const auto* ping = std::get_if<wire::Ping>(&frame)) {
    put(Packet::Kind::Back, packet.from, in->second,
        wire::Pong{ping->sent_ns, events_.engine_time()});
  }
  if (!world_.is_agent(packet.from)) return events_.on_frame(packet.from, std::move(frame));
  if (!is_one_of<wire::Ping>(frame)) ++world_.counts()[Count::AgentsHeard];
  events_.on_agent_frame(packet.from, std::move(frame));
}

void Links::take_back(const Packet& packet, wire::Frame frame) {
  const std::string& peer = packet.from;
  const auto out = out_.find(peer);
  if (out == out_.end() || out->second.number != packet.connection) return;
  out->second.heard = host_.clock();
  if (packet.kind == Packet::Kind::Reset) {
    lost(peer);
    dial(peer);
  } else if (const auto* refusal = std::get_if<wire::Refused>(&frame)) {
    events_.on_refused(peer, *refusal);
    lost(peer);
  } else if (const auto* hello = std::get_if<wire::Hello>(&frame)) {
    const Status heard = events_.on_hello(*hello);
    if (!out_.contains(peer)) return;
    if (!heard) return lost(peer);
    out_[peer] = {packet.connection, packet.sender, host_.clock(), *hello};
    events_.on_up(peer);
  } else if (!up(peer)) {
    return;
  } else if (const auto* pong = std::get_if<wire::Pong>(&frame)) {
    const bool asked = Instant{pong->sent_ns} >= began_;  // by this process
    if (asked && pong->now) events_.on_time(*pong->now, core::Time{pong->sent_ns});
  } else {
    events_.on_frame(peer, std::move(frame));
  }
}

}  // namespace fettle::sim
