// ServerAddresses: which server a numeric address in a log or a connection belongs to. A container
// has the addresses that its runtime shows; other names are resolved on this host, which blocks.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "directors/director.h"

namespace fettle::directors {

class ServerAddresses {
 public:
  /// The requests that ran at a container are logged after its end. So its addresses stay its own
  /// for this long, unless it or another container runs with them.
  static constexpr core::Duration kKeptAfterStop = std::chrono::seconds(10);

  /// The servers of `survey`, by numeric address.
  std::map<std::string, std::string> of(const Survey& survey, const ServerContainers& containers,
                                        core::Time now);

 private:
  struct Seen {
    std::string server;
    core::Time at;
  };
  void resolve(std::vector<std::string> names, core::Time now);

  std::vector<std::string> names_;
  core::Time resolved_at_;
  std::map<std::string, std::string> resolved_;
  std::map<std::string, Seen> of_containers_;
};

}  // namespace fettle::directors
