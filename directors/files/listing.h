// Listing: what a load balancer's file says of its servers, whatever its format. Roster: what that
// means together with Fettle's notes in the file. Pure.
//
// A file has only `down` and a weight. The notes add why a server is down, its own weight, and the
// weight that Fettle wrote. Where the file differs from a note, a person has edited it, and wins.
//
// A *group* is an operator's line that names all replicas of a Compose service. Its replicas are
// either *expanded* to a line each, or *implied* by it. The notes keep the state of implied ones.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "directors/director.h"

namespace fettle::directors {

inline constexpr std::uint32_t kFileWeightMax = 100000;
/// Begins a survey's warning. `fettle doctor --through` gives that warning as its cause.
inline constexpr std::string_view kLogNotMatched = "the request log cannot be matched to ";

struct Listed {
  std::string address;  // as the file spells it, with its port
  std::string name;     // of its node, if the format has names
  bool down = false;
  std::uint32_t weight = 1;  // 0: the format loses the weight of a server that is down
  bool backup = false;
  bool unresolved = false;  // its name did not resolve: it is down, and the file hides the name
  std::string replica_of;   // Fettle added this line, as a copy of the one with that address
  friend bool operator==(const Listed&, const Listed&) = default;
};

struct Listing {
  std::string scope;  // the upstream or service
  std::vector<Listed> servers;
  std::vector<Listed> expanded;  // the operator's lines that their replicas' lines stand in for
  std::vector<std::string> notes;
  std::string requests;  // a socket that the file names for its reader
  bool sticky = false;
  bool keeps_connections = false;

  /// Another one with each of Fettle's changes; empty: it has made none.
  [[nodiscard]] std::string generation() const;
  friend bool operator==(const Listing&, const Listing&) = default;
};

/// One change of one server. Weights are in hundredths of the file's, as a survey shows them.
struct ServerEdit {
  std::string server;
  std::optional<ServerAdmin> admin;
  std::uint32_t share = 0;  // of its own weight, in percent; 0: as it is
  std::optional<std::uint32_t> weight;
};

class Roster {
 public:
  explicit Roster(Listing listing);

  /// The servers, and as `process` an id that lasts as long as the notes do. So a file that was
  /// replaced as a whole counts as a restart, and an edited one as an operator's decision.
  [[nodiscard]] Survey survey() const;
  /// False: there is no such server.
  bool apply(const ServerEdit& edit);
  /// Makes the servers exactly these (by name, the address). Those that stay keep their state.
  void replace_servers(const std::map<std::string, std::string>& servers);
  /// False: there is no such server, it is marked already, or no other would get the requests.
  bool mark_unresolved(const std::string& address);
  /// Unmarks the servers that are to get requests. False: there is none.
  bool retry_unresolved();
  /// What the file is to say now. `generation` also becomes the id, if there is none.
  [[nodiscard]] Listing listing(const std::string& generation) const;
  /// The file need not change in order to say what `other` has.
  [[nodiscard]] bool says_the_same(const Roster& other) const;

  /// Learns which servers are containers, and which of them run. It changes no line.
  void take(const ServerContainers& containers);
  /// After take(): gives replicas their lines or takes them away, and hides the names of stopped
  /// containers. False: no server runs. The names are then plain, so that the load balancer can
  /// start with them later, but it would reject the file now.
  bool follow(bool balancer_runs);
  /// Puts the operator's lines and names back, except where that would give requests to a server
  /// that is out. Unless `for_good`, such a server also keeps its hidden name and its note.
  void withdraw(bool for_good);
  /// After take(): a load balancer would fail to resolve a name.
  [[nodiscard]] bool names_stopped() const;
  /// After take(): of the containers that get requests, by server.
  [[nodiscard]] std::map<std::string, std::set<std::string>> addresses_in_traffic() const;

 private:
  static constexpr std::uint32_t kHundredths = 100;

  struct State {
    ServerAdmin admin = ServerAdmin::Ready;
    bool disabled = false;  // a person marked it down
    std::uint32_t own = 1;  // the weight that a person gave it
    std::uint32_t now = 0;  // in hundredths; 0: it is diverted
    bool waits = false;     // a replica that is kept out until its first good canary
    [[nodiscard]] bool is_down() const { return admin != ServerAdmin::Ready || now == 0; }
    [[nodiscard]] bool is_steered() const { return is_down() || now != own * kHundredths; }
  };
  struct Note {
    State state;
    std::uint32_t wrote = 0;
    std::string group;  // of an implied replica
  };
  static std::optional<Note> parse_note(const std::string& text);
  static std::string note_text(const std::string& address, const State& state, std::uint32_t wrote);
  static State state_of(const Listed& server, const std::string& note, std::uint32_t usual);
  static core::ServerLook look_of(const State& state);
  [[nodiscard]] core::ServerLook look_of_implied(const std::string& replica) const;
  [[nodiscard]] bool sends(const Listed& server) const;

  /// Null: there is none.
  [[nodiscard]] const Listed* line_of(const std::string& address) const;
  [[nodiscard]] std::optional<std::uint32_t> weight_of_group(const std::string& group) const;
  /// The replicas of each.
  [[nodiscard]] std::map<std::string, std::vector<std::string>> groups() const;
  [[nodiscard]] bool wants_lines(const std::string& group, std::vector<std::string> replicas,
                                 bool balancer_runs) const;
  void forget_removed_replicas();
  void expand(const std::string& group);
  void collapse(const std::string& group);
  void admit();

  Listing listing_;
  std::string id_;
  std::map<std::string, State> states_;         // by address; of implied replicas too
  std::map<std::string, std::string> implied_;  // by replica, its group
  ServerContainers containers_;
  std::set<std::string> stopped_;  // containers, and groups of which no replica runs
};

/// For formats with `#` comments: the notes of `scope`, and the text with other notes in their
/// place.
std::vector<std::string> notes_in(std::string_view text, const std::string& scope);
std::string with_notes(std::string_view text, const Listing& listing);

/// A host name or address with a port, in letters that mean nothing in any format that is written.
bool is_plain_address(std::string_view address);
/// A weight as a file has it. Nothing: it is no whole number up to kFileWeightMax.
std::optional<std::uint32_t> weight_in(std::string_view text);

}  // namespace fettle::directors
