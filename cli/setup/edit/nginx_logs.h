// NginxLogs: the lines that the locations of one upstream need, so that Fettle gets their requests.
// A location's own log lines replace those that it inherited, so these are repeated. Pure.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cli/setup/edit/edits.h"
#include "cli/setup/edit/nginx_locations.h"

namespace fettle::cli::setup {

struct NginxFiles {
  directors::nginx::Directives config;
  std::map<std::string, std::string> texts;         // by path
  std::map<std::string, std::string> default_logs;  // by directive, nginx's own; absent: unknown

  /// As it stands in its file. Empty if that has become shorter.
  [[nodiscard]] std::string source_of(const directors::nginx::Directive& one) const;
};

struct LogTarget {
  std::string socket;   // as nginx sees it
  std::string format;   // its name
  std::string file;     // NAME.logs, as a key of NginxFiles::texts
  std::string include;  // the same as nginx sees it; empty: the lines stand in each location
};

struct LogPlan {
  std::vector<Edit> edits;
  std::vector<Change> changes;
  std::optional<std::string> text;  // of the target's file; absent: it is not needed, or complete
  /// The `server` block before which the format must be defined; null: no new line uses it.
  const directors::nginx::Directive* first_use = nullptr;
};

LogPlan plan_logs(const NginxFiles& files, const std::vector<NginxLocation>& locations,
                  const LogTarget& target);

/// The two lines that send to Fettle.
Words syslog_lines(const LogTarget& target);

}  // namespace fettle::cli::setup
