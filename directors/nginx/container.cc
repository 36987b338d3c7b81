#include "directors/nginx/container.h"

#include <algorithm>
#include <map>
#include <mutex>

#include "base/text.h"
#include "directors/nginx/config.h"
#include "io/clients/container_api.h"
#include "io/loop/files.h"

namespace fettle::directors::nginx {
namespace {

/// A runtime that is slower to say which container has the name is taken to be away.
constexpr core::Duration kInspectMax = std::chrono::milliseconds(1500);
/// The calls of one survey share a failure.
constexpr core::Duration kFailureKeptFor = std::chrono::milliseconds(100);

/// Each action has a director of its own, and must find the master while the runtime is away.
class KnownMasters {
 public:
  static KnownMasters& all() {
    static auto* const kAll = new KnownMasters;  // a file's thread may outlast main()
    return *kAll;
  }

  std::optional<Result<Master>> find(const std::string& container) {
    const std::scoped_lock lock(mutex_);
    const auto found = known_.find(container);
    if (found == known_.end()) return std::nullopt;
    const auto& [master, start, at] = found->second;
    if (!master && io::Loop::now() - at < kFailureKeptFor) return master;
    if (master && start_ticks_of(master->pid) == start) {
      if (auto now = master_at(master->pid)) return now;
    }
    known_.erase(found);
    return std::nullopt;
  }

  void note(const std::string& container, const Result<Master>& master) {
    const std::scoped_lock lock(mutex_);
    known_[container] = {.master = master,
                         .start = master ? start_ticks_of(master->pid) : std::nullopt,
                         .at = io::Loop::now()};
  }

 private:
  struct Known {
    Result<Master> master;
    std::optional<std::uint64_t> start;
    core::Time at;
  };
  std::mutex mutex_;
  std::map<std::string, Known> known_;
};

/// ContainerApi, one blocking call after the other.
class RuntimeCalls {
 public:
  RuntimeCalls(const std::string& socket, const std::string& name)
      : api_(loop_, io::container_sockets(socket), name) {}

  Result<io::Container> inspect(core::Time until) {
    std::optional<Result<io::Container>> result;
    api_.inspect([&](const Result<io::Container>& found) { finish(result, found); });
    run([] { return false; }, std::min(until, io::Loop::now() + kInspectMax));
    if (result) return *result;
    return fail(Code::Timeout, "the container runtime at " + api_.socket() + " does not respond");
  }

  /// Nothing: it has not ended.
  std::optional<Result<io::ContainerApi::Ran>> exec(const std::vector<std::string>& argv,
                                                    const Obsolete& obsolete, core::Time until) {
    std::optional<Result<io::ContainerApi::Ran>> result;
    // Docker passes the name of a stopped container on to a name server, which may not respond.
    api_.exec(argv, {"RES_OPTIONS=timeout:1 attempts:2"},
              [&](const Result<io::ContainerApi::Ran>& ran) { finish(result, ran); });
    run(obsolete, until);
    return result;
  }

 private:
  template <typename T>
  void finish(std::optional<T>& result, const T& value) {
    result = value;
    loop_.stop();
  }

  void run(const Obsolete& obsolete, core::Time until) {
    constexpr core::Duration kCheckEvery = std::chrono::milliseconds(50);
    io::Timer timer(loop_);
    std::function<void()> check = [&] {
      if (io::Loop::now() >= until || obsolete()) return loop_.stop();
      timer.start(kCheckEvery, check);
    };
    timer.start(kCheckEvery, check);
    loop_.run();
    api_.give_up();
  }

  io::Loop loop_;
  io::ContainerApi api_;
};

std::unexpected<Error> container_is_down(const std::string& name, const char* how) {
  return fail(Code::Unreachable, "nginx is down: container " + name + " " + how,
              ErrorCause::NotRunning);
}

}  // namespace

std::unexpected<Error> obsolete_error() {
  return fail(Code::Busy, "a container that the file names has just stopped");
}

bool resolves_by_docker(const Master& master) {
  constexpr std::size_t kBytesMax = 65536;
  const auto text = io::read_file(real_path(root_of(master), "/etc/resolv.conf"), kBytesMax);
  return text && text->contains("nameserver 127.0.0.11\n");
}

Result<Master> NginxContainer::master(core::Time until) const {
  const std::string key = socket_ + " " + name_;
  if (auto known = KnownMasters::all().find(key)) return std::move(*known);
  Result<Master> master = ask_runtime(until);
  KnownMasters::all().note(key, master);
  return master;
}

Result<Master> NginxContainer::ask_runtime(core::Time until) const {
  const auto container = RuntimeCalls(socket_, name_).inspect(until);
  if (!container && container.error().code != Code::NotFound) {
    return fail(container.error().code,
                "nginx's container " + name_ + " cannot be found: " + container.error().what);
  }
  if (!container) return container_is_down(name_, "does not run, and does not exist");
  if (container->pid == 0) return container_is_down(name_, "does not run");
  auto master = master_under(static_cast<int>(container->pid));
  if (master) return master;
  return container_is_down(name_, "has no nginx master process");
}

Status NginxContainer::test(const std::vector<std::string>& argv, const Obsolete& obsolete,
                            core::Time until) const {
  RuntimeCalls runtime(socket_, name_);
  const auto container = runtime.inspect(until);
  if (!container) return fail(Code::Io, container.error().what);
  if (container->status == "paused") return container_is_down(name_, "is paused");
  const auto ran = runtime.exec(argv, obsolete, until);
  const std::string what = "`nginx -t` in container " + name_;
  if (!ran && obsolete()) return obsolete_error();
  if (!ran) return fail(Code::Timeout, what + " did not end in time");
  if (!*ran) return fail(Code::Io, ran->error().what);
  constexpr std::int64_t kNotStarted = 126;  // and above: by the runtime, or by a signal
  const auto& [exit_code, output] = **ran;
  if (exit_code == 0) return {};
  return fail(exit_code >= kNotStarted ? Code::Io : Code::Refused,
              what + " failed: " + printable(joined(output, " ")));
}

}  // namespace fettle::directors::nginx
