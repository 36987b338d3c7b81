// Backend: what the API asks of the daemon. Called and answered on the work loop, never from
// within; each answer comes once, by a deadline that the backend keeps.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/metrics.h"
#include "base/result.h"
#include "core/detect/recent_looks.h"
#include "core/model/member_change.h"
#include "core/state/command.h"
#include "core/state/state.h"
#include "io/net/certificates.h"

namespace fettle::api {

struct MemberStatus {
  std::string name;
  std::string role;  // voter | learner | agent
  std::string zone;
  std::string state;  // leader | follower | candidate | unreachable; of an agent: live | lost
  std::string address;
  std::string version;
  std::optional<double> rtt_ms;
  std::vector<std::string> connects_from{};  // the IP addresses of its open links, as far as known
};

struct GroupStatus {
  std::string cluster;
  std::uint64_t generation = 1;
  std::uint64_t term = 0;
  std::string leader;  // empty: none known
  std::uint64_t commit_index = 0;
  std::string self;
  std::vector<MemberStatus> members;
  /// What a commit waits for at least, as the leader measures it: the round trip to the farthest of
  /// the nearest voters that make a majority. Nullopt: not known.
  std::optional<double> quorum_rtt_ms;
  core::Duration election_timeout{0};  // of this member; its group's others may have other ones
  core::Duration heartbeat{0};
  bool timing_set = false;         // by its file; false: measured
  std::vector<std::string> notes;  // what a person should know, as sentences
};

/// What a view is rendered from: the state itself, or a copy of some parts
/// (api/views/state_parts.h).
struct Snapshot {
  std::shared_ptr<const core::State> state;
  GroupStatus group;
  std::int64_t stale_ms = 0;  // since this member last heard its leader, or led
};

/// What is asked of the key-value store: one key, or every key that begins with `key`.
struct KvQuery {
  std::string key;
  bool prefix = false;
};
struct KvRead {
  std::uint64_t revision = 0;  // of the whole store
  std::map<std::string, core::KvValue> values;
  std::int64_t stale_ms = 0;  // as in Snapshot
};

using core::MemberChange;

struct ParseOutcome {
  std::optional<core::Spec> spec;
  std::vector<std::string> errors;
  std::vector<std::string> warnings;
};

/// How this member hears of a service's requests, if a director of it is here.
struct RequestsHeard {
  std::uint64_t count = 0;  // told by the director's log since the member started
  std::string problem;      // why none is heard; empty: they are
  std::string mark;         // of the newest question that `fettle doctor` sent through the director
  std::vector<std::string> limits{};    // the guarantees that this load balancer cannot give
  std::vector<std::string> warnings{};  // of its configuration
  std::vector<std::string> faults{};    // they fail `fettle doctor`
  std::string unreachable{};            // why the newest poll failed
  bool polled = true;                   // false: no poll has ended yet
  bool confirmed = true;                // false: nothing shows that a change would take effect
  std::vector<std::string> passed{};    // what is well there, beside the steering
  std::vector<std::string> details{};   // of `limits`, for `fettle doctor --verbose`
};

/// A read. It travels to the state, which may be on another host, and is answered there.
struct Question {
  enum class Wants : std::uint8_t {
    View,  // the JSON of `path`
    Spec,  // an encoded AppliedSpec
    Needs  // the encoded core::NeededThings of the member that asks
  };
  Wants wants = Wants::View;
  std::string path;
  std::map<std::string, std::string> query;
  bool whole = false;  // also what only operators may read, such as the log of an engine

  // Only the member that asks knows these.
  std::map<std::string, std::vector<core::ProbeLooks>> misses;  // by node: readings not found
  std::map<std::string, RequestsHeard> heard;                   // by service
  std::map<std::string, double> rtt_ms;                         // of an agent, by voter
};
constexpr Question::Wants enum_last(Question::Wants) { return Question::Wants::Needs; }

struct TrafficBook;

/// An empty field matches all.
struct RequestQuery {
  std::string id;
  std::string service;
  std::string node;
  std::vector<std::string> results;
  std::size_t limit = 0;
  bool ends = false;  // the open requests with that ID, and lists only those
};

struct Rendered {
  std::string bytes;
  std::int64_t stale_ms = 0;  // as in Snapshot
};
using ReadDone = std::function<void(Result<Rendered>)>;

/// A joining host's servers, for the spec.
struct HostRequest {
  std::string member;
  std::string offer;  // the JSON of POST /v1/join/nodes
  bool dry_run = false;
  core::Caller caller;
  std::optional<core::MemberRole> invited_as{};
};

class Backend {
 public:
  virtual ~Backend() = default;
  /// `linearizable`: by the state as of after this call, which needs a leader.
  virtual void read(Question question, bool linearizable, ReadDone done) = 0;
  /// As read(), for the key-value store alone.
  virtual void read_kv(KvQuery query, bool linearizable,
                       std::function<void(Result<KvRead>)> done) = 0;
  /// Commits the command; the same key, unless it is empty, is applied once and gets the kept
  /// answer again. InDoubt: it may or may not have happened.
  virtual void write(core::Command command, std::string key, core::Caller caller,
                     std::function<void(Result<core::ClientAnswer>)> done) = 0;
  /// Parses the files off the loop.
  virtual void parse(std::vector<core::SourceFile> files,
                     std::function<void(ParseOutcome)> done) = 0;
  /// Commits the change; its answer is a sentence. Asked again it says that it is so already.
  virtual void change_members(MemberChange change,
                              std::function<void(Result<std::string>)> done) = 0;
  /// Adds them to this voter's spec files, and applies those. Answers with the route's JSON.
  virtual void add_host(HostRequest request, std::function<void(Result<std::string>)> done) = 0;
  /// Hands the leadership to the member `to`, or to whoever is furthest if it is empty.
  virtual void transfer(std::string to, std::function<void(Result<std::string>)> done) = 0;
  /// Sends the receiver a message that says it is a test by `who`, from this host; answers how long
  /// it took, or why it did not get there.
  virtual void test_receiver(std::string receiver, std::string who,
                             std::function<void(Result<std::string>)> done) = 0;
  /// The group's state as a file's bytes, as new as this call.
  virtual void snapshot_file(std::function<void(Result<std::string>)> done) = 0;
  /// This member's own numbers: needs no leader.
  virtual void metrics(std::function<void(Result<Metrics>)> done) = 0;
  /// The nodes that this member looks at.
  virtual std::vector<std::string> watched() const = 0;
  /// This member's own newest looks at the node; none if it does not look there.
  virtual std::vector<core::ProbeLooks> looks(const std::string& node) const = 0;
  /// By playbook, how each `when` stands that this member evaluates for the node.
  virtual core::Texts conditions_at(const std::string& /*node*/) const { return {}; }
  /// By service, of the directors on this host.
  virtual std::map<std::string, RequestsHeard> requests_heard() const = 0;
  /// Users' traffic at them (api/traffic/traffic_history.h).
  virtual const TrafficBook& traffic() const = 0;
  /// Recent ones at the gateway of this host, each as a JSON object.
  virtual void requests(RequestQuery query,
                        std::function<void(Result<std::vector<std::string>>)> done) = 0;
  /// The hash of the key of this member's CA; empty: it has no certificate.
  virtual std::string ca_pin() const = 0;
  /// Where other hosts reach this API.
  virtual std::string api_address() const = 0;
  /// The CA with its key. Refused: this member does not sign certificates.
  virtual Result<io::KeyAndCertificate> authority() const = 0;
  /// Engine time that no write from now on is committed before.
  virtual core::Time log_time() const = 0;
  /// True once a leader is known and its log applied so far.
  virtual bool ready() = 0;
  /// It was ready once since its start. Until then it may not know what is revoked.
  virtual bool was_ready() const = 0;
};

}  // namespace fettle::api
