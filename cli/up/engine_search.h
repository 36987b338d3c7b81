// EngineSearch: finds the servers among the processes of one start of the command, and what each
// serves with which key. It blocks.
#pragma once

#include <sys/types.h>

#include <map>

#include "cli/setup/first_start.h"
#include "cli/setup/listeners.h"
#include "cli/up/config.h"

namespace fettle::cli::up {

struct FoundServer {
  Server server;
  std::string api_key;
  pid_t pid = 0;            // 0: it is foreign
  std::string gpu_request;  // gpu_request_in()
  bool holds_gpu = true;    // also if that cannot be read
};

struct Findings {
  std::vector<FoundServer> servers;  // those that are up, the likeliest first
  std::vector<std::uint16_t> ports;  // all that the processes listen at
  std::string awaited;               // why a server is not up
  bool may_load = false;             // it has opened no port, and runs no container
  bool is_unknown = false;           // the first responds, but not as a server that Fettle can use
  core::Duration idle_for{0};        // without CPU, disk or download; only while none is up
  core::Assessment start;            // the same
  std::optional<core::Address> exposed_at;  // the moved engine listens there, beyond loopback
};

class EngineSearch {
 public:
  /// `guard`: the process below which the engine runs.
  EngineSearch(Settings settings, pid_t guard) : settings_(std::move(settings)), guard_(guard) {
    if (settings_.in_place) settings_.urls = {{settings_.in_place->engine, false}};
  }

  /// A server that is up is not asked again. `main`: the command's main process.
  Findings search(pid_t main);

 private:
  struct Asked {
    std::optional<FoundServer> found;
    std::string awaited;
    bool is_unknown = false;
    int refusals = 0;  // responses that are not an inference server's
  };
  void ask(const spec::ServerUrl& url, const setup::Listener* listener, Asked& asked) const;
  std::string why_not_the_engine(const Server& server, const setup::Listener* listener) const;

  Settings settings_;
  pid_t guard_;
  std::map<std::string, core::Address> sockets_;
  std::vector<setup::Listener> listeners_;
  std::map<std::string, Asked> asked_;  // by URL and process
  setup::FirstStart start_;
};

/// The process has a device open that may be a GPU.
bool may_hold_gpu(pid_t pid);

/// llama.cpp's API does not show `--sleep-idle-seconds`, but a local process does.
bool is_set_to_sleep(const core::Address& numeric);

}  // namespace fettle::cli::up
