#include "daemon/work/gateway/report_follower.h"

#include <utility>

#include "gateway/protocol/json_lines.h"

namespace fettle::daemon {

ReportFollower::ReportFollower(io::Loop& loop, std::string socket, Take take)
    : client_(loop, std::move(socket), kLineBytesMax,
              [take = std::move(take)](std::string_view line) {
                take(line);
                return true;
              }),
      again_(loop) {
  static constexpr core::Duration kAgainAfter = std::chrono::milliseconds(50);
  client_.set_on_closed([this] { again_.start(kAgainAfter, [this] { open(); }); });
}

void ReportFollower::open() { client_.open(gateway::to_line(gateway::Order{gateway::Follow{}})); }

}  // namespace fettle::daemon
