// DirectorLook: what one look at a director shows, as one host read it: each server with what the
// director counted of it, and the requests that run there. What that means of a node is decided in
// detect/requests/.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/model/harm.h"
#include "core/model/gateway/tokens_due.h"
#include "core/model/server_view.h"
#include "core/model/time.h"

namespace fettle::core {

/// What a director counted of one server since its process began.
struct ServerCounts {
  std::uint64_t not_connected = 0;  // requests of which every try to connect failed
  std::uint64_t not_answered = 0;   // no answer in time, an invalid one, or one that broke off
  std::uint64_t repeated = 0;       // failed tries that were repeated at the same server
  std::uint64_t moved = 0;          // failed tries that were repeated at another server
  std::uint64_t broken_off = 0;     // answers that the server broke off
  std::uint64_t given_up = 0;       // requests that the client gave up
  std::uint64_t answers = 0;        // answers that began with a status below 400
  std::uint64_t refusals = 0;       // answers that began with a status of 400 or above
  std::uint64_t errors = 0;         // of those: with 500 or above
  friend bool operator==(const ServerCounts&, const ServerCounts&) = default;
};

struct ServerLook {
  ServerView view;            // without evidence
  bool check_fails = false;   // the director's own check of it failed the last time
  std::uint32_t weight = 0;   // now; view.weight is that of its file
  std::uint64_t running = 0;  // requests that it has now
  ServerCounts counts;
  bool may_run = false;        // requests may run there that `running` leaves out
  bool out_by_weight = false;  // `view.why_not` is about its weight of 0, and nothing else

  /// It gets so much of its usual share of requests, in percent. 0: any will do.
  bool has_share(std::uint32_t percent) const {
    return percent == 0 || view.weight == 0 || weight == view.weight * percent / 100;
  }
};

/// One request that a director has given to a server and that has not ended.
struct RequestLook {
  std::uint64_t id = 0;  // of no other request of the same process
  std::string server;
  std::uint64_t answered = 0;  // bytes of its answer so far
  /// Its answer speaks for the engine: it is one to a POST and not an error, an upgraded
  /// connection, or a plain TCP stream. A GET is answered beside an engine that hangs.
  bool speaks = false;
  /// How long the director lets it wait for a response in all; zero: not known, or for ever.
  Duration timeout{0};
  /// A pause may be the client's: it still sends or does not read, or the connection is a tunnel.
  bool client_paced = false;
  // Only the gateway tells these. There `answered` counts only the bytes of events with tokens.
  std::optional<std::uint64_t> request_bytes;  // of its body
  Duration age{0};                             // since the server got it
  Duration first_token{0};                     // from its start; zero: none yet
  TokensDue due = TokensDue::Never;
  std::uint64_t model = 0;   // a hash of the name that it asks for
  bool prepares = false;     // it has a picture or a grammar
  bool looks_wrong = false;  // its text is in a loop
  std::string request{};     // its X-Request-Id. Both are told only after kUnservedAfter
  std::string client{};
  std::uint64_t target = 0;  // a hash of its method and path, unless that is an API for text
  std::string load_options{};  // with which it makes Ollama load the model, as JSON; empty: none
  bool stateful = false;  // it refers to state at its server, or has a tool that the server runs
};

struct RequestsLook {
  std::vector<RequestLook> running;
  bool whole = true;  // false: there were more than a look takes; what is missing may still run
};

struct DirectorLook {
  std::string process;  // another one is a restart
  /// A process from before a reload still finishes its answers, of whichever server.
  bool older_runs = false;
  bool sticky = false;                        // it hashes, or binds clients to servers
  std::map<std::string, ServerLook> servers;  // by server; one that a backend lacks is left out
  std::uint64_t asked = 0;                    // requests of users that ended, of all servers
  std::uint64_t unanswered = 0;               // of them: with an error, or cut off
  std::optional<RequestsLook> requests;       // if they were asked for; read after the counts
  bool counts_running = true;                 // false: `may_run` holds for every server
  bool costly = false;                        // a change can itself cost a request
  bool marks_diversions = false;              // a weight of 0 is always Fettle's
  std::vector<std::string> warnings{};  // of its configuration or version, for `fettle doctor`
  std::vector<std::string> faults{};    // why a change would fail, or requests go unlogged
  std::vector<std::string> unknowns{};  // what could not be checked
  bool confirmed = true;                // false: nothing shows that a change would take effect
  /// The gateway: it reports attempts, and saves requests whose attempt fails or is silent. Its
  /// `asked` and `unanswered` count users' requests, and ServerCounts counts attempts.
  bool rescues = false;
  std::uint64_t waiting = 0;  // requests that wait at the gateway because no server can take them
  // Also only of the gateway, as in Asked:
  std::uint64_t saved = 0;
  std::uint64_t open = 0;
  bool after_crash = false;
  std::vector<HarmSpell> spells;
};

}  // namespace fettle::core
