// Fuzz targets for what the gateway reads from sockets: HTTP, and fettled's orders.
#include "base/check.h"
#include "gateway/protocol/json_lines.h"
#include "gateway/relay/http_reader.h"
#include "gateway/relay/http_writer.h"
#include "tests/fuzz/targets.h"

namespace fettle::fuzz {
namespace {

using gateway::HttpReader;

/// Writes each whole message as the gateway would pass it on.
class PassedOn final : public HttpReader::Events {
 public:
  PassedOn(HttpReader::Of of, const std::vector<std::string_view>& pieces) : of_(of) {
    HttpReader reader(of, *this);
    for (std::string_view piece : pieces) {
      while (!piece.empty()) piece.remove_prefix(reader.read(piece));
    }
    failed = reader.failure().has_value();
  }

  std::string bytes;
  bool failed = false;

 private:
  void on_head(gateway::MessageHead head) override { head_ = std::move(head); }
  void on_body(std::string_view more) override { body_ += more; }
  void on_end() override {
    if (of_ == HttpReader::Of::Requests) {
      gateway::write_request({head_.method, head_.text, head_.headers}, "h", body_.size(), bytes);
    } else {
      gateway::write_response({head_.status, head_.text, head_.headers, body_.size()}, false, "",
                              bytes);
    }
    bytes += std::exchange(body_, {});
  }

  HttpReader::Of of_;
  gateway::MessageHead head_;
  std::string body_;
};

}  // namespace

bool run_gateway_http(std::string_view input) {
  const auto of = input.starts_with("HTTP/") ? HttpReader::Of::Responses : HttpReader::Of::Requests;
  const PassedOn whole(of, {input});
  const PassedOn split(of, chunks_of(input));
  FETTLE_ASSERT(whole.failed || split.failed || whole.bytes == split.bytes);
  const PassedOn again(of, {whole.bytes});
  FETTLE_ASSERT(again.failed || again.bytes == whole.bytes);
  return !whole.failed && !again.failed && !whole.bytes.empty();
}

bool run_gateway_lines(std::string_view input) {
  const auto survives = [input](auto parse) {
    const auto message = parse(input);
    if (!message) return false;
    const std::string line = gateway::to_line(*message);
    FETTLE_ASSERT(line.find('\n') == line.size() - 1);
    FETTLE_ASSERT(gateway::to_line(parse(line).value()) == line);
    return true;
  };
  const bool is_order = survives(gateway::parse_order);
  const bool is_report = survives(gateway::parse_report);
  return survives(gateway::parse_reply) || is_order || is_report;
}

}  // namespace fettle::fuzz
