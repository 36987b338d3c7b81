// A knock tells whether somebody listens, and whoever does is not woken by it.
#include "io/net/knock.h"

#include <gtest/gtest.h>

#include <optional>

#include "io/net/held_knock.h"
#include "tests/probes/bad_server.h"

namespace fettle::io::knock_test {
namespace {

void hold(BadServer::Peer& peer, int) { peer.hold(); }

class Knocking : public ::testing::Test {
 protected:
  /// How it ended; nothing: somebody listens.
  std::optional<End> knock_at(const std::string& host, std::uint16_t port) {
    std::optional<End> how;
    loop_.post([&, host, port] {
      knock_.at(*parse_numeric(host, port), [&](std::optional<End> end, const std::string&) {
        how = end;
        loop_.stop();
      });
    });
    loop_.run();
    return how;
  }

  Loop loop_;
  Knock knock_{loop_};
};

TEST_F(Knocking, WhoListensIsNotWoken) {
  constexpr int kTimes = 50;
  BadServer server(hold);
  for (int i = 0; i < kTimes; ++i) EXPECT_EQ(knock_at("127.0.0.1", server.port()), std::nullopt);
  // The kernel completes a handshake by itself if this loop is kept from hanging up for 40 ms.
  EXPECT_LT(server.connections(), kTimes / 2);
}

TEST_F(Knocking, EachTimeIsItsOwnWhateverCameBefore) {
  for (int i = 0; i < 3; ++i) {
    const BadServer server(hold);
    EXPECT_EQ(knock_at("127.0.0.1", 1), End::Refused);
    EXPECT_EQ(knock_at("127.0.0.1", server.port()), std::nullopt);
    EXPECT_EQ(knock_at("::1", 1), End::Refused);
    EXPECT_EQ(knock_at("127.0.0.1", server.port()), std::nullopt);
    EXPECT_EQ(knock_at("127.0.0.1", server.port()), std::nullopt);
  }
}

TEST_F(Knocking, OneThatIsStoppedIsSilentAndCanKnockAgain) {
  const BadServer server(hold);
  bool heard = false;
  loop_.post([&] {
    knock_.at(*parse_numeric("127.0.0.1", server.port()), [&](auto, const auto&) { heard = true; });
    knock_.stop();
  });
  EXPECT_EQ(knock_at("127.0.0.1", server.port()), std::nullopt);
  EXPECT_FALSE(heard);
}

TEST_F(Knocking, AHeldOneTellsAProxyThatClosesFromAListener) {
  HeldKnock held(loop_);
  const auto listens = [&](const BadServer::Treat& treat) {
    const BadServer server(treat);
    std::optional<End> how;
    held.at(*parse_numeric("127.0.0.1", server.port()), [&](std::optional<End> end, const auto&) {
      how = end;
      loop_.stop();
    });
    loop_.run();
    return !how;
  };
  EXPECT_FALSE(listens([](BadServer::Peer&, int) {}));
  EXPECT_TRUE(listens(hold));
}

TEST_F(Knocking, AnyOfManyMayEndTheOthers) {
  const BadServer server(hold);
  constexpr std::size_t kMany = 300;  // more than are heard in one go
  std::vector<std::unique_ptr<Knock>> knocks(kMany);
  std::size_t heard = 0;
  loop_.post([&] {
    for (auto& knock : knocks) {
      knock = std::make_unique<Knock>(loop_);
      knock->at(*parse_numeric("127.0.0.1", server.port()), [&](auto, const auto&) {
        if (++heard < kMany / 2) return;
        knocks.clear();
        loop_.post([&] { loop_.stop(); });
      });
    }
  });
  loop_.run();
  EXPECT_EQ(heard, kMany / 2);
}

}  // namespace
}  // namespace fettle::io::knock_test
