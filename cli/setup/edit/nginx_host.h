// NginxHost: where the files of a running nginx lie on this host, and whether setup can edit them.
// It changes nothing, and blocks.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "cli/setup/config_files.h"

namespace fettle::cli::setup {

/// The folder for Fettle's files, for an nginx in a container.
struct SharedFolder {
  std::string inside;
  std::string on_host;
  std::string volume;  // that the container needs; empty: the folder is mounted
};

/// `usual`: `fettle` beside nginx's main file. `upstream_file`: has the block now. Both are paths
/// inside. `is_included`: whether a pattern of an `include` matches this path inside.
SharedFolder shared_folder(const Started& started, const std::string& usual,
                           const std::string& upstream_file,
                           const std::function<bool(const std::string&)>& is_included);

/// Without any file yet.
Editable editable_nginx(const Started& started);

/// One of nginx's files. `path` begins with `started.root()`, and has `text` there.
UserFile user_file(const Started& started, const std::string& path, const std::string& text);

/// Adds the volume to nginx's Compose service. The file joins `editable`, or the reason against it.
Edit volume_edit(const Container& container, const std::string& volume, Editable& editable);

/// Where this nginx logs without an `access_log` or `error_log` line. Empty: not known.
std::map<std::string, std::string> default_logs(const Started& started);

}  // namespace fettle::cli::setup
