// KindSpec: what a probe, action, director or receiver kind declares about itself as plain data, in
// its folder's kinds.inc. `spec` takes the schema from it, the documentation its reference, the
// tests their contract test. A kind is one .cc and one FETTLE_KIND entry.
//
//   FETTLE_KIND(tcp, .name = "tcp", .doc = "connect to the node's port and hang up",
//               .fault_class = FaultClass::Reachability, .affects = Affects::Down)
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/model/value.h"
#include "core/model/words.h"

namespace fettle::core {

enum class OptionType : std::uint8_t {
  Text,
  Integer,
  Boolean,
  Span,        // a duration
  Factor,      // 1.5; kept as thousandths
  Share,       // 20%; kept as 20
  Path,        // an HTTP path: begins with '/'
  Header,      // the name of an HTTP header
  Pointer,     // a place in JSON (RFC 6901): /data/0/status
  Metric,      // a metric in Prometheus' form: name, or name{label="value"}
  File,        // the absolute path of a file on the host
  Url,         // http:// or https://
  Socket,      // absolute path of a unix socket, or host:port
  Address,     // host:port
  Secret,      // the name of a secret, never its value
  Member,      // a member's name
  ServerName,  // a server's or backend's name at a director
  Unit,        // a unit of systemd, with its ending: vllm@chat.service
  Container,   // a container's name, or a Compose service: PROJECT/SERVICE
  Service,     // a service of this spec; and so on
  Node,
  Receiver,
  Condition,  // an expression that is true or false
  Template,   // text with `${…}`
  Argv,       // a program's absolute path, then its arguments, each a Template; no shell
  User,       // a login name or a user ID
  Listen,     // where to listen: a numeric address and a port; a bare port is on loopback
};

/// What the names in a map of texts are, which the spec gives them.
enum class MapOf : std::uint8_t {
  Nothing,    // it is no map
  Headers,    // of a request
  Readings,   // that `pass` and `warn` can then use
  Codes,      // whole numbers, each with one of the option's `words`
  Variables,  // of a program's environment
  Patterns,   // of lines in a log (line_pattern.h)
  Places,     // in JSON
};

/// One key of the language: an option of a kind, or what core/model/spec_keys.h describes.
struct OptionSpec {
  std::string name;  // of a kind's option `request.path`: the key `path` in the map `request`
  OptionType type = OptionType::Text;
  bool list = false;  // several of them; one alone may stand without brackets
  bool required = false;
  bool on_host = false;  // it names what the kind uses on its host: the allow-list must hold that
  std::string default_text{};        // as the YAML would write it; empty: none
  std::int64_t min = 0;              // bounds of a number as it is kept, or of a
  std::int64_t max = 0;              // Span in ns; min == max: none
  std::string doc;                   // one line for the reference
  std::vector<std::string> words{};  // of a Text: the only ones; empty: any
  std::vector<std::string> later{};  // words that a later version will take
  MapOf map_of = MapOf::Nothing;     // a map: each of its values is of `type`
  ValueType reads = ValueType::Any;  // the type of its readings
  bool checked_later = false;        // of a Condition: its names are known once all files are read
  bool takes_json = false;           // of a Template: a map or a list stands for its JSON
  std::uint32_t gate = 0;            // the engine level that it needs
};

/// What a kind of load balancer can tell and do. The default is nothing, which is always safe.
struct Abilities {
  bool running = false;   // it counts the requests that run at each server
  bool counters = false;  // it counts how requests ended, also without a request log
  bool weights = false;
  bool ends = false;  // it can end the requests that run at a server
};

struct KindSpec {
  std::string name;
  std::string doc;
  std::vector<OptionSpec> options;
  // Probe kinds: who looks, and what a failure means unless the probe says otherwise.
  From from = From::Each;
  FaultClass fault_class = FaultClass::Service;
  Affects affects = Affects::Down;
  std::vector<ValueSpec> readings{};  // what `pass` and `warn` can name beside `total`
  /// Action kinds. Where one runs follows from what it does: traffic has a task at each director
  /// host, and work has one at the member that the step's `on` names, else at the node's `host`.
  Meaning means{};
  std::string allow{};  // the word of a host's allow-list; empty: it uses nothing there
  std::string title{};  // of a director kind: as people are told of it
  Abilities can{};
  bool by_address = false;  // it knows a server by its address, and not by a name
  std::string by_hand{};    // how an operator gives a server its traffic without Fettle
  std::uint32_t gate = 0;   // the engine level that it needs
};

}  // namespace fettle::core
