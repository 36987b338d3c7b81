// Every director kind must answer each call exactly once, in time, and never from within it. It
// must be silent once it is destroyed, and what it takes must be documented.
#include <gtest/gtest.h>

#include <csignal>

#include "directors/director.h"
#include "tests/probes/bad_server.h"
#include "tests/store/temp_folder.h"
#include "tests/support/heard_once.h"
#include "tests/support/some_options.h"

namespace fettle::directors {
namespace contract_test {

class DirectorContract : public ::testing::TestWithParam<core::KindSpec> {
 protected:
  void SetUp() override { std::signal(SIGPIPE, SIG_IGN); }  // as in the daemon

  /// The gateway's socket is named by the host, and not by an option.
  BadServer server_that(const BadServer::Treat& treat) {
    if (GetParam().name != "gateway") return BadServer(treat);
    std::filesystem::remove(gateway_socket_);
    return {treat, gateway_socket_};
  }

  std::unique_ptr<Director> director(const BadServer& server) {
    const std::string place = "127.0.0.1:" + std::to_string(server.port());
    auto made = make(GetParam().name, core::some_options(GetParam(), place), context_);
    EXPECT_TRUE(made.has_value()) << made.error().what;
    return std::move(*made);
  }

  io::Loop loop_;
  io::Resolver resolver_{loop_};
  io::Worker files_{"files"};
  store::TempFolder folder_;
  std::string gateway_socket_ = folder_.file("control.sock");
  DirectorContext context_{
      .loop = loop_, .resolver = resolver_, .files = files_, .gateway_socket = &gateway_socket_};
};

TEST_P(DirectorContract, IsDocumentedAndBounded) { EXPECT_EQ(core::undocumented(GetParam()), ""); }

TEST_P(DirectorContract, AnswersOnceHoweverTheDirectorBehaves) {
  for (const auto& [name, treat] : bad_treatments()) {
    SCOPED_TRACE(name);
    const BadServer server = server_that(treat);
    const auto one = director(server);
    for (int i = 0; i < 2; ++i) {  // and once more, from where the first one left it
      std::ignore = heard_once<Result<Survey>>(
          loop_, [&](auto done) { one->survey(true, kContractTime, std::move(done)); });
      std::ignore = heard_once<Status>(loop_, [&](auto done) {
        one->set("some", {ServerAdmin::Maint}, kContractTime, std::move(done));
      });
      if (!GetParam().can.ends) continue;
      std::ignore = heard_once<Status>(
          loop_, [&](auto done) { one->end_requests("some", kContractTime, done); });
    }
  }
}

TEST_P(DirectorContract, IsSilentOnceItIsDestroyed) {
  const BadServer server = server_that([](BadServer::Peer& peer, int) { peer.hold(); });
  hears_nothing(loop_, director(server),
                [](Director& one, auto done) { one.survey(false, kContractTime, done); });
  hears_nothing(loop_, director(server), [](Director& one, auto done) {
    one.set("some", {ServerAdmin::Ready}, kContractTime, done);
  });
}

INSTANTIATE_TEST_SUITE_P(Kinds, DirectorContract, ::testing::ValuesIn(kinds()),
                         [](const auto& one) { return one.param.name; });

}  // namespace contract_test
}  // namespace fettle::directors
