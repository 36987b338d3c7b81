// Half of a fleet died: hundreds of acts at one director share its looks, and take turns.
#include "directors/shared.h"

#include <gtest/gtest.h>

#include "tests/actions/programs.h"
#include "tests/probes/bad_server.h"

namespace fettle::directors {
namespace shared_test {

using Turn = SharedDirectors::Turn;
using std::chrono::seconds;

/// A director whose every look is one connection, which it ends at once.
class Shared : public testing::Test {
 protected:
  void look() {
    shared.look(key, seconds(5), [this](const Result<Survey>&) { ++seen; });
  }
  void ask_to_change() {
    shared.await_turn(key, "socket", [this](Turn turn) { turns.push_back(std::move(turn)); });
  }
  void run_until(const std::function<bool()>& happened) { EXPECT_TRUE(turn_until(loop, happened)); }

  BadServer server{[](BadServer::Peer&, int) {}};
  SharedDirectors::Key key{
      "haproxy",
      {{"socket", "127.0.0.1:" + std::to_string(server.port())}, {"backend", std::string("chat")}}};
  io::Loop loop;
  io::Resolver resolver{loop};
  io::Worker files{"files"};
  std::vector<Turn> turns;
  int seen = 0;
  SharedDirectors shared{{loop, resolver, files}};
};

TEST_F(Shared, WhoAsksDuringALookSharesTheNextOne) {
  look();  // it begins at once: those who ask from now on may want to see what was changed since
  for (int i = 0; i < 300; ++i) look();
  run_until([&] { return seen == 301; });
  EXPECT_EQ(server.connections(), 2);
}

TEST_F(Shared, ServicesAtOneSocketWaitInOneLine) {
  for (int service = 0; service < 20; ++service) {
    key.second["backend"] = "service" + std::to_string(service);
    ask_to_change();
  }
  run_until([&] { return !turns.empty(); });
  loop.turn();
  EXPECT_EQ(turns.size(), SharedDirectors::kChangesAtOnce);
}

TEST_F(Shared, AFewChangeItAtOnceAndTheFirstOneFirst) {
  constexpr std::size_t kAtOnce = SharedDirectors::kChangesAtOnce;
  std::vector<std::size_t> order;
  for (std::size_t i = 0; i < kAtOnce + 2; ++i) {
    shared.await_turn(key, "socket", [&, i](Turn turn) {
      order.push_back(i);
      turns.push_back(std::move(turn));
    });
  }
  run_until([&] { return turns.size() == kAtOnce; });
  turns.erase(turns.begin());
  run_until([&] { return order.size() == kAtOnce + 1; });
  EXPECT_EQ(turns.size(), kAtOnce) << "one more has its turn for one that ended";
  turns.clear();
  run_until([&] { return order.size() == kAtOnce + 2; });
  EXPECT_TRUE(std::ranges::is_sorted(order));
}

TEST_F(Shared, ALookReadsBackAllChangesThatWaited) {
  for (int i = 0; i < 20; ++i) ask_to_change();
  look();
  for (int changed = 0; changed < 20; ++changed) {
    run_until([&] { return !turns.empty(); });
    EXPECT_EQ(server.connections(), 0) << "after " << changed << " of 20";
    turns.erase(turns.begin());
  }
  run_until([&] { return seen == 1; });
  EXPECT_EQ(server.connections(), 1);
}

TEST_F(Shared, ATurnMayLastLongerThanWhoGaveIt) {
  auto short_lived = std::make_unique<SharedDirectors>(DirectorContext{loop, resolver, files});
  short_lived->await_turn(key, "socket", [this](Turn turn) { turns.push_back(std::move(turn)); });
  run_until([&] { return !turns.empty(); });
  short_lived.reset();
  turns.clear();
}

}  // namespace shared_test
}  // namespace fettle::directors
