#include "cli/setup/edit/nginx_logs.h"

#include <algorithm>
#include <array>
#include <iterator>

#include "base/text.h"
#include "directors/nginx/upstream_file.h"

namespace fettle::cli::setup {
namespace {

namespace nginx = directors::nginx;

constexpr std::array<const char*, 2> kLogDirectives{"access_log", "error_log"};

/// On one line, without the comments between its words.
std::string one_line(const std::string& text, const nginx::Directive& directive) {
  Words words{directive.name};
  for (const nginx::Word& word : directive.arguments) {
    words.push_back(text.substr(std::min(word.begin, text.size()), word.end - word.begin));
  }
  return joined(words, " ") + ";";
}

class LogPlanner {
 public:
  LogPlanner(const NginxFiles& files, const LogTarget& target) : files_(files), target_(target) {}

  LogPlan plan(const std::vector<NginxLocation>& locations) {
    std::vector<Needs> all;
    all.reserve(locations.size());
    for (const NginxLocation& location : locations) all.push_back(needs_of(location));
    const bool in_use = files_.texts.contains(target_.file);
    const bool complete = in_use && read_own_file();
    if (!in_use) choose_repeated(all);
    for (const Needs& needs : all) add_lines(needs);
    if (!complete && (in_use || included_)) {
      Words lines{"# Written by `fettle setup`, for each location that reaches this upstream."};
      std::ranges::copy(repeated_, std::back_inserter(lines));
      std::ranges::copy(syslog_lines(target_), std::back_inserter(lines));
      plan_.text = joined(lines, "\n") + "\n";
    }
    return std::move(plan_);
  }

 private:
  struct Needs {
    const NginxLocation* location = nullptr;
    Words inherited;  // the lines that it would lose
    Words missing;    // of syslog_lines()
  };

  [[nodiscard]] bool is_ours(const nginx::Directive& log) const {
    return log.first().contains(target_.socket);
  }

  /// The tree has no `include`, and the file may have only comments after Fettle's removal.
  [[nodiscard]] bool includes_file(const nginx::Directive& location) const {
    const auto own = nginx::parse_config(files_.source_of(location), location.file);
    if (!own || own->empty()) return false;
    const std::string name = target_.file.substr(target_.file.rfind('/'));
    return std::ranges::any_of(own->front().block, [&](const nginx::Directive& one) {
      return one.name == "include" && one.first().ends_with(name);
    });
  }

  [[nodiscard]] std::vector<const nginx::Directive*> logs_of(const NginxLocation& location,
                                                             const std::string& name) const {
    std::vector<const nginx::Directive*> logs = location.route.inherited(name);
    if (!logs.empty()) return logs;
    for (const nginx::Directive& one : files_.config) {
      if (one.name == name) logs.push_back(&one);
    }
    return logs;
  }

  [[nodiscard]] std::string default_line(const std::string& name) const {
    const auto path = files_.default_logs.find(name);
    if (path == files_.default_logs.end()) {
      return "# To keep nginx's default " + name + ", name it here.";
    }
    return name + " " + path->second + ";";
  }

  /// It would silence the location's other access logs.
  void remove_off(const nginx::Directive& location, const nginx::Directive& off) {
    Change change{.text = off.place() + ": remove `access_log off;`.", .lines = {}};
    if (off.file != location.file) return plan_.changes.push_back(change);  // others may include it
    const Splice splice = without_directive(files_.texts.at(off.file), off.begin, off.end);
    plan_.edits.push_back({.by_hand = std::move(change), .file = off.file, .splice = splice});
  }

  void take_logs(const std::string& name, const std::string& ours, Needs& needs) {
    const nginx::Directive& location = needs.location->block();
    const std::vector<const nginx::Directive*> logs = logs_of(*needs.location, name);
    if (std::ranges::any_of(logs, [&](const auto* log) { return is_ours(*log); })) return;
    needs.missing.push_back(ours);
    if (logs.empty()) needs.inherited.push_back(default_line(name));
    const bool own = nginx::find_directive(location.block, name) != nullptr;
    for (const nginx::Directive* log : logs) {
      const bool off = name == "access_log" && log->first() == "off";
      if (off && own) remove_off(location, *log);
      if (!off && !own) needs.inherited.push_back(one_line(files_.texts.at(log->file), *log));
    }
  }

  Needs needs_of(const NginxLocation& location) {
    Needs needs{.location = &location, .inherited = {}, .missing = {}};
    if (includes_file(location.block())) return needs;
    const Words ours = syslog_lines(target_);
    for (std::size_t i = 0; i < ours.size(); ++i) take_logs(kLogDirectives.at(i), ours[i], needs);
    return needs;
  }

  /// Takes its other lines for `repeated_`. True if it has Fettle's two, or fettled will put them
  /// back.
  bool read_own_file() {
    const std::string text = nginx::with_request_log(files_.texts.at(target_.file), true);
    std::size_t ours = 0;
    for (const auto& one : nginx::parse_config(text, target_.file).value_or(nginx::Directives{})) {
      if (is_ours(one)) {
        ++ours;
      } else {
        repeated_.push_back(one_line(text, one));
      }
    }
    return ours >= kLogDirectives.size();
  }

  /// The file has the inherited lines if all locations agree on them, and none includes a second
  /// upstream's file, which would log each request twice.
  void choose_repeated(const std::vector<Needs>& all) {
    std::set<Words> wanted;
    for (const Needs& needs : all) {
      if (needs.missing.empty()) continue;
      wanted.insert(needs.location->upstreams.size() == 1 ? needs.inherited : Words{});
    }
    if (wanted.size() == 1) repeated_ = *wanted.begin();
  }

  void add_lines(const Needs& needs) {
    const NginxLocation& location = *needs.location;
    if (!needs.missing.empty()) {
      const nginx::Directive* server = location.route.blocks.at(1);
      if (plan_.first_use == nullptr || server < plan_.first_use) plan_.first_use = server;
      const bool fits =
          repeated_.empty() || (repeated_ == needs.inherited && location.upstreams.size() == 1);
      const bool includes =
          fits && !target_.include.empty() && needs.missing.size() == kLogDirectives.size();
      included_ = included_ || includes;
      if (!includes || repeated_.empty()) add_to(location, needs.inherited);
      add_to(location, includes ? Words{"include " + target_.include + ";"} : needs.missing);
    }
    const auto version = location.route.inherited("proxy_http_version");
    if (version.empty()) {
      add_to(location, {"proxy_http_version 1.1;"});
    } else if (version.front()->first() == "1.0") {
      plan_.changes.push_back({.text = version.front()->place() +
                                       ": with HTTP/1.0 a stream that breaks off looks whole. Set:",
                               .lines = {"proxy_http_version 1.1;"}});
    }
  }

  /// Two upstreams that need the same lines in a location get equal edits, which count once.
  void add_to(const NginxLocation& location, const Words& lines) {
    if (lines.empty()) return;
    const nginx::Directive& block = location.block();
    const std::size_t head = block.arguments.empty() ? block.begin : block.arguments.back().end;
    plan_.edits.push_back(
        {.by_hand = {.text = block.place() + ": add this inside the `location` block:",
                     .lines = lines},
         .file = block.file,
         .splice = into_block(files_.texts.at(block.file), head, lines)});
  }

  const NginxFiles& files_;
  const LogTarget& target_;
  Words repeated_;  // the inherited lines that stand in the target's file
  bool included_ = false;
  LogPlan plan_;
};

}  // namespace

std::string NginxFiles::source_of(const nginx::Directive& one) const {
  const std::string& text = texts.at(one.file);
  return one.end > text.size() ? "" : text.substr(one.begin, one.end - one.begin);
}

LogPlan plan_logs(const NginxFiles& files, const std::vector<NginxLocation>& locations,
                  const LogTarget& target) {
  return LogPlanner(files, target).plan(locations);
}

Words syslog_lines(const LogTarget& target) {
  const std::string to = " syslog:server=unix:" + target.socket + ",nohostname ";
  return {"access_log" + to + target.format + ";", "error_log" + to + "error;"};
}

}  // namespace fettle::cli::setup
