// WrappedContainer: finds the container behind a unit that runs only a client, such as `docker
// run`. Its processes are children of the runtime, outside the unit's control group. It only reads.
// Work loop only.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "io/clients/container_answers.h"
#include "io/host/watched_process.h"

namespace fettle::io {
class ContainerApi;
class ContainerWatch;
}  // namespace fettle::io

namespace fettle::probes {

class HostContext;

struct ContainerClient {
  std::vector<std::string> arguments;
  std::uint16_t port = 0;  // the node's
  core::WallTime began;    // the unit's main process
};

/// The ID of the running container that the client names. Without a name: the one that publishes
/// the node's port, or else one in the host's network that was made from the client's image since
/// the unit began. Empty unless exactly one fits.
std::string container_of_client(const ContainerClient& client,
                                const std::vector<io::ListedContainer>& containers);

class WrappedContainer {
 public:
  explicit WrappedContainer(HostContext& host);
  ~WrappedContainer();
  WrappedContainer(const WrappedContainer&) = delete;
  WrappedContainer& operator=(const WrappedContainer&) = delete;

  /// What is known now; its PID is 0 until the runtime has responded. `is_seen`: the previous
  /// result still has processes, so the runtime need not be asked again.
  io::ContainerProcess find(const ContainerClient& client, bool is_seen);

 private:
  static constexpr core::Duration kAskEvery = std::chrono::seconds(5);

  HostContext& host_;
  std::shared_ptr<io::ContainerWatch> containers_;
  std::unique_ptr<io::ContainerApi> api_;
  io::ContainerProcess found_;
  core::Time next_request_;
};

}  // namespace fettle::probes
