// ContainerApi: requests about one container to Docker's API on a Unix socket, one at a time. The
// paths name no API version, since no version is served by both old Podman and new Docker. Each
// request has its own connection, so none is ever sent twice. Callbacks never come from within a
// call, and may make the next one.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "io/clients/container_answers.h"
#include "io/clients/http_client.h"

namespace fettle::io {

class ContainerApi {
 public:
  template <typename T>
  using Done = std::function<void(const Result<T>&)>;

  static constexpr core::Duration kRespondsWithin = std::chrono::seconds(10);
  static constexpr std::size_t kBodyBytesMax = std::size_t{4} * 1024 * 1024;

  /// `sockets` are asked in turn, until one has the container. `name`: its name, or a Compose
  /// service as PROJECT/SERVICE, or a replica as PROJECT/SERVICE/NUMBER.
  ContainerApi(Loop& loop, std::vector<std::string> sockets, std::string name);

  /// Looks the name up anew, so that a container which was replaced is followed. The other calls
  /// are about the container that was found last.
  void inspect(Done<Container> done);
  /// All containers of the first socket, also stopped ones. The name takes no part.
  void list(Done<std::vector<ListedContainer>> done);
  /// What an image's name stands for at the first socket that can be reached. The container's name
  /// takes no part.
  void image_id(const std::string& image, Done<std::string> done);
  /// Past events. A runtime may keep none, so a failure gives an empty result.
  void events(core::WallTime since, std::function<void(const ContainerEvents&)> done);
  void log(std::size_t lines, core::WallTime since, core::WallTime until,
           Done<std::vector<std::string>> done);
  /// The same, as a body for parse_stamped_log().
  void stamped_log(std::size_t lines, core::WallTime since, Done<std::string> done);
  /// The same for all lines of that time.
  void stamped_log_between(core::WallTime since, core::WallTime until, Done<std::string> done);
  /// `verb`: `start`, `stop` or `restart`. The runtime kills what has not stopped after
  /// `kill_after`. Refused: it was not carried out. With another error, it may have been.
  void order(const std::string& verb, core::Duration kill_after, Done<void> done);
  struct Ran {
    std::int64_t exit_code = 0;
    std::vector<std::string> output;
  };
  /// Runs a command in the container, as the container's user. It goes on after give_up().
  void exec(const std::vector<std::string>& argv, const std::vector<std::string>& environment,
            Done<Ran> done);
  /// Ends the request under way without its callback.
  void give_up() { connection_.give_up(); }

  [[nodiscard]] const std::string& socket() const { return sockets_[at_]; }

 private:
  [[nodiscard]] std::string log_path(const std::string& lines, core::WallTime since) const;
  void find(Done<Container> done);
  void list_where(const std::string& query, Done<std::vector<ListedContainer>> done);
  void inspect_at(const std::string& name_or_id, Done<Container> done);
  void start_exec(const std::string& id, Done<Ran> done);
  void request(const char* method, std::string path, core::Duration within, Done<std::string> done,
               std::string json = "");
  [[nodiscard]] Result<std::string> body_of(HttpResult result, core::Duration within) const;
  [[nodiscard]] std::unexpected<Error> unreadable(const Error& error) const;

  HttpConnection connection_;
  std::vector<std::string> sockets_;
  std::string name_;
  std::size_t at_ = 0;
  std::string id_;
  bool one_responded_ = false;  // a runtime said that it has no such container
};

}  // namespace fettle::io
