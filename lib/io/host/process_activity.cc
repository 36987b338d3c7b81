#include "io/host/process_activity.h"

#include <algorithm>
#include <array>
#include <filesystem>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "io/host/proc_files.h"
#include "io/host/tcp_table.h"
#include "io/loop/loop.h"

namespace fettle::io {
namespace {

constexpr std::size_t kActivitySocketsMax = 65536;
/// Programs that wait while a process outside their control group works, as /proc names them.
constexpr std::array<std::string_view, 14> kRemoteWorkClients{"docker",      "docker-compose",
                                                              "podman",      "podman-compose",
                                                              "conmon",      "nerdctl",
                                                              "ctr",         "kubectl",
                                                              "ssh",         "srun",
                                                              "mpirun",      "systemctl",
                                                              "systemd-run", "lms"};

/// The number that follows the first `mark` in `text`; 0 if there is none.
std::uint64_t number_behind(std::string_view text, char mark) {
  return leading_number(text.substr(text.find(mark) + 1));
}

/// False: the process's counters cannot be read, or do not show its work.
bool add_file_io(pid_t pid, bool sees_container, std::uint64_t& sum, std::uint64_t& read_bytes) {
  const auto name = short_name_of(pid);
  const std::string counters = text_of_process(pid, "io");
  if (!name || counters.empty()) return false;
  for (const std::string_view line : split_at(counters, '\n')) {
    // The lines `syscr` and `syscw` also count calls that have moved nothing.
    if (!line.starts_with("sysc")) sum += number_behind(line, ' ');
    if (line.starts_with("rchar")) read_bytes += number_behind(line, ' ');
  }
  return sees_container || std::ranges::count(kRemoteWorkClients, *name) == 0;
}

/// False: the process's open files cannot all be listed.
bool add_socket_inodes(const std::string& process, std::set<std::uint64_t>& inodes) {
  namespace fs = std::filesystem;
  std::error_code error;
  for (fs::directory_iterator file(process + "/fd", error);
       !error && file != fs::directory_iterator{}; file.increment(error)) {
    std::error_code closed;
    const std::string target = fs::read_symlink(file->path(), closed);
    if (target.starts_with("socket:[")) inodes.insert(number_behind(target, '['));
    if (inodes.size() > kActivitySocketsMax) return false;
  }
  return !error;
}

/// What came last is too early to be more than a quick reply. The kernel's times are coarse.
bool came_within_round_trip(const TcpConnection& one) {
  return one.since_sent - one.since_received <= one.round_trip + std::chrono::milliseconds(10);
}

/// The connection has sent after all that it has received. Where both happened at once, the peer's
/// delayed acknowledgement shows the order.
bool has_sent_last(const TcpConnection& one) {
  constexpr core::Duration kAckDelayMax = std::chrono::milliseconds(500);
  if (one.received == 0 || one.since_sent < one.since_received) return true;
  return came_within_round_trip(one) && one.since_acked < one.since_received &&
         one.since_sent - one.since_acked <= one.round_trip + kAckDelayMax;
}

/// Notes a request that the outgoing connection may still wait for, and returns its time if that is
/// certain. `earlier`: the previous result, if nothing has come since. It stays, so a connection
/// that only ever sends, as for logs, does not look like a new request each time.
std::optional<core::Time> note_request(const TcpConnection& one, std::optional<core::Time> earlier,
                                       ProcessActivity& activity) {
  constexpr std::uint16_t kHttpsPort = 443;
  // The opening counts as one byte.
  if (!one.is_open || one.sent <= 1 || one.unread > 0) return std::nullopt;
  const bool is_certain = earlier || has_sent_last(one);
  // TLS sends its session tickets, and HTTP/2 its settings, after the request has left.
  if (!is_certain && !(one.remote_port == kHttpsPort && came_within_round_trip(one)))
    return std::nullopt;
  const core::Time asked_at =
      earlier.value_or(Loop::now() - (one.received == 0 ? one.since_received : one.since_sent));
  const AwaitedReply reply{one.remote, asked_at};
  AwaitedReply& newest = activity.awaited.try_emplace(one.remote_port, reply).first->second;
  if (asked_at > newest.asked_at) newest = reply;
  return is_certain ? std::optional(asked_at) : std::nullopt;
}

}  // namespace

/// Whatever comes in at a port of these processes is a client's, or their own. The rest is a
/// download. The first reading knows no history, so it counts nothing.
void ActivityReader::add_traffic(const std::vector<TcpConnection>& sockets,
                                 ProcessActivity& activity) {
  for (const TcpConnection& one : sockets) {
    if (one.listens) activity.ports.insert(one.local_port);
  }
  auto before = std::exchange(seen_, {});
  for (const TcpConnection& one : sockets) {
    if (one.listens) continue;
    const bool is_new = !before.contains(one.inode);
    const Seen& earlier = before[one.inode];
    const std::uint64_t bytes = one.received - std::min(one.received, earlier.received);
    const std::uint64_t counted = read_bytes_ ? bytes : 0;
    Seen& seen = seen_[one.inode];
    seen.received = one.received;
    if (activity.ports.contains(one.local_port)) {
      activity.client_bytes += counted;
      if (is_new && read_bytes_) ++activity.new_clients;
    } else if (!one.is_local || !activity.ports.contains(one.remote_port)) {
      activity.loaded_bytes += counted;
      seen.asked_at = note_request(one, bytes == 0 ? earlier.asked_at : std::nullopt, activity);
      if (!one.is_open || one.sent <= 1) continue;
      core::Time& called_at = activity.called_at[one.remote_port];
      called_at = std::max(called_at, Loop::now() - one.since_sent);
    }
  }
}

ProcessActivity ActivityReader::read(const std::vector<pid_t>& pids, std::uint16_t port,
                                     pid_t container_main) {
  bool whole = !pids.empty();
  std::uint64_t sum = 0;
  std::uint64_t read_bytes = 0;
  std::set<std::uint64_t> sockets;
  for (const pid_t pid : pids) {
    const std::string process = "/proc/" + std::to_string(pid);
    whole = add_file_io(pid, container_main != 0, sum, read_bytes) && whole;
    whole = add_socket_inodes(process, sockets) && whole;
  }
  ProcessActivity activity;
  std::vector<TcpConnection> own;
  const auto add_connection = [&](const TcpConnection& one) {
    if (!sockets.contains(one.inode)) return;
    own.push_back(one);
    if (one.local_port != port) sum += one.inode + one.sent + one.received;
    if (one.local_port == port && one.listens && container_main == 0) activity.owns_port = true;
  };
  if (!sockets.empty()) {
    const pid_t in_network = container_main != 0 ? container_main : pids.front();
    whole = visit_tcp_connections(in_network, add_connection).has_value() && whole;
  }
  if (whole) activity.io = sum;
  add_traffic(own, activity);
  // A server reads its requests, and some files for each page of metrics. A load reads far more.
  constexpr std::uint64_t kBulkBytes = std::uint64_t{8} << 20U;
  const std::uint64_t usual = std::exchange(read_bytes_, read_bytes).value_or(read_bytes) +
                              (2 * activity.client_bytes) + kBulkBytes;
  activity.loaded_bytes += read_bytes - std::min(read_bytes, usual);
  return activity;
}

}  // namespace fettle::io
