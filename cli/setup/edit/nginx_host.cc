#include "cli/setup/edit/nginx_host.h"

#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>

#include "base/text.h"
#include "cli/setup/edit/compose_file.h"
#include "directors/nginx/config.h"
#include "io/loop/files.h"

namespace fettle::cli::setup {
namespace {

constexpr const char* kHostFolder = "/etc/nginx/fettle";  // the sandbox of fettled leaves it open

std::string compose_label(const Container& container, const std::string& name) {
  const auto label = container.labels.find("com.docker.compose." + name);
  return label == container.labels.end() ? "" : label->second;
}

std::string project_folder(const Container& container) {
  return compose_label(container, "project.working_dir");
}

Words compose_files(const Container& container) {
  Words files = split(compose_label(container, "project.config_files"), ",");
  for (std::string& file : files) file = path_from(project_folder(container), file);
  return files;
}

/// The services of each Compose file that setup can read.
std::vector<spec::Value::Entry> compose_services(const Container& container) {
  std::vector<spec::Value::Entry> services;
  for (const std::string& file : compose_files(container)) {
    const spec::Value root = read_yaml(file).value_or(spec::Value{});
    std::ranges::copy(compose_value(root, "services").map, std::back_inserter(services));
  }
  return services;
}

/// fettled can keep its file and its socket there.
bool suits_fettled(const std::string& folder) {
  constexpr std::size_t kSocketNameBytes = 32;
  std::error_code ignored;
  return scalar(folder) == folder && folder.starts_with('/') &&
         folder.size() + kSocketNameBytes < sizeof(sockaddr_un::sun_path) &&
         std::filesystem::is_directory(folder_of(folder), ignored) &&
         !std::filesystem::is_regular_file(folder, ignored) && reason_not_to_write(folder).empty();
}

std::string reason_not_to_recreate(const Container& container) {
  if (container.service.empty() || compose_files(container).empty()) {
    return "nginx needs a new container, and no Compose file describes " + container.name;
  }
  if (container.is_replica()) return "nginx's service has several containers";
  for (const spec::Value::Entry& other : compose_services(container)) {
    if (compose_value(other.value, "network_mode").text == "service:" + container.service) {
      return "the service " + other.key + " would lose its network with nginx's container";
    }
  }
  return "";
}

Words project_options(const Container& container) {
  Words options{"--project-name", container.project, "--project-directory",
                project_folder(container)};
  for (const std::string& file : compose_files(container)) {
    options.insert(options.end(), {"--file", file});
  }
  for (const std::string& file : split(compose_label(container, "project.environment_file"), ",")) {
    options.insert(options.end(), {"--env-file", path_from(project_folder(container), file)});
  }
  return options;
}

/// The usual image makes conf.d/NAME from templates/NAME.template at each start.
bool comes_from_template(const Container& container, const std::string& inside) {
  const std::string name = inside.substr(inside.rfind('/'));
  const std::string usual = container.root + "/etc/nginx/templates" + name + ".template";
  const std::string command = joined(container.command, " ");
  return access(usual.c_str(), F_OK) == 0 ||
         (command.contains("envsubst") &&
          joined(split(command, " '\""), "").contains(">" + inside));
}

bool has_configs(const Container& container) {
  return std::ranges::any_of(compose_services(container), [&](const spec::Value::Entry& one) {
    return one.key == container.service && !compose_value(one.value, "configs").list.empty();
  });
}

std::string reason_not_to_edit(const Container& container, const std::string& inside,
                               const UserFile& file) {
  if (comes_from_template(container, inside)) {
    return "envsubst makes " + inside + " from a template at each start";
  }
  if (file.path.empty()) {
    return inside + (has_configs(container) ? " is not mounted: it comes from Compose's `configs`"
                                            : " is not mounted: it is part of the image");
  }
  std::error_code ignored;
  if (!std::filesystem::is_regular_file(file.path, ignored) ||
      io::read_file(file.path, file.text.size()).value_or("") != file.text) {
    return file.path + " is not what nginx's container sees; recreate that first";
  }
  return "";
}

/// The value of an option of `configure`, which stands in the program for `nginx -V`.
std::string built_in(const std::string& program, const std::string& option,
                     const std::string& otherwise) {
  const std::size_t at = program.find(" " + option + "=");
  if (at == std::string::npos) return otherwise;
  const std::size_t begin = at + option.size() + 2;
  return program.substr(begin, program.find_first_of(std::string_view(" \n\0", 3), begin) - begin);
}

}  // namespace

SharedFolder shared_folder(const Started& started, const std::string& usual,
                           const std::string& upstream_file,
                           const std::function<bool(const std::string&)>& is_included) {
  const Container& container = *started.container;
  const std::string own = folder_of(upstream_file);
  for (const std::string& inside : {own.ends_with("/fettle") ? own : usual, usual}) {
    const std::string on_host = host_path(container, inside);
    if (!on_host.empty()) return {.inside = inside, .on_host = on_host, .volume = ""};
  }
  if (started.edits) {
    const std::string beside = own + "/fettle";
    const std::string on_host = host_path(container, beside);
    if (suits_fettled(on_host) && !is_included(beside)) {
      return {.inside = beside, .on_host = on_host, .volume = ""};
    }
    const std::string project = project_folder(container);
    if (!project.empty() && suits_fettled(project + "/fettle")) {
      return {
          .inside = usual, .on_host = project + "/fettle", .volume = "./fettle:" + usual + ":ro"};
    }
  }
  return {.inside = usual, .on_host = kHostFolder, .volume = kHostFolder + (":" + usual + ":ro")};
}

Editable editable_nginx(const Started& started) {
  Editable editable;
  RunningNginx& nginx = editable.nginx;
  nginx.master = started.pid;
  nginx.command = started.command;
  if (started.container == nullptr) {
    if (started.pid == 0 || started.user != 0U) {
      editable.obstacle = "no nginx runs as root with these files, so setup cannot test them";
    }
    return editable;
  }
  const Container& container = *started.container;
  nginx.exec = {container.podman ? "podman" : "docker", container.podman ? "--url" : "--host",
                "unix://" + container.socket, "exec", container.id};
  nginx.container = container.spec_name;
  nginx.socket = container.socket;
  nginx.service = container.service;
  nginx.config_hash = compose_label(container, "config-hash");
  nginx.project = project_options(container);
  editable.no_recreate = reason_not_to_recreate(container);
  return editable;
}

UserFile user_file(const Started& started, const std::string& path, const std::string& text) {
  UserFile file{.path = path, .text = text, .obstacle = ""};
  if (started.container == nullptr) return file;
  const std::string root = started.root();
  const std::string real = directors::nginx::real_path(root, path.substr(root.size()));
  const std::string inside = real.substr(std::min(root.size(), real.size()));
  file.path = host_path(*started.container, inside);
  file.obstacle = reason_not_to_edit(*started.container, inside, file);
  std::error_code ignored;  // a file that is mounted alone, and that an editor has replaced
  file.recreates = !std::filesystem::equivalent(real, file.path, ignored);
  return file;
}

Edit volume_edit(const Container& container, const std::string& volume, Editable& editable) {
  Edit edit{.by_hand = mount_wanted(container, "nginx must see Fettle's file and socket.", volume),
            .file = "compose",
            .splice = {}};
  UserFile& file = editable.files[edit.file];
  file = {.path = "", .text = "", .obstacle = editable.no_recreate, .recreates = true};
  if (!file.obstacle.empty()) return edit;
  file.obstacle = "the service " + container.service + " comes from a file that Compose includes";
  for (const std::string& path : compose_files(container)) {  // the first counts in every merge
    std::error_code ignored;
    const auto text = std::filesystem::is_regular_file(path, ignored)
                          ? io::read_file(path, spec::kFileBytesMax)
                          : fail(Code::Io, "");
    if (!text) {
      file.obstacle = "setup cannot read the Compose file " + path;
      break;
    }
    const Result<Splice> splice = add_volume(path, *text, container.service, volume);
    if (!splice && splice.error().code == Code::NotFound) continue;
    file = {.path = path,
            .text = *text,
            .obstacle = splice ? "" : splice.error().what,
            .recreates = true};
    edit.splice = splice.value_or(Splice{});
    break;
  }
  return edit;
}

std::map<std::string, std::string> default_logs(const Started& started) {
  constexpr std::size_t kProgramBytesMax = std::size_t{128} * 1024 * 1024;
  if (started.pid == 0) return {};
  const auto program =
      io::read_file("/proc/" + std::to_string(started.pid) + "/exe", kProgramBytesMax);
  if (!program || !program->contains("configure arguments:")) return {};
  const std::string named = flag_value(started.command, "-e");
  return {{"access_log", built_in(*program, "--http-log-path", "logs/access.log")},
          {"error_log",
           named.empty() ? built_in(*program, "--error-log-path", "logs/error.log") : named}};
}

}  // namespace fettle::cli::setup
