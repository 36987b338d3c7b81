#include "cli/setup/find_balancers.h"

#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>

#include "base/text.h"
#include "cli/setup/config_files.h"
#include "cli/setup/edit/connect.h"
#include "cli/setup/listeners.h"
#include "cli/setup/look.h"
#include "directors/nginx/processes.h"
#include "io/host/proc_files.h"
#include "io/loop/files.h"

namespace fettle::cli::setup {
namespace {

struct Program {
  const char* kind;  // also the name of its process
  const char* title;
  std::string Options::* config;
  const char* in_container;  // what to do then
};

constexpr std::array<Program, 3> kPrograms{{
    {"nginx", "nginx", &Options::nginx_config,
     "Move the engines' `upstream` block to /etc/nginx/fettle/NAME.conf, and mount that folder "
     "into the container at the same path. Write a script that runs only `nginx -t` and `nginx -s "
     "reload` there. Give the service `traffic: {kind: nginx, file: FILE, test: [SCRIPT, -t], "
     "reload: [SCRIPT, -s, reload]}`, with `requests` beside the file. List the file in "
     "`allow.nginx` and the script in `allow.exec`. Do not list docker or podman there: Fettle "
     "could then run it with any arguments. See "
     "/usr/share/doc/fettle/docs/guide/load-balancers.md."},
    {"traefik", "Traefik", &Options::traefik_config,
     "Fettle cannot steer services from Docker labels. Define the engines' service in a YAML file "
     "of the file provider, in a mounted folder. Give the service `traffic: {kind: traefik, file: "
     "FILE, service_name: NAME, api: URL}`, and list the file in `allow.traefik`."},
    {"litellm", "LiteLLM", &Options::litellm_config,
     "Mount /var/lib/fettle-endpoints into the container at the same path, and pass the host's "
     "path of its configuration with --litellm-config. Do not mount /run/fettle: it holds "
     "Fettle's API socket."},
}};

struct Process {
  std::string path;  // in /proc
  Started started;
  bool in_container = false;
  int rank = 0;
};

bool exists_for(const Started& started, const std::string& path) {
  return access((started.root() + path).c_str(), F_OK) == 0;
}

/// `master.config` goes by this host's files unless -c names it.
void take_nginx_in_container(const directors::nginx::Master& master, Started& started) {
  if (has(master.arguments, "-c")) return;
  const Words usual{"/etc/nginx/nginx.conf", "/usr/local/nginx/conf/nginx.conf",
                    "/usr/local/openresty/nginx/conf/nginx.conf"};
  const auto main =
      std::ranges::find_if(usual, [&](const auto& path) { return exists_for(started, path); });
  started.config = main == usual.end() ? "" : *main;
}

/// Without -g, whose words the process's title does not keep apart.
void take_master(const directors::nginx::Master& master, Started& started) {
  started.config = master.config;
  started.pid = master.pid;
  started.command = {master.program};
  for (std::size_t i = 1; i < master.arguments.size(); i += 2) {
    const std::string& flag = master.arguments[i - 1];
    if (flag != "-g") started.command.insert(started.command.end(), {flag, master.arguments[i]});
  }
}

/// Traefik's own order, without the places in a user's home.
std::string traefik_file(const Started& started) {
  const std::string named = flag_value(started.arguments, "--configfile");
  if (!named.empty()) return path_from(started.folder, named);
  for (const std::string& folder : Words{"/etc/traefik", started.folder}) {
    for (const char* name : {"traefik.toml", "traefik.yaml", "traefik.yml"}) {
      if (exists_for(started, path_from(folder, name))) return path_from(folder, name);
    }
  }
  return "";
}

/// Absent: the process is not that program, or only one of nginx's workers.
std::optional<Process> process_as(const std::string& kind, const std::string& path,
                                  const ProcessTable& table, const Containers& containers) {
  Process process{.path = path, .started = {.arguments = arguments_of(path)}};
  Started& started = process.started;
  struct stat owner{};
  if (!runs_program(started.arguments, kind) || stat(path.c_str(), &owner) != 0) return {};
  started.user = owner.st_uid;
  std::error_code unknown;  // a program such as su is root's, under any name that its caller likes
  const std::string program = std::filesystem::read_symlink(path + "/exe", unknown).filename();
  if (!unknown && !program.starts_with(kind) && !program.starts_with("python")) return {};
  started.folder = std::filesystem::read_symlink(path + "/cwd", unknown);
  if (unknown) started.folder = "/";
  process.in_container = directors::nginx::has_other_root(pid_of(path));
  if (process.in_container && kind != "litellm") {
    started.container = container_of(containers, table, pid_of(path));
  }
  if (kind == "traefik") started.config = traefik_file(started);
  if (kind == "litellm") {
    const std::string named = flag_value(started.arguments, "--config");
    const std::string file = named.empty() ? flag_value(started.arguments, "-c") : named;
    if (!file.empty()) started.config = path_from(started.folder, file);
  }
  if (kind == "nginx") {
    if (!started.arguments.front().starts_with("nginx: master")) return {};
    const auto master = directors::nginx::master_at(pid_of(path));
    if (master) take_master(*master, started);
    if (master && started.container != nullptr) take_nginx_in_container(*master, started);
  }
  return process;
}

Result<Balancer> read_files(const std::string& kind, const Started& started, Found& found) {
  if (kind == "traefik") return read_traefik(started, found.ports, found.notes);
  if (kind == "litellm") return read_litellm(started, found.notes);
  if (started.config.empty()) return fail(Code::NotFound, "its main file was not found");
  return read_nginx(started);
}

Result<Balancer> read_balancer(const std::string& kind, const Started& started, Found& found) {
  Result<Balancer> balancer = read_files(kind, started, found);
  if (started.container == nullptr) return balancer;
  for (std::string& note : found.notes) note = with_host_paths(*started.container, note);
  show_host_paths(*started.container, balancer);
  if (!balancer) return balancer;
  translate_servers(found.containers, *started.container, *balancer, found.notes);
  Editable& editable = balancer->editable;
  const bool recreates =
      std::ranges::any_of(editable.files, [](const auto& one) { return one.second.recreates; });
  if (started.edits && recreates && editable.no_recreate.empty()) check_compose(editable);
  return balancer;
}

/// Why setup does not follow this process; empty: it does. Any user can give a process any name,
/// and with --yes nobody reads the proposal.
std::string reason_to_skip(const Program& program, const Process& process, const Options& options) {
  if (process.started.container != nullptr) return "";
  if (process.in_container) {
    return std::string("runs in a container, where setup cannot configure it. ") +
           program.in_container;
  }
  if (process.started.user == 0U) return "";
  if (program.kind == std::string("nginx")) {
    return "does not run as root, so fettled can reload it only by `traffic.test` and "
           "`traffic.reload`. Pass --nginx-config FILE, and add these.";
  }
  if (!options.yes || !unit_in(read_proc(process.path + "/cgroup")).empty()) return "";
  return std::string("is not a system service. To use it, pass --") + program.kind +
         "-config FILE.";
}

Status take_named(const Program& program, const std::string& file,
                  const std::vector<Process>& processes, Found& found) {
  std::error_code ignored;
  const std::string path = path_from(std::filesystem::current_path(ignored), file);
  Started started{.config = path, .folder = folder_of(path)};
  for (const Process& process : processes) {
    const Started& one = process.started;
    const bool mounted = one.container != nullptr && host_path(*one.container, one.config) == path;
    if (mounted || (!process.in_container && one.config == path)) started = one;
  }
  auto balancer = read_balancer(program.kind, started, found);
  if (!balancer) {
    return fail(Code::Invalid,
                std::string("--") + program.kind + "-config: " + printable(balancer.error().what));
  }
  found.balancers.push_back(std::move(*balancer));
  return {};
}

/// Lower is better. Many web applications bring an nginx without an upstream in a container.
int rank_of(const Program& program, const Process& process, const Found& found) {
  if (process.started.container == nullptr) return 1;
  Found scratch{.ports = found.ports};
  const Result<Balancer> balancer = read_files(program.kind, process.started, scratch);
  return balancer && !balancer->pools.empty() ? 2 : 3;
}

/// The first process that setup may follow counts.
void take_running(const Program& program, const std::vector<Process>& processes,
                  const Options& options, Found& found) {
  if (processes.empty()) return;
  const auto chosen = std::ranges::find_if(processes, [&](const Process& process) {
    return reason_to_skip(program, process, options).empty();
  });
  const std::string title = program.title;
  Balancer balancer{.kind = program.kind, .title = title};
  if (chosen == processes.end()) {
    found.notes.push_back(title + " " + reason_to_skip(program, processes.front(), options));
  } else if (auto read = read_balancer(program.kind, chosen->started, found)) {
    balancer = std::move(*read);
  } else {
    found.notes.push_back("Setup cannot read the configuration of " + title + ": " +
                          read.error().what + ". Correct it, or pass --" + program.kind +
                          "-config FILE.");
  }
  found.balancers.push_back(std::move(balancer));
}

}  // namespace

Status find_balancers(const Options& options, const ProcessTable& table, Found& found) {
  const Words paths = io::glob("/proc/[0-9]*");
  for (const Program& program : kPrograms) {
    std::vector<Process> processes;
    for (const std::string& path : paths) {
      auto process = process_as(program.kind, path, table, found.containers);
      if (process) processes.push_back(std::move(*process));
    }
    for (Process& process : processes) {
      process.started.edits = options.edit;
      process.rank = rank_of(program, process, found);
    }
    std::ranges::stable_sort(processes, {}, &Process::rank);
    if (const std::string& file = options.*program.config; !file.empty()) {
      FETTLE_CHECK(take_named(program, file, processes, found));
    } else {
      take_running(program, processes, options, found);
    }
  }
  found.other_balancer = std::ranges::any_of(paths, [](const std::string& path) {
    const auto name = io::short_name_of(pid_of(path));
    return name == "caddy" || name == "envoy" ||
           (name == "haproxy" && directors::nginx::has_other_root(pid_of(path)));
  });
  return {};
}

}  // namespace fettle::cli::setup
