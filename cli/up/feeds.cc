#include "cli/up/feeds.h"

#include "base/text.h"
#include "cli/setup/words.h"
#include "gateway/protocol/json_lines.h"

namespace fettle::cli::up {

EventFeed::EventFeed(io::Loop& loop, std::string socket, OnEvents on_events)
    : socket_(std::move(socket)), on_events_(std::move(on_events)), connection_(loop) {
  constexpr std::size_t kEventsBytesMax = std::size_t{16} << 20U;
  connection_.set_body_max(kEventsBytesMax);
}

void EventFeed::poll() {
  constexpr core::Duration kEventsWithin = std::chrono::seconds(5);
  constexpr int kOk = 200;
  if (connection_.busy()) return;
  connection_.request({.unix_path = socket_},
                      {.path = "/v1/events?since=" + url_part(last_id_), .host = "localhost"},
                      kEventsWithin, [this](const io::HttpResult& result) {
                        const auto* response = std::get_if<io::HttpAnswer>(&result);
                        if (response != nullptr && response->status == kOk) take(response->body);
                      });
}

void EventFeed::take(const std::string& lines) {
  std::vector<nlohmann::ordered_json> events;
  for (const std::string& line : setup::split(lines, "\n")) {
    auto event = nlohmann::ordered_json::parse(line, nullptr, false);
    const auto id = event.find("id");
    if (id == event.end() || !id->is_string()) continue;
    last_id_ = id->get<std::string>();
    events.push_back(std::move(event));
  }
  on_events_(events);
}

GatewayFeed::GatewayFeed(io::Loop& loop, std::string socket, OnLine on_line)
    : loop_(loop), socket_(std::move(socket)), on_line_(std::move(on_line)) {}

void GatewayFeed::poll(const gateway::Order& order) {
  if (stream_ != nullptr) return;
  pending_.clear();
  stream_ = std::make_unique<io::Stream>(loop_);
  io::StreamEvents events;
  events.on_open = [this, line = gateway::to_line(order)] { stream_->write(line); };
  events.on_data = [this](std::string_view bytes) { take(bytes); };
  events.on_end = [this](io::End, const std::string&) { stream_.reset(); };
  stream_->connect_unix(socket_, std::move(events));
}

void GatewayFeed::take(std::string_view bytes) {
  pending_ += bytes;
  std::size_t start = 0;
  for (std::size_t end = pending_.find('\n'); end != std::string::npos;) {
    if (!on_line_(std::string_view(pending_).substr(start, end - start))) return stream_.reset();
    start = end + 1;
    end = pending_.find('\n', start);
  }
  pending_.erase(0, start);
  if (pending_.size() > gateway::kOrderBytesMax) stream_.reset();
}

}  // namespace fettle::cli::up
