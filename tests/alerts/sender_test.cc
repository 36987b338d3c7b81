// What the sender does beyond one message: it obeys Retry-After, and restores forgotten alerts.
#include "alerts/sender.h"

#include <array>
#include <ctime>

#include "io/loop/timer.h"
#include "tests/alerts/telling.h"

namespace fettle::alerts::sender_test {
namespace {

using core::DeliveryResult;
using std::chrono::seconds;

class Sending : public Telling {
 protected:
  static core::ReceiverSpec receiver_at(const Hook& hook, const std::string& kind = "webhook") {
    return {.name = "oncall", .kind = kind, .options = {{"url", hook.url()}}};
  }
  Receipt send(const core::ReceiverSpec& receiver, const Delivery& delivery) {
    Receipt heard;
    sender_.send(receiver, delivery, [&](const Receipt& receipt) {
      heard = receipt;
      loop_.stop();
    });
    loop_.run();
    return heard;
  }
  core::Duration wait_after(int status, const std::string& value,
                            const std::string& kind = "webhook") {
    const Hook hook(status, "", "Retry-After: " + value + "\r\n");
    return tell(receiver_at(hook, kind), down_).retry_after;
  }

  Sender sender_{loop_, context_};
};

std::string http_date(std::time_t from_now) {
  const std::time_t at = std::time(nullptr) + from_now;
  std::tm parts{};
  std::array<char, 64> text{};
  return {text.data(), std::strftime(text.data(), text.size(), "%a, %d %b %Y %H:%M:%S GMT",
                                     gmtime_r(&at, &parts))};
}

TEST_F(Sending, RetryAfterIsSecondsOrADateAndHasABound) {
  for (const char* kind : {"webhook", "slack", "dingtalk", "alertmanager"}) {
    EXPECT_EQ(wait_after(429, "30", kind), seconds(30)) << kind;
  }
  EXPECT_EQ(wait_after(503, "600"), seconds(600));
  const core::Duration dated = wait_after(429, http_date(600));
  EXPECT_TRUE(dated > seconds(500) && dated <= seconds(600)) << core::to_string(dated);
  EXPECT_EQ(wait_after(429, "999999999999"), kRetryAfterMax);
  EXPECT_EQ(wait_after(503, http_date(86'400)), kRetryAfterMax);
}

TEST_F(Sending, RetryAfterIsIgnoredIfItIsPastUnreadableOrOfAnotherStatus) {
  for (const std::string& value : {http_date(-60), std::string("soon"), std::string("-5")}) {
    EXPECT_EQ(wait_after(429, value), seconds(0)) << value;
  }
  EXPECT_EQ(wait_after(200, "30"), seconds(0));
  EXPECT_EQ(wait_after(500, "30"), seconds(0));
}

TEST_F(Sending, NoMessageGoesToAReceiverWhileItsRetryAfterLasts) {
  const Hook hook(429, "", "Retry-After: 600\r\n");
  const Receipt first = send(receiver_at(hook), down_);
  EXPECT_TRUE(first.reason.contains("answered 429 (Retry-After: no request until 2")) << first.reason;
  const Receipt held = send(receiver_at(hook), over_);
  EXPECT_EQ(held.result, DeliveryResult::NotSent);
  EXPECT_EQ(held.reason, first.reason);
  EXPECT_EQ(hook.bodies().size(), 1U);

  const Hook corrected(200, "");
  EXPECT_EQ(send(receiver_at(corrected), down_).result, DeliveryResult::Delivered);
  sender_.end_holds();
  send(receiver_at(hook), down_);
  EXPECT_EQ(hook.bodies().size(), 2U);
}

TEST_F(Sending, MessagesGoOutAgainOnceRetryAfterHasPassed) {
  const Hook hook(503, "", "Retry-After: 1\r\n");
  send(receiver_at(hook), down_);
  io::Timer wait(loop_);
  wait.start(std::chrono::milliseconds(1100), [this] { loop_.stop(); });
  loop_.run();
  send(receiver_at(hook), down_);
  EXPECT_EQ(hook.bodies().size(), 2U);
}

}  // namespace
}  // namespace fettle::alerts::sender_test
