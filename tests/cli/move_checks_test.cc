// What setup checks around the move of a unit: status codes, running requests, and the new port.
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "base/text.h"
#include "cli/setup/unit/running_requests.h"
#include "cli/setup/unit/status_check.h"
#include "io/host/port_filter.h"
#include "tests/store/temp_folder.h"

namespace fettle::cli::setup::move_checks_test {

constexpr std::uint16_t kEnginePort = 28000;
const Move kMove{{"127.0.0.1", kEnginePort}, {{"0.0.0.0", 8000}}};

/// Of GET /metrics. All other requests get 200.
struct Statuses {
  std::optional<int> local;
  std::optional<int> remote;
  std::optional<int> direct;
};

/// Empty: the move stays.
std::string difference(const Statuses& before, const Statuses& after) {
  Statuses now = before;
  const auto send = [&](const core::Address& to, const StatusCheck::Request& request) {
    if (request.path != "/metrics") return std::optional(200);
    return to.port == kEnginePort ? now.direct : to.host == "10.0.0.1" ? now.remote : now.local;
  };
  const StatusCheck check({.move = kMove}, "10.0.0.1", send);
  now = after;
  const Status same = check.compare();
  return same ? "" : same.error().what;
}

TEST(StatusCheck, FindsAClientThatMayDoMoreOrLess) {
  EXPECT_EQ(difference({200, 403}, {200, 403, 200}), "");
  EXPECT_EQ(difference({200, 404}, {200, 200, 200}),
            "GET http://10.0.0.1:8000/metrics got 404 before the move, and gets 200 now.");
  EXPECT_NE(difference({200, 200}, {404, 404, 200}), "");
  EXPECT_NE(difference({401, 401}, {200, 200, 200}), "");
  EXPECT_NE(difference({200, 200}, {403, 403, 403}), "");
  EXPECT_NE(difference({200, 200}, {200, StatusCheck::kRefused, 200}), "");
}

TEST(StatusCheck, PassesWhatTheRestartTheLoadOrTheOperatorHasChanged) {
  EXPECT_EQ(difference({200, 200}, {404, 404, 404}), "");
  EXPECT_EQ(difference({200, 200}, {503, 503, 503}), "");
  EXPECT_EQ(difference({503, 429}, {200, 200, 200}), "");
  EXPECT_EQ(difference({200, std::nullopt}, {std::nullopt, 403, 200}), "");
  EXPECT_EQ(difference({403, StatusCheck::kRefused}, {200, 200, 200}), "");
}

TEST(RunningRequests, AreThoseThatAwaitOrGetAResponse) {
  const auto carries = [](std::uint64_t sent, int sent_ago_ms, int received_ago_ms) {
    return carries_request({.sent = sent,
                            .received = 100,
                            .since_sent = std::chrono::milliseconds(sent_ago_ms),
                            .since_received = std::chrono::milliseconds(received_ago_ms)});
  };
  EXPECT_TRUE(carries(0, 5000, 5000));
  EXPECT_TRUE(carries(100, 9000, 5000));
  EXPECT_TRUE(carries(100, 50, 5000));
  EXPECT_FALSE(carries(100, 5000, 5000));
  EXPECT_FALSE(carries_request({}));
}

TEST(PortFilter, CoversOnlyPortsThatFettleChoseBeyondLoopback) {
  const store::TempFolder units;
  for (const core::Address& engine :
       std::vector<core::Address>{{"0.0.0.0", 21434}, {"127.0.0.1", 28000}, {"0.0.0.0", 8000}}) {
    const std::string folder = units.file(std::to_string(engine.port) + ".service.d/");
    std::filesystem::create_directory(folder);
    std::ofstream(folder + std::string(kMoveFileName))
        << move_text({}, {.command = "ollama serve"}, {engine, kMove.listen}, "/usr/bin/fettle");
  }
  EXPECT_EQ(io::read_filtered_ports(units.file(".")), std::set<std::uint16_t>{21434});
}

TEST(PortFilter, TakesOnlyIpAddressesAsPacketsHaveThem) {
  const io::MemberIps members{
      {"a", {"::ffff:10.0.0.2", "fe80::1%eth0", "gpu2", "1; list ruleset"}}};
  const std::string text =
      joined(io::port_filter_arguments({21434}, members, io::OtherMembers::Kept), " ");
  EXPECT_TRUE(text.contains("members4 { 10.0.0.2, };")) << text;
  EXPECT_TRUE(text.contains("members6 { fe80::1, };")) << text;
}

}  // namespace fettle::cli::setup::move_checks_test
