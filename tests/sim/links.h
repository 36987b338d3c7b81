// Links: a simulated host's connections, with hellos, pings and refusals as in daemon/links. They
// are worse than TCP wherever Fettle claims to bear it: Raft's messages, orders, answers and pings
// are lost, doubled and late, also beyond the end of their connection. All other frames come in
// order for as long as it stands.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "group/network.h"
#include "tests/sim/clockwork.h"

namespace fettle::sim {

class Host;
class World;

struct Packet {
  /// Forth: from who opened the connection. Reset: the other end does not know it.
  enum class Kind : std::uint8_t { Dial, Forth, Back, Reset };
  Kind kind = Kind::Forth;
  std::string from;
  std::uint64_t connection = 0;
  std::string sender;    // its incarnation
  std::string receiver;  // the one that it is meant for; empty: any
  std::string frame;     // as bytes
};

class Links final : public group::Network {
 public:
  Links(World& world, Host& host, group::LinkEvents events);

  void take(const Packet& packet);
  /// The network breaks its own connection to the peer, and no other.
  void breaks(const std::string& peer);
  /// It finds that nobody listens there.
  void finds_dead(const std::string& peer) { events_.on_dead(peer); }

  void set_peers(const std::vector<group::Peer>& peers) override;
  void drop_where_not(const std::string& peer, const Check& right) override;
  bool send(const std::string& peer, const wire::Frame& frame) override;
  bool up(const std::string& peer) const override { return hello(peer) != nullptr; }
  const wire::Hello* hello(const std::string& peer) const override;
  void renew(const std::string& peer, const wire::Hello& hello) override;
  void ask_time() override;
  bool send_to_agent(const std::string& agent, const wire::Frame& frame) override;
  std::vector<std::string> agents() const override;
  void drop_agent(const std::string& agent, const std::string& why) override;

 private:
  struct Connection {
    std::uint64_t number = 0;  // 0: none is open
    std::string other;         // the incarnation that said hello last
    Instant heard{0};
    std::optional<wire::Hello> hello{};  // it is up
  };

  void beat();
  void dial(const std::string& peer);
  void lost(const std::string& peer);
  void put(Packet::Kind kind, const std::string& to, const Connection& by,
           const wire::Frame& frame);
  void is_dialled(const Packet& packet, const wire::Hello& hello);
  void take_forth(const Packet& packet, wire::Frame frame);
  void take_back(const Packet& packet, wire::Frame frame);

  World& world_;
  Host& host_;
  group::LinkEvents events_;
  std::map<std::string, Connection> out_, in_;  // by name: opened by this host, by the other
  Instant began_;
};

}  // namespace fettle::sim
