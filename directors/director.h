// Director: what spreads traffic over nodes, as one member steers it. Asynchronous; every call is
// answered exactly once by its deadline, on the loop, never from within; destroying it is silent.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "core/detect/director_look.h"
#include "core/detect/ended_request.h"
#include "core/model/allow.h"
#include "core/model/kind.h"
#include "core/model/model.h"
#include "core/model/time.h"
#include "io/loop/loop.h"
#include "io/loop/worker.h"
#include "io/net/resolver.h"

namespace fettle::directors {

using core::ServerAdmin;

/// ServerView::why_not, if only the weight keeps requests away.
inline constexpr std::string_view kWeightIsZero = "its weight is 0";

/// What a director holds, of all its servers.
using Survey = core::DirectorLook;

/// One server, over all the backends that hold it.
struct ServerState {
  std::string process;  // of the director
  core::ServerLook server;
};

/// What a server is to be. `share`: of its usual requests, in percent; 0: as it is.
struct ServerWish {
  ServerAdmin admin = ServerAdmin::Ready;
  std::uint32_t share = 0;
};

/// A state for a server, which may be sent together with others.
struct JointOrder {
  std::string server;
  ServerAdmin admin = ServerAdmin::Ready;
  core::Time until;
  std::weak_ptr<void> wanted;  // expired: it was cancelled

  /// Once it is false it stays so, and the order must not be sent.
  bool is_due() const { return !wanted.expired() && io::Loop::now() < until; }
};

/// Where a director of this host writes how each request ended: a datagram socket, or a file.
struct RequestLog {
  std::string path;
  unsigned writer = 0;  // the user that the director runs as
  bool is_file = false;
  bool is_gateway = false;  // `path` is its control socket, at which the reports are followed
};

/// A server that is a container on this host, as the container runtime shows it now.
struct ServerContainer {
  /// Its numeric `ip:port` in each of its networks. None: it does not run.
  std::set<std::string> addresses;
  /// For a replica that Fettle has discovered: its Compose service as `SERVICE:PORT`, which is how
  /// the operator lists all replicas in one line. Else empty.
  std::string replica_of;
  /// False: it is a discovered replica that has not passed its first canary, or has no verdict yet.
  bool admitted = true;
  bool judged = true;     // it has a verdict
  bool observes = false;  // only an order may change the load balancer
  friend bool operator==(const ServerContainer&, const ServerContainer&) = default;
};
/// By the server's name at the load balancer: `llm1:8080`, or `llm-llm-2:8080` for a replica.
using ServerContainers = std::map<std::string, ServerContainer>;

class Director {
 public:
  virtual ~Director() = default;
  /// One server of a survey. NotFound: it has no such server.
  Result<ServerState> server_in(const Result<Survey>& survey, const std::string& server) const;
  /// Unreachable or Timeout: nothing is known of it. `requests`: with those that run now, which
  /// costs the director more.
  virtual void survey(bool requests, core::Duration timeout,
                      std::function<void(Result<Survey>)> done) = 0;
  /// It ends no request, and lifts no check's verdict.
  virtual void set(const std::string& server, const ServerWish& wish, core::Duration timeout,
                   std::function<void(Status)> done) = 0;
  /// Changes nothing but the weight. Nothing: the one that its own configuration has.
  virtual void set_weight(const std::string& server, std::optional<std::uint32_t> weight,
                          core::Duration timeout, std::function<void(Status)> done) = 0;

  /// Ends all requests that run at the server. Only for a kind that declares Abilities::ends.
  virtual void end_requests(const std::string& /*server*/, core::Duration /*timeout*/,
                            const std::function<void(Status)>& done) {
    done(fail(Code::Refused, "this kind of load balancer cannot end requests"));
  }

  /// How many of `orders`, from the first on, fit into one `set_all`. Fewer than two: the first
  /// goes alone, by `set`. A kind that has no `set_all` leaves both as they are.
  virtual std::size_t room_for(const std::vector<JointOrder>& /*orders*/) const { return 0; }
  /// Sends those that are due at the moment of sending. Refused: any of them may be undone.
  virtual void set_all(const std::vector<JointOrder>& /*orders*/, core::Duration /*timeout*/,
                       const std::function<void(Status)>& done) {
    done(fail(Code::Refused, "this kind of load balancer takes one change at a time"));
  }

  /// For a kind whose servers come from the spec: each survey from now on first makes the load
  /// balancer's list equal to `servers` (by node, its name there).
  virtual void expect(const std::string& /*service*/,
                      const std::map<std::string, std::string>& /*servers*/) {}

  /// The servers whose address Fettle follows, for each survey and log line from now on. It is
  /// called on each change, and never while the runtime does not respond.
  virtual void follow(const ServerContainers& /*containers*/) {}

  /// A passive check may still keep requests from a server that has recovered. The next survey
  /// makes the load balancer forget what that check has found.
  virtual void forget_failures() {}

  /// For `fettle release`: undoes what Fettle has changed beside states and weights. `logs`: also
  /// turns the request log off. The result has a sentence for each thing that an operator should
  /// know. Only a kind that has `withdraws()` calls `done`.
  virtual bool withdraws() const { return false; }
  virtual void withdraw(bool /*logs*/, core::Duration /*timeout*/,
                        const std::function<void(Result<std::vector<std::string>>)>& /*done*/) {}

  /// The daemon ends. Leaves the load balancer's file so that it can start without the daemon,
  /// whatever containers there are by then. It blocks, for a short while.
  virtual void leave() {}

  /// Nothing: it tells of no requests. `process`: as a survey named it.
  virtual Result<std::optional<RequestLog>> request_log(const std::string& process) const;
  /// What it wrote there of one request. Nothing: it is no such line, or not of these servers.
  virtual std::optional<core::EndedRequest> read_request(std::string_view line) const;

 protected:
  /// Where it looks for servers, for people: `HAProxy has no server a in be_chat`.
  virtual std::string has_no(const std::string& server) const {
    return "the load balancer has no server " + server;
  }
};

/// What directors need of the member that steers them; outlives them.
struct DirectorContext {
  io::Loop& loop;
  io::Resolver& resolver;
  io::Worker& files;  // for what may take as long as a disk does
  /// For the files and commands of a kind. Null: the options were allowed when they were stored.
  const core::AllowList* allow = nullptr;
  bool only_reads = false;      // a survey finishes no change that was cut short
  bool may_be_stopped = false;  // the file of a load balancer that is not running is changed too
  /// `container_socket` of the host configuration, which may change. Null or empty: the defaults.
  const std::string* container_socket = nullptr;
  const std::string* gateway_socket = nullptr;  // likewise
};

const std::vector<core::KindSpec>& kinds();
/// Null: there is no such kind.
const core::KindSpec* find_kind(const std::string& name);
/// The guarantees that a load balancer cannot give, as sentences for `fettle doctor`.
std::vector<std::string> lost_guarantees(const core::KindSpec& kind, const Survey& survey,
                                         bool logged);
/// A director of the kind, with the options of the service's `traffic`.
Result<std::unique_ptr<Director>> make(const std::string& kind, const core::Options& options,
                                       const DirectorContext& context);

}  // namespace fettle::directors
