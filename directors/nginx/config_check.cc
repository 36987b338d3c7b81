#include "directors/nginx/config_check.h"

#include <algorithm>
#include <filesystem>
#include <set>

#include "base/bytes.h"
#include "base/text.h"
#include "io/loop/folder.h"

namespace fettle::directors::nginx {
namespace {

/// The files of a master, by the names that read_config() gives them.
class MasterFiles {
 public:
  explicit MasterFiles(const Master& master) : root_(root_of(master)), main_(master.config) {}

  [[nodiscard]] Result<Directives> read() const {
    if (main_.empty()) return fail(Code::NotFound, "its main file was not found");
    auto config = read_config(main_, root_);
    if (!config) config.error().what = inside(config.error().what);
    return config;
  }

  /// Without the root before any path in `text`.
  [[nodiscard]] std::string inside(std::string text) const {
    for (std::size_t at = 0; !root_.empty() && (at = text.find(root_, at)) != std::string::npos;) {
      text.erase(at, root_.size());
    }
    return text;
  }

  [[nodiscard]] std::string on_host(const std::string& file) const {
    std::error_code unknown;
    if (root_.empty()) return std::filesystem::weakly_canonical(file, unknown);
    return real_path(root_, inside(file));
  }

  /// A mount of the file alone does not count: it would not show a rename.
  [[nodiscard]] bool is_same(const std::string& file, const std::string& hosts) const {
    const std::string real = on_host(file);
    std::error_code unknown;
    return io::name_in_folder(real) == io::name_in_folder(hosts) &&
           std::filesystem::equivalent(io::folder_of(real), io::folder_of(hosts), unknown);
  }

 private:
  std::string root_;
  std::string main_;
};

// NOLINTNEXTLINE(misc-no-recursion): kConfigDepthMax bounds it
void append_words(const Directives& directives, const std::string& except, std::string& words) {
  for (const Directive& one : directives) {
    if (one.file == except) continue;
    words.append(one.name);
    for (const Word& word : one.arguments) words.append(" ").append(word.text);
    append_words(one.block, except, words.append("{"));
    words.append("}");
  }
}

std::set<std::string> files_of(const std::vector<Route>& routes) {
  std::set<std::string> files;
  for (const Route& route : routes) {
    files.insert(route.pass->file);
    for (const Directive* block : route.blocks) files.insert(block->file);
    for (const Directive* log : route.inherited("access_log")) files.insert(log->file);
  }
  return files;
}

/// Also those whose names Fettle has hidden in the path of a socket.
std::set<std::string> server_names_in(const Directive& upstream) {
  std::set<std::string> names;
  for (const Directive& one : upstream.block) {
    const std::string name = one.first();
    if (one.name == "server") names.insert(name.substr(name.rfind('/') + 1));
  }
  return names;
}

/// Another upstream goes on sending to a server that Fettle has taken out. That is a fault where it
/// has a peer to send to instead. One in the folder of Fettle's file is another service's.
void check_other_upstreams(const MasterFiles& files, const Directives& config,
                           const Directive& ours, ConfigCheck& check) {
  const std::set<std::string> own = server_names_in(ours);
  for (const Directive* other : upstreams_in(config)) {
    const std::set<std::string> names = server_names_in(*other);
    const auto shared = std::ranges::find_first_of(names, own);
    const bool beside = io::folder_of(other->file) == io::folder_of(ours.file);
    if (beside || names.size() < 2 || shared == names.end()) continue;
    if (routes_to(config, other->first()).empty()) continue;
    std::string text = files.inside(other->place());
    text.append(": the upstream ").append(printable(other->first())).append(" also sends to ");
    text.append(printable(*shared)).append(", and Fettle does not steer it. Pass its requests to ");
    check.faults.push_back(text.append(ours.first()).append(", or steer that upstream instead"));
  }
}

std::unexpected<Error> not_included(const Master& master, const SteeredFile& steered) {
  const std::string name = io::name_in_folder(steered.file);
  const std::string mount = "Mount " + io::folder_of(steered.file) +
                            " at /etc/nginx/fettle in nginx's container, and replace";
  return fail(Code::Invalid,
              master.config + " does not include " + steered.file + ". " +
                  (master.in_container ? mount : "Replace") + " the `upstream " + steered.upstream +
                  "` block in `http` with `include " +
                  (master.in_container ? "/etc/nginx/fettle/" + name : steered.file) + ";`");
}

}  // namespace

Result<ConfigCheck> check_config(const Master& master, int worker, const SteeredFile& steered,
                                 bool modern) {
  const MasterFiles files(master);
  const auto config = files.read();
  if (!config) {
    return ConfigCheck{
        .warnings = {"nginx's configuration was not checked: " + config.error().what}};
  }
  const std::vector<const Directive*> upstreams = upstreams_in(*config);
  const auto ours = std::ranges::find_if(
      upstreams, [&](const Directive* one) { return files.is_same(one->file, steered.file); });
  if (ours == upstreams.end()) return not_included(master, steered);
  std::string requests = steered.requests;
  if (master.in_container && io::folder_of(requests) == io::folder_of(steered.file)) {
    requests = io::folder_of(files.inside((*ours)->file)) + "/" + io::name_in_folder(requests);
  }
  const Advice advice = advice_for(*config, steered.upstream, requests, modern);
  std::string words;
  append_words(*config, (*ours)->file, words);
  ConfigCheck check{.is_read = true, .fingerprint = stable_hash(words)};
  for (const std::string& text : advice.warnings) check.warnings.push_back(files.inside(text));
  for (const std::string& text : advice.log_gaps) check.faults.push_back(files.inside(text));
  check_other_upstreams(files, *config, **ours, check);
  const std::vector<Route> routes = possible_routes_to(*config, steered.upstream);
  if (routes.empty()) {
    check.unknowns.push_back("no `proxy_pass` names the upstream " + steered.upstream +
                             ", so it is unknown whether nginx sends requests there");
  }
  for (const std::string& file : files_of(routes)) {
    if (file == (*ours)->file || !started_before(worker, files.on_host(file))) continue;
    check.faults.push_back(files.inside(file) + " has changed since nginx loaded it. Reload nginx");
  }
  return check;
}

Result<std::vector<std::string>> log_lines_outside(const Master& master,
                                                   const std::string& upstream,
                                                   const std::string& except) {
  const MasterFiles files(master);
  FETTLE_TRY(const Directives config, files.read());
  std::set<std::string> places;
  for (const Directive* line : request_log_lines(config, upstream)) {
    if (!files.is_same(line->file, except)) places.insert(files.inside(line->place()));
  }
  return std::vector(places.begin(), places.end());
}

}  // namespace fettle::directors::nginx
