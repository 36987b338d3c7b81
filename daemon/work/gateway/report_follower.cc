#include "daemon/work/gateway/report_follower.h"

#include <utility>

#include "gateway/protocol/json_lines.h"

namespace fettle::daemon {

ReportFollower::ReportFollower(io::Loop& loop, std::string socket, Take take)
    : loop_(loop), socket_(std::move(socket)), take_(std::move(take)), again_(loop) {}

void ReportFollower::open() {
  if (stream_ != nullptr) return;
  const auto opened = [this] {
    was_open_ = true;
    stream_->write(gateway::to_line(gateway::Order{gateway::Follow{}}));
  };
  stream_ = std::make_unique<io::Stream>(loop_);
  stream_->connect_unix(
      socket_, {.on_open = opened,
                .on_data = [this](std::string_view bytes) { take(bytes); },
                .on_end = [this](io::End /*end*/, const std::string& /*text*/) { closed(); }});
}

void ReportFollower::take(std::string_view bytes) {
  for (std::size_t end = bytes.find('\n'); end != std::string_view::npos; end = bytes.find('\n')) {
    take_(line_.append(bytes.substr(0, end)));
    line_.clear();
    bytes.remove_prefix(end + 1);
  }
  line_ += bytes;
  if (line_.size() > kLineBytesMax) closed();
}

void ReportFollower::closed() {
  constexpr core::Duration kAgainAfter = std::chrono::milliseconds(50);
  stream_.reset();
  line_.clear();
  if (std::exchange(was_open_, false)) again_.start(kAgainAfter, [this] { open(); });
}

}  // namespace fettle::daemon
