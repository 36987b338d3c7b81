#include "cli/setup/running_haproxy.h"

#include <algorithm>
#include <filesystem>

#include "cli/setup/ask.h"
#include "cli/setup/haproxy.h"
#include "io/loop/files.h"

namespace fettle::cli::setup {
namespace {

/// A HAProxy in a container names files that this host lacks, or has for another one.
Result<Haproxy> configuration_behind(const std::string& socket) {
  FETTLE_TRY(const std::string variable, ask_haproxy(socket, "show env HAPROXY_CFGFILES"));
  constexpr std::string_view kName = "HAPROXY_CFGFILES=";
  if (!variable.starts_with(kName)) return fail(Code::NotFound, "it does not name its files");
  FETTLE_TRY(const HaproxyFiles files,
             read_haproxy_files(split(variable.substr(kName.size()), ";\n")));
  Haproxy haproxy = parse_haproxy(files.text);
  const auto is_it = [&](const std::string& one) {
    std::error_code unknown;
    return std::filesystem::canonical(one, unknown) == std::filesystem::canonical(socket, unknown);
  };
  if (std::ranges::any_of(haproxy.admin_sockets, is_it)) return haproxy;
  return fail(Code::NotFound, "the files that it names on this host lack " + socket);
}

/// After the last check of the service.
void insert_check(ordered_json& checks, const std::string& service, const std::string& text,
                  bool warning) {
  const auto last = std::find_if(checks.rbegin(), checks.rend(), [&](const ordered_json& one) {
    return one.value("about", "") == service;
  });
  checks.insert(checks.begin() + (checks.rend() - last), ordered_json{{"about", service},
                                                                      {"well", nullptr},
                                                                      {"text", text},
                                                                      {"warning", warning},
                                                                      {"pending", false}});
}

}  // namespace

Result<HaproxyFiles> read_haproxy_files(const Words& paths) {
  HaproxyFiles files;
  for (const std::string& path : paths) {
    std::error_code ignored;
    const bool folder = std::filesystem::is_directory(path, ignored);
    for (const std::string& file : folder ? io::glob(path + "/*.cfg") : Words{path}) {
      FETTLE_TRY(const std::string one, io::read_file(file, kConfigBytesMax));
      files.text += one + "\n";
      if (files.text.size() > kConfigBytesMax) return fail(Code::Invalid, path + " is too large");
      files.names.push_back(file);
    }
  }
  return files;
}

void add_haproxy_checks(ordered_json& doctor) {
  for (const ordered_json& one : doctor.value("haproxy", ordered_json::array())) {
    const std::string service = one.value("service", "");
    const std::string socket = one.value("socket", "");
    std::error_code unknown;
    if (!std::filesystem::is_socket(socket, unknown)) continue;
    const auto haproxy = configuration_behind(socket);
    if (!haproxy) {
      insert_check(doctor["checks"], service,
                   "HAProxy's configuration was not checked: " + haproxy.error().what, false);
      continue;
    }
    for (const std::string& text : advise_on_streams(*haproxy, one.value("backends", Words{}))) {
      insert_check(doctor["checks"], service, text, true);
    }
  }
}

}  // namespace fettle::cli::setup
