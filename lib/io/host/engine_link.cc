#include "io/host/engine_link.h"

#include <sys/socket.h>

#include <cstdlib>
#include <deque>
#include <utility>

#include "base/bytes.h"
#include "io/host/log_spool.h"

namespace fettle::io {

template <typename Archive>
void fields(Archive& archive, LoggedLine& line) {  // NOLINT(misc-use-internal-linkage): for ADL
  archive(line.at, line.text);
}

template <typename Archive>
void fields(Archive& archive, EngineState& state) {  // NOLINT(misc-use-internal-linkage): for ADL
  core::UnitFacts& facts = state.facts;
  archive(facts.load, facts.active, facts.result, facts.invocation, facts.end, facts.pid, facts.age,
          facts.job, facts.told_to_stop, facts.how_to_start, facts.command, state.log, state.orders,
          state.started, state.spool);
}

std::vector<std::string> engine_log(const EngineState& state, std::size_t lines_max,
                                    core::WallTime since, core::WallTime until) {
  std::deque<std::string> lines;
  const auto keep = [&](core::WallTime at, const std::string& line) {
    if (at < since || (until.ms != 0 && at >= until)) return;
    lines.push_back(line);
    if (lines.size() > lines_max) lines.pop_front();
  };
  const bool may_lack_lines =
      lines_max > state.log.size() && !state.log.empty() && state.log.front().at >= since;
  if (!may_lack_lines || since.ms == 0 || !read_spool(state.spool, "", since, keep)) {
    for (const LoggedLine& line : state.log) keep(line.at, line.text);
  }
  return {lines.begin(), lines.end()};
}

std::string to_message(const EngineState& state) { return encode(state); }

sockaddr_un unix_socket_at(const std::string& path) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  path.copy(&address.sun_path[0], sizeof address.sun_path - 1);
  return address;
}

std::string EngineLink::inherited_socket() {
  const char* path = std::getenv(kSocketVariable);
  return path == nullptr ? "" : path;
}

EngineLink::EngineLink(Loop& loop, const std::string& path, Heard heard)
    : heard_(std::move(heard)), soon_(loop) {
  Descriptor connection(socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  const sockaddr_un address = unix_socket_at(path);
  const auto* raw = reinterpret_cast<const sockaddr*>(&address);
  if (path.empty() || connect(connection.get(), raw, sizeof address) != 0) {
    disconnect();
    return;
  }
  socket_.emplace(loop, std::move(connection), [this] { receive(); });
  ask({});
}

void EngineLink::ask(EngineOrder order) {
  ++orders_;
  if (socket_ && send(socket_->fd(), &order, sizeof order, MSG_NOSIGNAL) < 0) disconnect();
}

void EngineLink::receive() {
  const ssize_t size = recv(socket_->fd(), nullptr, 0, MSG_PEEK | MSG_TRUNC);
  if (size < 0 && errno == EAGAIN) return;
  if (size <= 0) return disconnect();
  std::string message(static_cast<std::size_t>(size), '\0');
  recv(socket_->fd(), message.data(), message.size(), 0);
  auto state = decode<EngineState>(message);
  if (!state) return disconnect();
  if (state->orders < orders_) return;
  state_ = *std::move(state);
  const Heard heard = heard_;
  heard(state_.facts);
}

void EngineLink::disconnect() {
  socket_.reset();
  soon_.start(core::Duration{0}, [heard = heard_] {
    heard(fail(Code::Io, "there is no connection to a `fettle up` that runs a command"));
  });
}

}  // namespace fettle::io
