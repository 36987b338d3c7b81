// Every receiver kind must answer each message exactly once, in time, and never from within
// deliver(). It must be silent once it is destroyed, and what it takes must be documented.
#include <gtest/gtest.h>

#include "alerts/receiver.h"
#include "tests/probes/bad_server.h"
#include "tests/support/heard_once.h"
#include "tests/support/some_options.h"

namespace fettle::alerts::contract_test {
namespace {

class ReceiverContract : public ::testing::TestWithParam<core::KindSpec> {
 protected:
  std::unique_ptr<Receiver> receiver(const BadServer& server) {
    const std::string place = "127.0.0.1:" + std::to_string(server.port());
    const core::ReceiverSpec spec{
        .name = "some", .kind = GetParam().name, .options = core::some_options(GetParam(), place)};
    auto made = make(spec, context_);
    EXPECT_TRUE(made.has_value()) << made.error().what;
    return std::move(*made);
  }

  const Delivery message_{.key = "g/1/firing/1", .text = "chat-a is down", .json = "{}"};
  io::Loop loop_;
  io::HttpPoster poster_{loop_};
  io::MailPoster mail_{loop_};
  ReceiverContext context_{poster_, mail_, [](const std::string& name) { return name; },
                           kContractTime};
};

TEST_P(ReceiverContract, IsDocumentedAndBounded) {
  EXPECT_EQ(core::undocumented(GetParam(), false), "");
}

TEST_P(ReceiverContract, AnswersOnceHoweverTheReceiverBehaves) {
  for (const auto& [name, treat] : bad_treatments()) {
    SCOPED_TRACE(name);
    const BadServer server(treat);
    const auto one = receiver(server);
    const auto receipt =
        heard_once<Receipt>(loop_, [&](auto done) { one->deliver(message_, std::move(done)); });
    EXPECT_NE(receipt.result, core::DeliveryResult::Delivered);
    EXPECT_FALSE(receipt.reason.empty());
    std::ignore = heard_once<Status>(loop_, [&](auto done) { one->look(std::move(done)); });
  }
}

TEST_P(ReceiverContract, IsSilentOnceItIsDestroyed) {
  const BadServer server([](BadServer::Peer& peer, int) { peer.hold(); });
  hears_nothing(loop_, receiver(server),
                [&](Receiver& one, auto done) { one.deliver(message_, done); });
}

INSTANTIATE_TEST_SUITE_P(Kinds, ReceiverContract, ::testing::ValuesIn(kinds()),
                         [](const auto& one) { return one.param.name; });

}  // namespace
}  // namespace fettle::alerts::contract_test
