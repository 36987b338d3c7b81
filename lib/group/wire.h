// What members say to each other: one struct per frame, its type number, its bytes. A link sends on
// the connection it opened and hears on the one its peer opened; replies go the sender's own way.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <variant>

#include "base/bytes.h"
#include "core/driver/reach.h"
#include "core/driver/way_up.h"
#include "core/model/member_change.h"
#include "core/model/task.h"
#include "core/state/codec.h"
#include "core/state/command.h"
#include "core/state/state.h"
#include "raft/messages.h"

namespace fettle::wire {

/// The version of the framing and of the hello, which every release keeps. The version of all other
/// frames is a level (core/model/gates.h): the highest that both ends have named in their hellos.
/// A Refused is always of level 1, so that a member below core::kOldestMemberLevel can read why.
inline constexpr std::uint8_t kVersion = 7;
/// Bounds one frame; a spec of many files fits.
inline constexpr std::size_t kFrameBytesMax = 32U * 1024 * 1024;
/// Bounds one command as the log holds it, which leaves room in a frame for what goes with it.
inline constexpr std::size_t kCommandBytesMax = 24U * 1024 * 1024;
/// Bounds one frame of an agent, of which a voter may hear thousands.
inline constexpr std::size_t kAgentFrameBytesMax = 4U * 1024 * 1024;
/// Bound the first frame of a connection, whose sender is not known yet: a voter's hello names the
/// incarnations of all members, an agent's only says what it is.
inline constexpr std::size_t kHelloBytesMax = 4U * 1024 * 1024;
inline constexpr std::size_t kAgentHelloBytesMax = 64U * 1024;
/// What an agent names in its TLS client hello, so that a voter can make it wait before anything
/// costly is done for it.
inline constexpr const char* kAgentProtocol = "fettle-agent";

/// First on every connection, by who opened it; answered by the other's own, or by Refused.
struct Hello {
  std::string cluster;
  std::uint64_t generation = 1;
  bool in_group = false;       // its group has begun; false: it is empty, or has only founded
  std::uint64_t founders = 0;  // hash of the first voters: those it founded with, or of its file
  core::Address address;       // where it listens for members
  core::MemberFacts facts;
  /// The end of its log, and as which incarnations that, applied or not, knows the members.
  Term last_term;
  Index last_index;
  std::map<std::string, std::string> incarnations;
};
/// No link with this one, and why.
struct Refused {
  std::string why;
  bool in_group = false;   // of who refuses, as in Hello
  bool no_member = false;  // its configuration does not name the one that it refuses
};
struct Raft {
  raft::Message message;
};
/// An observer's changed opinions, or its whole table, for the leader.
struct Report {
  core::command::ReportOpinions report;
};
/// A command of a follower's client; `id` is the sender's own.
struct Forward {
  std::uint64_t id = 0;
  std::string client;
  core::Command command;
  core::Caller caller{};
};
struct Forwarded {
  std::uint64_t id = 0;
  bool ok = false;  // false: `code` and `text` say why nothing, or nothing certain, happened
  Code code = Code::NotLeader;
  std::string text;
  core::ClientAnswer answer;
};
/// `finished_below`: every attempt decided below this index is closed; its journal may be pruned.
struct Perform {
  core::Task task;
  Index finished_below;
  core::Time sent;  // core::executor::Perform
};
struct Cancel {
  core::TaskKey key;
  core::Fence fence;
  std::string reason;
};
struct Answer {
  core::TaskKey key;
  core::TaskResult result;
};
/// A follower asks the leader for a read index (Ongaro's thesis, 6.4).
struct ReadIndex {
  std::uint64_t id = 0;
};
struct ReadIndexReply {
  std::uint64_t id = 0;
  bool ok = false;
  Index index;
  std::optional<raft::Instant> quorum_round_trip;  // of the leader; nullopt: it does not know
};
/// A change of the members that a follower's client asks for; answered by Forwarded.
struct ChangeMembers {
  std::uint64_t id = 0;
  core::MemberChange change;
};
/// A follower's client asks the leader to hand over to `to`; answered by Forwarded.
struct HandOver {
  std::uint64_t id = 0;
  std::string to;
};
/// What a host saw at its directors, for the leader.
struct Directors {
  core::command::ReportDirectors report;
};
/// What the sender's state hashed to, for the leader.
struct Hashed {
  core::command::StateHash said;
};
struct Ping {
  std::int64_t sent_ns = 0;
};
struct Pong {
  std::int64_t sent_ns = 0;
  std::optional<core::Time> now;  // engine time is this at most; nullopt: it does not know
};

/// A voter as others reach it.
struct Voter {
  std::string name;
  core::Address address;
};
/// To an agent: whom this voter follows, and who the voters are.
struct Led {
  core::Followed follows;
  std::vector<Voter> voters;
  bool guarded = false;  // core::Rights
};
/// To an agent: what this voter has applied.
struct Applied {
  Index index;
  core::Time now;  // engine time there
};
/// What an agent with a gateway needs while it has no leader. It is empty for any other.
struct Fallback {
  /// In the order in which they are tried. Empty if another voter would be left to alert.
  std::vector<core::ReceiverSpec> receivers;
  std::set<std::string> spare;  // nodes that are out of traffic, and may serve if no other can
  core::WallTime leaderless_until{};  // as planned (core/state/maintained_hosts.h)
};
/// To an agent: all that it is to look at, as of the entry at `index`.
struct Watches {
  Index index;
  std::vector<core::Watch> nodes;
  std::vector<core::DirectorWatch> directors;
  Fallback fallback{};
  std::string extract{};  // an encoded state (core/driver/host_extract.h)
};
using AgentLinks = core::AgentLinks;
/// A frame from or to `agent`, passed on between the leader and a voter that has a link to it. The
/// voter that passes it up stands for the name: it is the one of the agent's certificate.
struct Relay {
  std::string agent;
  std::string frame;
};
/// An agent asks a question about the group's state. Nothing: whether the state could be read.
/// TakeoverCopy: `question` is the version of the copy that the agent has. The
/// response is empty if that is current, and else the new version, a newline and the copy.
struct ReadState {
  enum class Part : std::uint8_t { View, Kv, File, Nothing, TakeoverCopy };
  std::uint64_t id = 0;
  bool linearizable = true;
  Part part = Part::View;
  std::string question;  // of Part::View and Part::Kv (api/questions.h)
};
constexpr ReadState::Part enum_last(ReadState::Part) { return ReadState::Part::TakeoverCopy; }
/// `bytes`: the rendered answer, or a snapshot file.
struct StateRead {
  std::uint64_t id = 0;
  bool ok = false;  // false: `code` and `text` say why not
  Code code = Code::NotLeader;
  std::string text;
  std::string bytes;
  std::int64_t stale_ms = 0;
};
/// To another voter: by name, the IP address from which each of the sender's agents connects.
struct AgentSources {
  std::map<std::string, std::string> ips;
};

using Frame =
    std::variant<Hello, Raft, Report, Forward, Forwarded, Perform, Cancel, Answer, ReadIndex,
                 ReadIndexReply, Ping, Pong, Directors, Refused, ChangeMembers, HandOver, Led,
                 Applied, Watches, AgentLinks, Relay, ReadState, StateRead, Hashed, AgentSources>;

template <typename Archive>
void fields(Archive& ar, Hello& v) {
  ar(v.cluster, v.generation, v.in_group, v.founders, v.address, v.facts, v.last_term, v.last_index,
     v.incarnations);
}
template <typename Archive>
void fields(Archive& ar, Refused& v) {
  ar(v.why, v.in_group, v.no_member);
}
template <typename Archive>
void fields(Archive& ar, Raft& v) {
  ar(v.message);
}
template <typename Archive>
void fields(Archive& ar, Report& v) {
  ar(v.report);
}
template <typename Archive>
void fields(Archive& ar, Forward& v) {
  ar(v.id, v.client, v.command, v.caller);
}
template <typename Archive>
void fields(Archive& ar, Forwarded& v) {
  ar(v.id, v.ok, v.code, v.text, v.answer);
}
template <typename Archive>
void fields(Archive& ar, Perform& v) {
  ar(v.task, v.finished_below, v.sent);
}
template <typename Archive>
void fields(Archive& ar, Cancel& v) {
  ar(v.key, v.fence, v.reason);
}
template <typename Archive>
void fields(Archive& ar, Answer& v) {
  ar(v.key, v.result);
}
template <typename Archive>
void fields(Archive& ar, ReadIndex& v) {
  ar(v.id);
}
template <typename Archive>
void fields(Archive& ar, ReadIndexReply& v) {
  ar(v.id, v.ok, v.index, v.quorum_round_trip);
}
template <typename Archive>
void fields(Archive& ar, ChangeMembers& v) {
  ar(v.id, v.change.kind, v.change.name, v.change.address, v.change.promote);
}
template <typename Archive>
void fields(Archive& ar, HandOver& v) {
  ar(v.id, v.to);
}
template <typename Archive>
void fields(Archive& ar, Directors& v) {
  ar(v.report);
}
template <typename Archive>
void fields(Archive& ar, Hashed& v) {
  ar(v.said);
}
template <typename Archive>
void fields(Archive& ar, AgentSources& v) {
  ar(v.ips);
}
template <typename Archive>
void fields(Archive& ar, Ping& v) {
  ar(v.sent_ns);
}
template <typename Archive>
void fields(Archive& ar, Pong& v) {
  ar(v.sent_ns, v.now);
}

template <typename Archive>
void fields(Archive& ar, Voter& v) {
  ar(v.name, v.address);
}
template <typename Archive>
void fields(Archive& ar, Led& v) {
  ar(v.follows, v.voters, v.guarded);
}
template <typename Archive>
void fields(Archive& ar, Applied& v) {
  ar(v.index, v.now);
}
template <typename Archive>
void fields(Archive& ar, Fallback& v) {
  ar(v.receivers, v.spare);
  since(ar, core::kGateHostMaintenance, v.leaderless_until);
}
/// An agent stores this frame (daemon/agent/saved_watches.h), so those from level 4 on must decode.
template <typename Archive>
void fields(Archive& ar, Watches& v) {
  ar(v.index, v.nodes, v.directors, v.fallback);
  since(ar, core::kGateOwnRepair, v.extract);
}
template <typename Archive>
void fields(Archive& ar, Relay& v) {
  ar(v.agent, v.frame);
}
template <typename Archive>
void fields(Archive& ar, ReadState& v) {
  ar(v.id, v.linearizable, v.part, v.question);
}
template <typename Archive>
void fields(Archive& ar, StateRead& v) {
  ar(v.id, v.ok, v.code, v.text, v.bytes, v.stale_ms);
}

/// The frame for a peer that supports `level`; 1 until its hello has told more. Frames hold nearly
/// all of our types: what encodes them is compiled once, in wire.cc.
std::string to_bytes(const Frame& frame, std::uint32_t level = core::kEngineLevel);
Result<Frame> frame_in(std::string_view bytes);

}  // namespace fettle::wire
