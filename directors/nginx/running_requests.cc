#include "directors/nginx/running_requests.h"

#include <utility>

namespace fettle::directors::nginx {

void RunningRequests::ended(const Tracked& request, bool answered) {
  if (!request.runs) return;
  core::ServerCounts& counts = counts_[request.server];
  ++(answered ? counts.answers : counts.given_up);
}

RunningRequests::Tracked RunningRequests::follow(const ServerConnection& connection) {
  const io::TcpConnection& tcp = connection.tcp;
  auto known = tracked_.extract(tcp.inode);
  Tracked request = known.empty() ? Tracked{.id = ++ids_, .server = connection.server}
                                  : std::move(known.mapped());
  const bool waits = tcp.received == 0 || tcp.since_sent < tcp.since_received;
  const bool sent_again = request.responding
                              ? waits || tcp.sent > request.sent
                              : waits && !known.empty() && tcp.received > request.received;
  if (sent_again && connection.may_be_idle) {
    ended(request, true);
    request.id = ++ids_;
    request.received_before = request.received;
  } else if (sent_again && request.responding) {
    request.tunnel = true;
  }
  if (waits && !request.tunnel) request.received_before = tcp.received;
  request.sent = tcp.sent;
  request.received = tcp.received;
  request.responding = !waits || request.tunnel;
  request.waited = tcp.since_sent;
  const bool runs = waits || !connection.may_be_idle || tcp.since_received < kQuietAfter;
  // A response that has gone quiet did begin, but may have stalled. So it is no sign of life.
  if (!runs && request.runs) ++counts_[request.server].given_up;
  if (!runs) ended(request, true);
  request.runs = runs;
  return request;
}

void RunningRequests::take(const std::vector<ServerConnection>& connections, Survey& survey,
                           core::Time now) {
  std::map<std::uint64_t, Tracked> next;
  core::RequestsLook list;
  for (const ServerConnection& connection : connections) {
    const Tracked& request = next[connection.tcp.inode] = follow(connection);
    core::ServerLook& server = survey.servers.at(connection.server);
    if (!request.runs) {
      server.may_run = true;
      continue;
    }
    ++server.running;
    const bool paced = request.tunnel || connection.tcp.unread > 0 ||
                       (connection.may_be_idle && request.responding);
    list.running.push_back({.id = request.id,
                            .server = connection.server,
                            .answered = request.received - request.received_before,
                            .speaks = true,
                            .timeout = core::Duration{0},
                            .client_paced = paced});
  }
  const core::Duration unseen = now - std::exchange(polled_at_, now);
  for (const auto& [inode, gone] : std::exchange(tracked_, std::move(next))) {
    const bool brief = gone.waited < kDoubtfulAfter && gone.waited + unseen < kDoubtfulUnseen;
    ended(gone, gone.responding || brief);
  }
  std::erase_if(counts_,
                [&](const auto& server) { return !survey.servers.contains(server.first); });
  for (auto& [name, server] : survey.servers) server.counts = counts_[name];
  survey.requests = std::move(list);
  survey.counts_running = true;
}

}  // namespace fettle::directors::nginx
