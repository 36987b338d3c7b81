#include "cli/setup/config_files.h"

#include <filesystem>

#include "base/text.h"
#include "core/model/urls.h"
#include "io/loop/files.h"
#include "io/loop/folder.h"

namespace fettle::cli::setup {

void show_host_paths(const Container& container, Result<Balancer>& balancer) {
  const auto show = [&](std::string& text) { text = with_host_paths(container, text); };
  if (!balancer) return show(balancer.error().what);
  balancer->container = container.name;
  bool unmounted = false;
  const auto show_change = [&](Change& change) {
    show(change.text);
    unmounted = unmounted || change.text.starts_with(container.name + ":/");
  };
  const auto show_all = [&](std::vector<Change>& changes) {
    std::ranges::for_each(changes, show_change);
  };
  show(balancer->config);
  show_all(balancer->changes);
  for (auto& [address, server] : balancer->direct) show(server.place);
  for (Pool& pool : balancer->pools) {
    show(pool.place);
    show(pool.copy);
    show_all(pool.changes);
    std::ranges::for_each(pool.edits, show_change, &Edit::by_hand);
  }
  if (!unmounted) return;
  balancer->changes.push_back({"A file named " + container.name +
                               ":PATH is not mounted. Change the template or image that it comes "
                               "from, or mount a copy."});
}

std::string flag_value(const Words& arguments, const std::string& flag) {
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    const std::string word = lower_case(arguments[i]);
    if (word.starts_with(flag + "=")) return arguments[i].substr(flag.size() + 1);
    if (word == flag && i + 1 < arguments.size()) return arguments[i + 1];
  }
  return "";
}

std::string path_from(const std::string& folder, const std::string& path) {
  return (std::filesystem::path(folder) / path).lexically_normal();
}

std::string folder_of(const std::string& path) { return std::filesystem::path(path).parent_path(); }

Result<spec::Value> read_yaml(const std::string& path) {
  std::error_code ignored;
  if (!std::filesystem::is_regular_file(path, ignored)) {
    return fail(Code::NotFound, ascii(path) + " is not a file that setup can read");
  }
  FETTLE_TRY(const std::string text, io::read_file(path, spec::kFileBytesMax));
  std::vector<spec::Diagnostic> wrong;
  spec::Value root = spec::read_document(path, text, wrong);
  if (!wrong.empty()) return fail(Code::Invalid, to_string(wrong.front()));
  return root;
}

const spec::Value& value_at(const spec::Value& root, const Words& keys) {
  static const spec::Value kNothing;
  const spec::Value* value = &root;
  for (const std::string& key : keys) {
    const auto entry = std::ranges::find_if(
        value->map, [&](const auto& one) { return lower_case(one.key) == lower_case(key); });
    if (entry == value->map.end()) return kNothing;
    value = &entry->value;
  }
  return *value;
}

Server server_at_url(const std::string& url) {
  const auto parts = core::parts_of_url(url);
  if (!parts) return {.name = "a URL that is not plain http:// or https://"};
  return {to_string(parts->at), parts->at, {.tls = parts->tls}};
}

bool is_hosted(const Server& server) {
  constexpr std::uint16_t kHttpsPort = 443;
  return server.address && server.options.tls && server.address->port == kHttpsPort;
}

std::string unique_stem(const std::string& name, std::set<std::string>& taken) {
  std::string stem = name_from(name);
  for (int i = 2; !taken.insert(stem).second; ++i) stem = name_from(name) + "-" + std::to_string(i);
  return stem;
}

void refuse(Pool& pool, const std::string& why) {
  pool.changes = {{why + ". Until you change that and run setup again, Fettle cannot steer " +
                   pool.name + "."}};
  pool.file.clear();
  pool.copy.clear();
  pool.edits.clear();
  pool.logs.reset();
}

std::string reason_not_to_write(const std::string& folder) {
  const auto opened = io::Folder::open(folder);
  return opened || opened.error().code != Code::Refused ? "" : opened.error().what;
}

void check_writable(Pool& pool) {
  if (scalar(pool.file) != pool.file) {  // `allow` would take `*` for a pattern
    refuse(pool,
           pool.place + ": the path " + pool.file + " may hold only letters, digits and /._-@");
    return;
  }
  const std::string folder = folder_of(pool.file);
  if (const std::string why = reason_not_to_write(folder); !why.empty()) {
    pool.changes.push_back({"Fettle cannot keep its file in " + folder + ": " + why + "."});
  }
  const auto lies_in = [&](const std::string& top) { return pool.file.starts_with(top + "/"); };
  if (std::ranges::any_of(Words{"/etc", "/usr", "/home", "/root"}, lies_in) &&
      std::ranges::none_of(Words{"/etc/nginx/fettle", "/etc/traefik"}, lies_in)) {
    pool.sandbox = "ReadWritePaths=-" + folder;
  }
}

}  // namespace fettle::cli::setup
