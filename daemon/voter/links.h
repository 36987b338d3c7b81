// Links: a voter's connections to its peers and of its agents, by mutual TLS. To a peer it sends on
// the connection that it opened and hears on the one its peer opened; a link is up once the peer
// answered our hello. An agent opens one connection for both ways (agent_links.cc), and its
// handshake waits its turn. Owns sockets, hellos, reconnects and pings; knows nothing of what the
// frames mean. Group loop only.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/engine/members.h"
#include "core/model/time_share.h"
#include "daemon/common/pings.h"
#include "group/network.h"
#include "io/loop/timer.h"
#include "io/net/frame.h"
#include "io/net/listener.h"
#include "io/net/resolver.h"
#include "io/net/stream.h"
#include "raft/timing.h"

namespace fettle::daemon {

using group::LinkEvents;
using group::Peer;

class Links final : public group::Network {
 public:
  static constexpr core::Duration kReconnectMin = std::chrono::milliseconds(50);
  static constexpr core::Duration kReconnectMax = std::chrono::seconds(2);
  static constexpr core::Duration kPingEvery = std::chrono::seconds(1);
  /// A link that carried nothing for this long is dead, whatever the kernel thinks.
  static constexpr core::Duration kSilenceMax = std::chrono::seconds(5);
  /// From dialling to the peer's hello, the handshake included.
  static constexpr core::Duration kHelloMax = io::Stream::kOpenTimeout + kSilenceMax;
  static constexpr std::size_t kIncomingMax = 64;
  /// After a cut the peer is dialled again at once, so many times and so far apart: the kernel may
  /// close a dead process's connections before its listener.
  static constexpr int kEvidenceTries = 5;
  static constexpr core::Duration kEvidenceGap = std::chrono::milliseconds(2);

  static constexpr std::size_t kAgentsMax = core::kAgentsMax;
  /// Handshakes of agents that are begun in a second: each costs this loop about a millisecond.
  static constexpr int kAgentHandshakesPerSecond = 200;
  /// Agents whose handshake waits its turn, which comes before Stream::kHeldMax; others are
  /// refused.
  static constexpr std::size_t kAgentsWaitingMax = 2000;
  /// An agent that was not heard for this long is gone; it pings every Uplinks::kPingEvery.
  static constexpr core::Duration kAgentSilenceMax = std::chrono::seconds(7);
  /// Bytes that may wait for one agent to read them.
  static constexpr std::size_t kAgentBacklogBytesMax = wire::kFrameBytesMax + 8U * 1024 * 1024;
  /// One agent may take a twentieth of the loop's time; beyond that its link rests.
  static constexpr int kAgentShare = 20;
  static constexpr core::Duration kAgentInAdvance = std::chrono::milliseconds(100);

  /// Without peers: set_peers() names them.
  Links(io::Loop& loop, std::shared_ptr<io::TlsContext> tls, LinkEvents events);
  ~Links() override;
  Links(const Links&) = delete;
  Links& operator=(const Links&) = delete;

  Status listen(const io::SockAddress& at);
  void connect_all();
  /// Handshakes that ended well since the start, with agents.
  std::uint64_t agent_handshakes() const { return agent_handshakes_; }
  /// By member: the IP addresses from which it connects to this voter, or as an agent to a peer.
  std::map<std::string, std::set<std::string>> sources() const;
  /// For new connections; those that are open keep their own.
  void use(std::shared_ptr<io::TlsContext> tls) { tls_ = std::move(tls); }

  void set_peers(const std::vector<Peer>& peers) override;
  void drop_where_not(const std::string& peer, const Check& right) override;
  bool send(const std::string& peer, const wire::Frame& frame) override;
  bool up(const std::string& peer) const override;
  const wire::Hello* hello(const std::string& peer) const override;
  void renew(const std::string& peer, const wire::Hello& hello) override;
  void ask_time() override;
  std::optional<raft::Instant> round_trip(const std::string& peer) const override;
  std::size_t backlog(const std::string& peer) const override;
  bool send_to_agent(const std::string& agent, const wire::Frame& frame) override;
  std::vector<std::string> agents() const override;
  void drop_agent(const std::string& agent, const std::string& why) override;

 private:
  struct Outgoing {
    Peer peer;
    std::unique_ptr<io::Stream> stream;
    io::FrameReader reader;
    io::Timer timer;
    core::Duration delay = kReconnectMin;
    std::optional<io::SockAddress> address;  // where it was last found
    int evidence_tries = 0;                  // left, after a cut
    bool up = false;
    core::Time heard;
    Pings pings;
    raft::RoundTrips round_trips;
    core::Time measured;  // the newest of them
    std::optional<wire::Hello> hello;
    std::uint64_t agent_changes = 0;  // that it was sent on this connection
    explicit Outgoing(io::Loop& loop);
  };
  struct Incoming {
    std::unique_ptr<io::Stream> stream;
    io::FrameReader reader;
    std::string peer;         // after its hello
    wire::Hello hello;        // of a peer
    std::uint32_t level = 1;  // that an agent supports
    bool refused = false;     // it is told so; nothing of it is read any more
    bool agent = false;       // by what its client hello names
    core::Time heard;         // of an agent, or since the handshake of who has not said hello
    core::TimeShare time{kAgentShare, kAgentInAdvance};  // of an agent
    bool rests = false;                                  // it took more than that
    std::string ip;                                      // after its hello
    wire::AgentSources its_agents;                       // of a peer
    Incoming();
  };

  void add(const Peer& peer);
  void bury(std::unique_ptr<Outgoing> out);
  void connect(Outgoing& out);
  void dial(Outgoing& out, const io::SockAddress& address);
  void ended(Outgoing& out, io::End end, const std::string& text);
  void lost(Outgoing& out, const std::string& why);
  void take_refusal(Outgoing& out, const wire::Refused& refusal);
  void reply(Outgoing& out, std::string_view payload);
  void accept(uv_stream_t* listener, bool unix_socket);
  bool make_room();
  void opened(std::uint64_t id);
  void drop_silent_strangers(core::Time now);
  void heard(std::uint64_t id, std::string_view bytes);
  bool payload(std::uint64_t id, std::string_view payload);
  Status take_hello(std::uint64_t id, const wire::Frame& frame);
  void refuse(std::uint64_t id, const Error& why);
  void drop(std::uint64_t id);
  void beat();
  std::string pack(const wire::Frame& frame, std::uint32_t level = 1) const;

  // agent_links.cc
  bool wait_turn(std::uint64_t id);
  void take_turn();
  void take_agent(std::uint64_t id, const wire::Hello& hello);
  void agent_frame(std::uint64_t id, wire::Frame frame);
  bool has_time(std::uint64_t id, core::Time began);
  void forget_agent(std::uint64_t id, const Incoming& in);
  void drop_silent_agents(core::Time now);
  void share_agent_sources(Outgoing& out);

  io::Loop& loop_;
  std::shared_ptr<io::TlsContext> tls_;
  LinkEvents events_;
  io::Resolver resolver_;
  io::Listener listener_;
  io::Timer pinger_;
  std::map<std::string, std::unique_ptr<Outgoing>> out_;
  std::map<std::uint64_t, std::unique_ptr<Incoming>> in_;
  std::map<std::string, std::uint64_t> strangers_;  // by certificate: has not said hello yet
  std::uint64_t next_incoming_ = 1;
  std::map<std::string, std::uint64_t> agents_;  // by name: its connection
  std::size_t agent_connections_ = 0;            // in in_, also of those not introduced yet
  std::deque<std::uint64_t> waiting_turn_;       // their handshakes are held
  io::Timer turns_;
  std::uint64_t agent_handshakes_ = 0;
  std::uint64_t agent_changes_ = 0;  // of `agents_`
  bool started_ = false;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace fettle::daemon
