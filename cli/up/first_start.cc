#include "cli/up/first_start.h"

#include <cstdio>
#include <expected>
#include <thread>
#include <utility>

#include "base/text.h"
#include "cli/setup/ask.h"
#include "cli/setup/look.h"
#include "cli/up/engine_command.h"
#include "io/loop/loop.h"

namespace fettle::cli::up {
namespace {

std::string why_no_address(const std::vector<setup::Listener>& listeners) {
  setup::Words ports;
  for (const setup::Listener& one : listeners) ports.push_back(std::to_string(one.address.port));
  if (ports.empty()) return "it has opened no port yet, and may download or load its model";
  return "it listens at " + few(ports) +
         ", which Fettle takes for internal ports. If its API is there, put http://127.0.0.1:PORT "
         "before the `--`";
}

/// The engine, or what is still awaited.
std::expected<Server, std::string> ask_engine(const Settings& settings,
                                              const std::vector<setup::Listener>& listeners) {
  std::vector<spec::ServerUrl> urls = settings.urls;
  for (const core::Address& at : addresses_to_ask(listeners)) {
    if (settings.urls.empty()) urls.push_back({at, false});
  }
  std::string awaited;
  for (const spec::ServerUrl& url : urls) {
    const setup::Servers asked{{url.address, {.tls = url.https, .ca_file = settings.tls_ca}}};
    const setup::Reached reached = setup::ask_servers(asked, settings.api_key).at(url.address);
    Server server{settings.engine_node, url.address, url.https, reached.identity, reached.numeric};
    const Result<std::string> why = why_not_up(server);
    if (why && why->empty()) return server;
    if (awaited.empty()) awaited = why ? server.url() + ": " + *why : why.error().what;
  }
  return std::unexpected(urls.empty() ? why_no_address(listeners) : awaited);
}

}  // namespace

Server await_engine(const Settings& settings, pid_t guard) {
  constexpr core::Duration kAskGapMin = std::chrono::milliseconds(200);
  constexpr core::Duration kAskGapMax = std::chrono::seconds(2);
  constexpr core::Duration kRemindsAfter = std::chrono::minutes(1);
  const core::Time began = io::Loop::now();
  std::map<std::string, core::Address> sockets;
  std::vector<setup::Listener> listeners;
  std::string printed;
  core::Time printed_at;
  while (true) {
    std::this_thread::sleep_for(std::clamp((io::Loop::now() - began) / 10, kAskGapMin, kAskGapMax));
    if (auto now = setup::read_listening("/proc/self"); now != sockets) {
      sockets = std::move(now);
      listeners = setup::listeners_below(guard);
    }
    auto engine = ask_engine(settings, listeners);
    if (engine) return *std::move(engine);
    if (engine.error() == printed && io::Loop::now() < printed_at + kRemindsAfter) continue;
    printed = engine.error();
    printed_at = io::Loop::now();
    const auto waited = std::chrono::floor<std::chrono::seconds>(printed_at - began);
    std::printf("fettle: Waiting for the engine (%s): %s\n",
                core::to_string(core::Duration(waited)).c_str(), printable(printed).c_str());
    std::fflush(stdout);
  }
}

}  // namespace fettle::cli::up
