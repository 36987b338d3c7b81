// Parsers for the responses of Docker's API, which Podman serves too. They do no I/O, and accept
// any bytes.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "core/model/time.h"

namespace fettle::io {

/// Where Docker and Podman listen by default, in the order in which they are asked.
inline constexpr std::array<const char*, 2> kContainerSockets{"/run/docker.sock",
                                                              "/run/podman/podman.sock"};

/// The configured socket, or else the default ones.
inline std::vector<std::string> container_sockets(const std::string& configured) {
  if (!configured.empty()) return {configured};
  return {kContainerSockets.begin(), kContainerSockets.end()};
}

/// Docker and Compose abbreviate an ID to so many digits.
inline constexpr std::size_t kShortIdDigits = 12;

inline constexpr const char* kComposeProject = "com.docker.compose.project";
inline constexpr const char* kComposeService = "com.docker.compose.service";
inline constexpr const char* kComposeNumber = "com.docker.compose.container-number";

/// A running container's IPv4 address in one network.
struct ContainerAddress {
  std::string ip;
  std::int64_t prefix_bits = 0;
  std::string gateway;
  friend bool operator==(const ContainerAddress&, const ContainerAddress&) = default;
};

/// One entry of `GET /containers/json`.
struct ListedContainer {
  std::string id;
  std::string name;
  std::string status;  // `running`, `exited`, …
  std::int64_t created_s = 0;
  std::map<std::string, std::string> labels;
  std::vector<ContainerAddress> addresses;
  bool host_network = false;
  std::string image;
  std::vector<std::int64_t> published_ports;  // on the host, sorted
  friend bool operator==(const ListedContainer&, const ListedContainer&) = default;
};
Result<std::vector<ListedContainer>> parse_container_list(std::string_view body);

/// `PROJECT/SERVICE`; empty if Compose did not make it, or made it for `compose run` or a hook.
std::string compose_service_of(const ListedContainer& container);
/// Its number among the replicas of its Compose service, from 1. 0: it has none.
std::uint32_t replica_number_of(const ListedContainer& container);
/// Whether it goes by `name`: its own, `PROJECT/SERVICE`, or `PROJECT/SERVICE/NUMBER`.
bool goes_by(const ListedContainer& container, const std::string& name);
/// The one container of this Compose service. While Compose replaces it there are two: the one that
/// runs counts, else the newer one. Conflict: the service has replicas.
Result<ListedContainer> container_of_service(const std::vector<ListedContainer>& all,
                                             const std::string& service);

/// The response of `GET /containers/ID/json`.
struct Container {
  std::string id;
  std::string name;
  std::string status;  // `created`, `running`, `paused`, `restarting`, `stopping`, `exited`, …
  std::uint32_t pid = 0;
  std::int64_t exit_code = 0;
  bool oom_killed = false;
  std::string error;       // why the runtime could not start it
  std::string health;      // by its own health check; empty: it has none
  core::WallTime started;  // 0: never
  core::WallTime finished;
  std::string restart_policy;     // `no`, `always`, `unless-stopped`, `on-failure`
  std::int64_t restarts_max = 0;  // of `on-failure`; 0: no limit
  std::int64_t restarts = 0;
  std::int64_t stop_timeout_s = 0;
  bool auto_remove = false;
  std::vector<ContainerAddress> addresses;
  std::string image;  // its name
  std::string image_id;
  std::vector<std::string> command;           // with the entrypoint
  std::map<std::string, std::string> mounts;  // the host's path, by the container's
};
Result<Container> parse_container(std::string_view body);
/// Of `GET /images/NAME/json`, in the form of Container::image_id. Empty: it has none.
std::string parse_image_id(std::string_view body);

/// One line of `GET /events` about a container.
struct ContainerEvent {
  /// Its ID, name and labels. Podman's events may lack the labels.
  ListedContainer container;
  std::string action;  // `create`, `start`, `kill`, `die`, `stop`, `pause`, `destroy`, …
  std::string signal;  // of `kill`, as a number; Podman names none
  std::string exit_code;
  core::WallTime at;
};
/// Nothing: the line is not about a container, or cannot be read.
std::optional<ContainerEvent> parse_container_event(std::string_view line);

/// What the events of one container say about its end. 0: there is no such event.
struct ContainerEvents {
  core::WallTime died;
  core::WallTime signalled;  // somebody had the runtime send it a signal that ends a process
  core::WallTime stopped;    // somebody's `stop` or `kill` was carried out
  std::string exit_code;     // of the newest end
  bool cleaned_up = false;   // by Podman, since then
  std::array<core::WallTime, 2> earlier_deaths{};  // before `died`, the newest first
};
/// Events come in the order in which they happened.
void add_event(ContainerEvents& events, const ContainerEvent& event);
/// The newest of each kind in a response of `GET /events`. Lines that cannot be read are skipped.
ContainerEvents parse_container_events(std::string_view body, const std::string& id);

/// Podman writes the events of an end shortly after the state shows it. And a stop may be the first
/// half of a restart.
inline constexpr std::chrono::seconds kEventsLag(2);
/// Podman has no status for a container that its restart policy is about to start.
inline constexpr std::chrono::seconds kPolicyLag(10);

/// Its restart policy starts it after the way in which it has ended, unless it was stopped.
bool policy_restarts(const Container& container);
/// Docker still says `running` while it waits for a container to stop.
bool is_being_stopped(const Container& container, const ContainerEvents& events,
                      core::WallTime now);

enum class EndedBy : std::uint8_t {
  Order,   // or it was never started
  Itself,  // the events have its end, and no order
  Unknown  // they lack its end
};
/// Of a container that does not run.
EndedBy ended_by(const Container& container, const ContainerEvents& events);
/// It ended within kEventsLag, so ended_by() may still change.
bool has_just_ended(const Container& container, core::WallTime now);

/// The lines of `GET /containers/ID/logs`, which come in frames unless it has a terminal.
std::vector<std::string> parse_container_log(std::string_view body);
/// The same with `timestamps=1`: each line, whole and unchanged, with its time. A line without one
/// gets that of the line before.
std::vector<std::pair<core::WallTime, std::string>> parse_stamped_log(std::string_view body);

/// The body of `POST /containers/ID/exec`, and the ID in its response.
std::string exec_request(const std::vector<std::string>& argv,
                         const std::vector<std::string>& environment);
Result<std::string> parse_exec_id(std::string_view body);
/// Of `GET /exec/ID/json`. Corrupt also while the command runs.
Result<std::int64_t> parse_exec_exit_code(std::string_view body);

/// The cause in an error response, as one short line.
std::string parse_container_error(std::string_view body);

}  // namespace fettle::io
