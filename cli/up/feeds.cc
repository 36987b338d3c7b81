#include "cli/up/feeds.h"

#include "base/text.h"
#include "cli/setup/words.h"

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
                        if (response != nullptr)
                          take(response->status == kOk ? response->body : "");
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

}  // namespace fettle::cli::up
