// HostContext: what the probes of nodes on this member's own host share. Work loop only.
#pragma once

#include <memory>
#include <string>
#include <typeindex>
#include <unordered_map>
#include <utility>
#include <vector>

#include "core/model/run_program.h"
#include "core/model/task.h"
#include "io/clients/container_watch.h"
#include "io/loop/loop.h"

namespace fettle::probes {

class HostContext {
 public:
  struct Settings {
    std::string member;            // this one's name
    std::string container_socket;  // empty: the defaults
    std::string data_dir;
  };

  HostContext(io::Loop& loop, Settings settings) : loop_(loop), settings_(std::move(settings)) {}

  /// Runs the program of a script probe, which ends when the result is dropped. It may be empty.
  std::function<std::shared_ptr<void>(core::RunProgram, std::function<void(core::TaskResult)>)>
      run_program;
  /// Whether `allow.uploads` has the file. It may be empty.
  std::function<bool(const std::string& path)> may_upload;
  /// What the commands of a node's processes show of parts beside those `listed`, as a clause. It
  /// can block, and any thread may call it. It may be empty.
  std::function<std::string(const std::vector<int>& pids,
                            const std::vector<core::PartSpec>& listed)>
      find_unlisted_parts;
  /// Whether a process is set to unload an idle model. The same holds for this one.
  std::function<bool(int pid)> is_set_to_sleep;

  io::Loop& loop() const { return loop_; }
  const Settings& settings() const { return settings_; }
  void use_container_socket(std::string path) {
    settings_.container_socket = std::move(path);
    if (const auto watch = containers_.lock()) watch->use(container_sockets());
  }

  /// The host's one watch of its containers. It lives while somebody holds it.
  std::shared_ptr<io::ContainerWatch> containers() {
    auto watch = containers_.lock();
    if (!watch)
      containers_ = watch = std::make_shared<io::ContainerWatch>(loop_, container_sockets());
    return watch;
  }

  /// The host's one reader of this type, made by `Reader(*this)`. It lives while somebody holds it,
  /// so a host without such probes has no thread or child process for them.
  template <typename Reader>
  std::shared_ptr<Reader> shared() {
    if (auto known = readers_[typeid(Reader)].lock()) {
      return std::static_pointer_cast<Reader>(known);
    }
    auto made = std::make_shared<Reader>(*this);
    readers_[typeid(Reader)] = made;
    return made;
  }

 private:
  std::vector<std::string> container_sockets() const {
    return io::container_sockets(settings_.container_socket);
  }

  io::Loop& loop_;
  Settings settings_;
  std::unordered_map<std::type_index, std::weak_ptr<void>> readers_;
  std::weak_ptr<io::ContainerWatch> containers_;
};

}  // namespace fettle::probes
