// Happy path: edit → test → reload or recreate → wait for new workers.
// Failures: each one puts the files back, and a recreated nginx is recreated again with them.
#include "cli/setup/edit/connect.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <functional>
#include <thread>

#include "base/text.h"
#include "cli/commands/service.h"
#include "cli/setup/find_containers.h"
#include "directors/nginx/processes.h"
#include "io/loop/descriptor.h"
#include "io/loop/files.h"

namespace fettle::cli::setup {
namespace {

constexpr core::Duration kNginxUpWithin = std::chrono::seconds(30);

/// With the caller's variables, which a Compose file may use, but at the runtime that setup read.
Result<std::string> run_for(const RunningNginx& nginx, const std::vector<Words>& parts) {
  Words command;
  for (const Words& part : parts) command.insert(command.end(), part.begin(), part.end());
  Words variables{"DOCKER_HOST=unix://" + nginx.socket};
  for (char* const* entry = environ; *entry != nullptr; ++entry) {
    const std::string variable = *entry;
    const std::string name = variable.substr(0, variable.find('='));
    if (!has({"DOCKER_HOST", "DOCKER_CONTEXT", "COMPOSE_REMOVE_ORPHANS"}, name)) {
      variables.push_back(variable);
    }
  }
  return run_system_program(command, nginx.exec.empty() ? Words{} : variables);
}

/// In a container of its own, which has the volumes that the Compose files name now.
Status test_in_new_container(const RunningNginx& nginx) {
  FETTLE_CHECK(run_for(nginx, {nginx.compose,
                               {"run", "--rm", "--no-deps", "-T", "--entrypoint"},
                               {nginx.command.front(), nginx.service},
                               {nginx.command.begin() + 1, nginx.command.end()},
                               {"-t", "-q"}}));
  return {};
}

/// Keeps the inode, which a container may have mounted, and with it the owner, mode and links.
Status overwrite(const std::string& path, std::string_view text) {
  const io::Descriptor file(open(path.c_str(), O_WRONLY | O_CLOEXEC | O_NONBLOCK));
  if (file.get() < 0) return io::system_error("open " + path);
  const auto size = static_cast<off_t>(text.size());
  while (!text.empty()) {
    const ssize_t count = write(file.get(), text.data(), text.size());
    if (count < 0) return io::system_error("write " + path);
    text.remove_prefix(static_cast<std::size_t>(count));
  }
  if (ftruncate(file.get(), size) != 0 || fsync(file.get()) != 0) {
    return io::system_error("write " + path);
  }
  return {};
}

/// Tries every file, and returns the first failure.
Status overwrite_all(const Connection& connection, std::string EditedFile::* text) {
  Status first;
  for (const EditedFile& file : connection.files) {
    const Status written = overwrite(file.path, file.*text);
    if (first) first = written;
  }
  return first;
}

Status await_nginx(const std::function<bool()>& is_up) {
  constexpr auto kCheckEvery = std::chrono::milliseconds(200);
  const core::Time latest = io::Loop::now() + kNginxUpWithin;
  while (!is_up()) {
    if (io::Loop::now() >= latest) {
      return fail(Code::Timeout, "nginx started no new worker within " +
                                     core::to_string(kNginxUpWithin) + "; see its log");
    }
    std::this_thread::sleep_for(kCheckEvery);
  }
  return {};
}

Status reload_nginx(const RunningNginx& nginx) {
  using directors::nginx::Worker;
  FETTLE_CHECK(directors::nginx::master_at(nginx.master));
  const std::vector<Worker> old = directors::nginx::workers_of(nginx.master);
  if (kill(nginx.master, SIGHUP) != 0) return io::system_error("reload nginx");
  return await_nginx([&] {
    return std::ranges::any_of(directors::nginx::workers_of(nginx.master), [&](const Worker& one) {
      return std::ranges::count(old, one.pid, &Worker::pid) == 0;
    });
  });
}

bool has_workers(const RunningNginx& nginx, const Options& options) {
  const ProcessTable processes = read_processes();
  Found now;
  find_containers(options, processes, now);
  return std::ranges::any_of(processes, [&](const auto& process) {
    const auto& [pid, one] = process;
    if (one.arguments.empty() || !one.arguments.front().starts_with("nginx: worker")) return false;
    const Container* container = container_of(now.containers, processes, pid);
    return container != nullptr && container->spec_name == nginx.container;
  });
}

Status recreate_nginx(const RunningNginx& nginx, const Options& options) {
  FETTLE_CHECK(run_for(nginx, {nginx.compose,
                               {"up", "-d", "--no-deps", "--no-build", "--force-recreate"},
                               {nginx.service}}));
  return await_nginx([&] { return has_workers(nginx, options); });
}

/// `touched`: nginx was given the edits.
Status take_back(const Connection& connection, const Options& options, const Error& cause,
                 bool touched) {
  Status back = overwrite_all(connection, &EditedFile::before);
  if (!back) {
    return fail(Code::Corrupt, cause.what + "\nSetup could not put your files back: " +
                                   back.error().what + ". Copies are in " + kOriginalsFolder + ".");
  }
  if (touched) {
    back = connection.recreates ? recreate_nginx(connection.nginx, options)
                                : reload_nginx(connection.nginx);
  }
  const std::string state =
      back ? "nginx runs with them." : "but nginx may be down: " + back.error().what;
  return fail(Code::Io, "nginx did not take the edits: " + cause.what +
                            "\nYour files are as they were, " + (back ? "and " : "") + state);
}

Status edit_and_apply(const Connection& connection, const Options& options) {
  const RunningNginx& nginx = connection.nginx;
  const Status can_test = connection.recreates ? test_in_new_container(nginx) : Status{};
  // With a fixed address the service cannot run twice. Any other failure may come from a file that
  // only the running container has, and which a new one would lose.
  if (!can_test && !lower_case(can_test.error().what).contains("address already in use")) {
    return fail(Code::Refused,
                "a new container of nginx fails its test even without the edits, so setup has left "
                "nginx and your files alone: " +
                    can_test.error().what + "\nTo make the edits yourself: fettle setup --yes");
  }
  Status done = overwrite_all(connection, &EditedFile::text);
  if (done && can_test) {
    done = connection.recreates ? test_in_new_container(nginx) : test_nginx(nginx);
  }
  if (!done) return take_back(connection, options, done.error(), false);
  done = connection.recreates ? recreate_nginx(nginx, options) : reload_nginx(nginx);
  return done ? done : take_back(connection, options, done.error(), true);
}

}  // namespace

void check_compose(Editable& editable) {
  RunningNginx& nginx = editable.nginx;
  Words problems;
  for (Words command : {Words{"docker", "compose"}, Words{"docker-compose"}}) {
    command.insert(command.end(), nginx.project.begin(), nginx.project.end());
    const auto said = run_for(nginx, {command, {"config", "--hash", nginx.service}});
    if (!said) {
      problems.push_back(said.error().what);
    } else if (!nginx.config_hash.empty() && said->contains(nginx.config_hash)) {
      nginx.compose = command;
      return;
    } else {
      editable.no_recreate =
          "Compose would change more of nginx's container than its volumes. Its service was "
          "edited since the last `docker compose up`, or a variable is missing in this shell";
      return;
    }
  }
  editable.no_recreate = problems.front();
}

Status test_nginx(const RunningNginx& nginx) {
  FETTLE_CHECK(run_for(nginx, {nginx.exec, nginx.command, {"-t", "-q"}}));
  return {};
}

Status connect_nginx(const Connection& connection, const Options& options) {
  // An end in the middle would leave the files half edited, or nginx down.
  std::map<int, void (*)(int)> handlers;
  for (const int number : {SIGINT, SIGHUP}) handlers[number] = std::signal(number, SIG_IGN);
  Status done = edit_and_apply(connection, options);
  for (const auto& [number, handler] : handlers) std::signal(number, handler);
  return done;
}

}  // namespace fettle::cli::setup
