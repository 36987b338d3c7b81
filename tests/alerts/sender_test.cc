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
  EXPECT_TRUE(first.reason.contains("responded 429 (Retry-After: no request until 2"))
      << first.reason;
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

class Restoring : public Sending {
 protected:
  /// The bodies of the requests that restoring `down_` causes, if Alertmanager lists `standing`.
  std::vector<nlohmann::json> restore_at(const std::string& standing) {
    const Hook hook(200, standing);
    restore({{receiver_at(hook, "alertmanager"), down_}});
    return hook.bodies();
  }
  /// Runs until a last alert, for a receiver of its own, has failed: all before it have ended.
  void restore(std::vector<Restore> alerts, const std::function<void()>& meanwhile = [] {}) {
    const Hook last(500, "");
    alerts.push_back({receiver_at(last, "alertmanager"), {.key = "llm-prod/99/firing/1"}});
    alerts.back().receiver.name = "last";
    sender_.restore(std::move(alerts), [this](const std::string& line) {
      if (line.contains("that last has")) return loop_.stop();
      failures_.push_back(line);
    });
    meanwhile();
    loop_.run();
  }
  static std::string warning_until(core::Duration span) {
    const core::WallTime end{io::Loop::wall_now().ms + span / std::chrono::milliseconds(1)};
    return R"([{"labels":{"severity":"warning"},"endsAt":")" + to_string(end) + "\"}]";
  }

  std::vector<std::string> failures_;
};

TEST_F(Restoring, AForgottenAlertIsSentAgain) {
  const auto bodies = restore_at("[]");
  ASSERT_EQ(bodies.size(), 2U);
  EXPECT_EQ(bodies[1][0]["labels"]["cause"], "llm-prod/17");
  EXPECT_EQ(bodies[1][0]["annotations"]["summary"], down_.text);
}

TEST_F(Restoring, AKnownAlertKeepsItsSeverityAndIsRenewedOnItsLastDay) {
  EXPECT_EQ(restore_at(warning_until(std::chrono::days(2))).size(), 1U) << "only the GET";
  const auto bodies = restore_at(warning_until(std::chrono::hours(23)));
  ASSERT_EQ(bodies.size(), 2U);
  ASSERT_EQ(bodies[1].size(), 1U);
  EXPECT_EQ(bodies[1][0]["labels"]["severity"], "warning");
  EXPECT_GT(bodies[1][0]["endsAt"],
            nlohmann::json::parse(warning_until(std::chrono::days(6)))[0]["endsAt"]);
}

TEST_F(Restoring, AnAlertThatIsResolvedMeanwhileDoesNotFireAgain) {
  const Hook hook(200, "[]");
  const Hook elsewhere(200, "");
  const core::ReceiverSpec receiver = receiver_at(hook, "alertmanager");
  restore({{receiver, down_}, {receiver, down_}},
          [&] { sender_.send(receiver_at(elsewhere), over_, [](const Receipt&) {}); });
  for (const nlohmann::json& body : hook.bodies()) EXPECT_TRUE(body.is_null()) << body;
}

TEST_F(Restoring, AFailingReceiverIsAskedOnceARound) {
  const Hook hook(502, "");
  const core::ReceiverSpec receiver = receiver_at(hook, "alertmanager");
  restore({{receiver, down_}, {receiver, down_}});
  EXPECT_EQ(hook.bodies().size(), 1U);
  ASSERT_EQ(failures_.size(), 1U);
  EXPECT_TRUE(failures_[0].ends_with("responded 502")) << failures_[0];
}

TEST_F(Sending, APlainTextIsValidUtf8) {
  const Hook hook(200, "{}");
  Delivery quoting = down_;
  quoting.text = "\"/srv/mod\xe8le, größe \xe2\x82\"";  // as JSON, which the hook reads
  send(receiver_at(hook, "ntfy"), quoting);
  EXPECT_EQ(hook.body(), "/srv/mod?le, größe ??");
}

}  // namespace
}  // namespace fettle::alerts::sender_test
