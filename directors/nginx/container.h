// NginxContainer: finds and tests an nginx in a container, by Docker's API. The runtime is asked
// for the master only when the one that this process knows has ended. It blocks.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "directors/files/file_balancer.h"
#include "directors/nginx/processes.h"

namespace fettle::directors::nginx {

/// The error of an activation that gave up because the file had become Obsolete.
std::unexpected<Error> obsolete_error();

/// Its name server is the one inside dockerd.
bool resolves_by_docker(const Master& master);

class NginxContainer {
 public:
  /// `name`: its own, or PROJECT/SERVICE.
  explicit NginxContainer(std::string name) : name_(std::move(name)) {}
  [[nodiscard]] const std::string& name() const { return name_; }
  void use_socket(std::string path) { socket_ = std::move(path); }

  /// Unreachable: the container or its runtime does not run.
  [[nodiscard]] Result<Master> master(core::Time until) const;
  /// Runs `argv` there. Refused: it failed. Unreachable: the container is paused. Io: the runtime
  /// did not run it.
  [[nodiscard]] Status test(const std::vector<std::string>& argv, const Obsolete& obsolete,
                            core::Time until) const;

 private:
  [[nodiscard]] Result<Master> ask_runtime(core::Time until) const;

  std::string name_;
  std::string socket_;  // empty: the defaults
};

}  // namespace fettle::directors::nginx
