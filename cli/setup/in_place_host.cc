// The part of in_place.h that reads this host.
#include <unistd.h>

#include <filesystem>

#include "cli/setup/in_place.h"
#include "io/host/process.h"
#include "io/loop/files.h"
#include "io/loop/timer.h"
#include "io/net/address.h"
#include "io/net/whereabouts.h"

namespace fettle::cli::setup {
namespace {

constexpr std::size_t kInPlaceTextMax = std::size_t{1} << 20U;

Words assignments_of_this_process() {
  Words all;
  for (char* const* one = environ; *one != nullptr; ++one) all.emplace_back(*one);
  return all;
}

std::string output_in_this_folder(const Words& words) {
  constexpr core::Duration kWithin = std::chrono::seconds(30);
  std::error_code ignored;
  io::ProcessCommand command{
      .argv = {"/usr/bin/env", "-C", std::filesystem::current_path(ignored).string()},
      .environment = assignments_of_this_process(),
      .head_max = kInPlaceTextMax};
  command.argv.insert(command.argv.end(), words.begin(), words.end());
  io::Loop loop;
  io::Processes processes(loop);
  io::Timer limit(loop);
  std::string output;
  const auto process = processes.start(command, [&](io::ProcessEnd end) {
    output = std::move(end.output);
    loop.stop();
  });
  limit.start(kWithin, [&] { loop.stop(); });
  if (process) loop.run();
  return output;
}

}  // namespace

InPlaceHost this_host() {
  InPlaceHost host{
      .has_ipv6 = io::is_own("::1"),
      .resolve = [](const std::string& name) { return io::look_up_names({name})[name]; },
      .read_file =
          [](const std::string& path) { return io::read_file(path, kInPlaceTextMax).value_or(""); },
      .output_of = output_in_this_folder};
  for (const std::string& one : assignments_of_this_process()) {
    const std::size_t equals = one.find('=');
    host.environment.emplace(one.substr(0, equals), one.substr(equals + 1));
  }
  return host;
}

}  // namespace fettle::cli::setup
