// What setup knows of a load balancer other than HAProxy. Pure.
#pragma once

#include <map>

#include "cli/setup/edit/edits.h"
#include "cli/setup/haproxy.h"

namespace fettle::cli::setup {

/// One that setup writes.
struct File {
  std::string path;
  std::string text;
  bool secret = false;                // mode 0600, and never shown
  std::optional<std::string> before;  // its text now; absent: it is new

  bool changes() const { return before != text; }
};

/// An upstream of nginx, a service of Traefik, or a model of LiteLLM.
struct Pool {
  std::string name;             // at the load balancer
  std::string place;            // file and line
  std::vector<Server> servers;  // a name is only for messages
  bool http = true;             // false: it is queried only if --backend names it
  std::string file;             // `traffic.file`; empty: `changes` says why Fettle cannot steer it
  std::vector<std::pair<std::string, std::string>> settings;  // the other keys of `traffic`
  std::string copy;                   // the text that setup writes to `file`; empty: none
  std::optional<std::string> before;  // the text of `file` now, if there is a `copy`
  std::vector<Change> changes;
  std::string service;  // set by the plan
  std::vector<Edit> edits;
  std::optional<File> logs;  // NAME.logs, which nginx's locations include
  std::string sandbox;       // the line that opens the file's folder to fettled; empty: it is open
  Words discover;            // the Compose services whose replicas are its servers
};

/// A server outside any pool.
struct DirectServer {
  std::string place;     // file and line
  core::Address listed;  // as it stands there
};

struct Balancer {
  std::string kind;    // of `traffic`, and the word in `allow`
  std::string title;   // `nginx`, `Traefik`
  std::string config;  // empty: it runs, but setup could not read its configuration
  std::vector<Pool> pools;
  std::map<core::Address, DirectServer> direct;
  std::vector<Change> changes;  // needed once, if Fettle steers any pool
  std::string container;        // that it runs in; empty: none, or setup does not know it
  Editable editable;
  std::string not_edited;  // why `changes` has what setup could make itself; set by the plan
};

/// The pool from which the plan made this service, with its load balancer; both null: none.
inline std::pair<const Balancer*, const Pool*> pool_of(const std::vector<Balancer>& balancers,
                                                       const std::string& service) {
  for (const Balancer& balancer : balancers) {
    const auto pool = std::ranges::find(balancer.pools, service, &Pool::service);
    if (pool != balancer.pools.end()) return {&balancer, &*pool};
  }
  return {};
}

}  // namespace fettle::cli::setup
