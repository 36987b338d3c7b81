// Network: what a voter needs of its links to peers and agents, and what these tell it. A link
// loses nothing while it is up. daemon/links has real ones, the simulator its own.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "group/wire.h"

namespace fettle::group {

struct Peer {
  std::string name;
  core::Address address;
};

struct LinkEvents {
  /// What this member says of itself now; asked for each new connection.
  std::function<wire::Hello()> hello;
  /// A peer introduces itself, known so far or not; an error refuses it, and it is told why. What
  /// is accepted must be one of the peers when this returns (set_peers).
  std::function<Status(const wire::Hello&)> on_hello;
  /// Also its pings, which are answered already.
  std::function<void(const std::string& peer, wire::Frame frame)> on_frame;
  std::function<void(const std::string& peer)> on_up;
  std::function<void(const std::string& peer)> on_down;
  /// The peer has opened its own connection anew: what it heard of this member before, it may have
  /// dropped since.
  std::function<void(const std::string& peer)> on_opened = [](const std::string&) {};
  /// For who asks: engine time is this at most (core/act/host_clock.h).
  std::function<std::optional<core::Time>()> engine_time = [] {
    return std::optional<core::Time>();
  };
  /// What a peer answered to that, `asked` at this host's time.
  std::function<void(core::Time said, core::Time asked)> on_time = [](core::Time, core::Time) {};
  /// The peer's process is dead: its connection was cut, and right afterwards nobody listened
  /// there.
  std::function<void(const std::string& peer)> on_dead;
  /// The peer could not be reached, or its connection ended before its link was up.
  std::function<void(const std::string& peer)> on_failed;
  /// The peer refuses this member, and says why.
  std::function<void(const std::string& peer, const wire::Refused& refusal)> on_refused;
  /// An agent, named as in its certificate, introduces itself; an error refuses it.
  std::function<Status(const wire::Hello&)> on_agent_hello;
  std::function<void(const wire::Hello&)> on_agent_up;
  std::function<void(const std::string& agent)> on_agent_down;
  std::function<void(const std::string& agent, wire::Frame frame)> on_agent_frame;
};

/// As it stands here it is the network of a member that is alone: nobody is reached.
class Network {
 public:
  using Check = std::function<Status(const wire::Hello&)>;
  virtual ~Network() = default;

  /// Who this member has links to, from now on: new ones are dialled, others are dropped, silently.
  virtual void set_peers(const std::vector<Peer>&) {}
  /// Ends the links with the peer, both ways, where its hello fails the check.
  virtual void drop_where_not(const std::string& /*peer*/, const Check&) {}
  /// Queues a frame; false if the link is not up (nothing is kept).
  virtual bool send(const std::string& /*peer*/, const wire::Frame&) { return false; }
  virtual bool up(const std::string& /*peer*/) const { return false; }
  /// What the peer said in its newest hello.
  virtual const wire::Hello* hello(const std::string& /*peer*/) const { return nullptr; }
  /// The peer introduces itself anew, on the link that it has.
  virtual void renew(const std::string& /*peer*/, const wire::Hello&) {}
  /// LinkEvents::on_time follows from each peer with a link that is up.
  virtual void ask_time() {}
  /// The typical round trip to the peer, also while its link is down; nullopt: not known yet.
  virtual std::optional<raft::Instant> round_trip(const std::string& /*peer*/) const { return {}; }
  /// Bytes that wait to leave on the link to the peer.
  virtual std::size_t backlog(const std::string& /*peer*/) const { return 0; }

  /// As send(), on the connection that the agent opened.
  virtual bool send_to_agent(const std::string& /*agent*/, const wire::Frame&) { return false; }
  virtual std::vector<std::string> agents() const { return {}; }
  virtual void drop_agent(const std::string& /*agent*/, const std::string& /*why*/) {}
};

}  // namespace fettle::group
