// Each receiver sends its product what the product's public documentation asks for, and reads its
// answers by the same documentation.
#include <set>

#include "alerts/message.h"
#include "io/loop/base64.h"
#include "tests/alerts/telling.h"

namespace fettle::alerts {
namespace products_test {

using core::DeliveryResult;

struct Case {
  const char* kind;
  int status;
  const char* body;
  DeliveryResult result;
  const char* reason;  // its end
};

/// Named by GoogleTest when one fails.
void PrintTo(const Case& one, std::ostream* out) {
  *out << one.kind << " answers " << one.status << " " << one.body;
}

class Answers : public Telling, public ::testing::WithParamInterface<Case> {};

TEST_P(Answers, MeanWhatTheProductSays) {
  const Hook hook(GetParam().status, GetParam().body);
  const Receipt receipt = tell({.name = "oncall",
                                .kind = GetParam().kind,
                                .options = {{"url", hook.url()}, {"routing_key_secret", "key"}}},
                               down_);
  EXPECT_EQ(receipt.result, GetParam().result) << receipt.reason;
  EXPECT_TRUE(receipt.reason.ends_with(GetParam().reason)) << receipt.reason;
}

constexpr auto kTaken = DeliveryResult::Delivered;
constexpr auto kLater = DeliveryResult::NotSent;
constexpr auto kNo = DeliveryResult::Refused;

INSTANTIATE_TEST_SUITE_P(
    Products, Answers,
    ::testing::Values(
        Case{"slack", 200, "ok", kTaken, ""},
        Case{"slack", 404, "no_service", kNo, "responded 404: no_service"},
        Case{"slack", 429, "rate_limited", kLater, "responded 429: rate_limited"},
        Case{"slack", 404, "Cannot POST /services/T0/secret", kNo, "responded 404"},
        Case{"feishu", 200, R"({"StatusCode":0,"code":0,"data":{},"msg":"success"})", kTaken, ""},
        Case{"feishu", 200, R"({"code":19021,"msg":"sign match fail"})", kNo,
             "responded 19021: sign match fail"},
        Case{"feishu", 400, R"({"code":11232,"msg":"frequency limited"})", kLater,
             "responded 11232: frequency limited"},
        Case{"feishu", 200, "<html>", kNo, "responded without 'code': is the URL right?"},
        Case{"dingtalk", 200, R"({"errcode":0,"errmsg":"ok"})", kTaken, ""},
        Case{"dingtalk", 200, R"({"errcode":310000,"errmsg":"keywords not in content"})", kNo,
             "responded 310000: keywords not in content"},
        Case{"dingtalk", 200, R"({"errcode":130101,"errmsg":"send too fast"})", kLater,
             "responded 130101: send too fast"},
        Case{"dingtalk", 502, "", kLater, "responded 502"},
        Case{"wecom", 200, R"({"errcode":0,"errmsg":"ok"})", kTaken, ""},
        Case{"wecom", 200, R"({"errcode":93000,"errmsg":"invalid webhook url"})", kNo,
             "responded 93000: invalid webhook url"},
        Case{"wecom", 200, R"({"errcode":45009,"errmsg":"api freq out of limit"})", kLater,
             "responded 45009: api freq out of limit"},
        Case{"pagerduty", 202, R"({"status":"success","message":"Event processed"})", kTaken, ""},
        Case{
            "pagerduty", 400,
            R"({"status":"invalid event","message":"Event object is invalid","errors":["no key"]})",
            kNo, "responded 400: Event object is invalid; no key"},
        Case{"pagerduty", 429, "", kLater, "responded 429"},
        Case{"alertmanager", 200, "[]", kTaken, ""},
        Case{"alertmanager", 200, "<html>", kNo, "is the URL right?"},
        Case{"alertmanager", 400, R"({"code":601,"message":"bad label"})", kNo,
             "responded 400: bad label"}));

class Products : public Telling {
 protected:
  /// The request that this receiver makes of the message.
  nlohmann::json body_of(const std::string& kind, const Delivery& delivery,
                         core::Options options = {},
                         const std::string& answer = R"({"code":0,"errcode":0})") {
    const Hook hook(200, answer);
    options["url"] = hook.url("/hook?key=1");
    const Receipt receipt =
        tell({.name = "oncall", .kind = kind, .options = std::move(options)}, delivery);
    EXPECT_EQ(receipt.result, DeliveryResult::Delivered) << receipt.reason;
    first_line_ = hook.first_line();
    return hook.body();
  }
  std::string first_line_;
};

TEST_F(Products, NobodyElsesWordsCanCallPeople) {
  EXPECT_EQ(body_of("slack", down_)["text"],
            "chat-a is down: \"refused\" &lt;at user_id=\"all\"&gt; &amp; &lt;@all&gt;");
  EXPECT_EQ(body_of("feishu", down_)["content"]["text"],
            "chat-a is down: \"refused\" < at user_id=\"all\"> & <@all>");
  EXPECT_EQ(body_of("wecom", down_)["text"]["content"],
            "chat-a is down: \"refused\" <at user_id=\"all\"> & < @all>");
}

TEST_F(Products, SlackFormatsOnlyATemplate) {
  EXPECT_EQ(body_of("slack", down_)["mrkdwn"], false);
  const core::Options options{{"template", "*${service}*"}};
  EXPECT_FALSE(body_of("slack", down_, options).contains("mrkdwn"));
}

TEST_F(Products, TheTemplatesOwnWordsCan) {
  const core::Options options{{"template", "<!channel> ${severity} in ${service}: ${text}"}};
  EXPECT_EQ(body_of("slack", over_, options)["text"],
            "<!channel> info in chat: chat-a answers again");
}

TEST_F(Products, ATextIsCutToWhatTheProductTakes) {
  Delivery long_one = down_;
  long_one.text = std::string(2000, 'x') + "é" + std::string(60'000, 'y');
  const std::string text = body_of("wecom", long_one)["text"]["content"];
  EXPECT_EQ(text.size(), 2048U);
  EXPECT_TRUE(text.ends_with("y…"));
  EXPECT_LT(body_of("dingtalk", long_one).dump().size(), 20'000U);
  EXPECT_LT(body_of("feishu", long_one).dump().size(), 20'000U);
}

TEST_F(Products, FeishuSignsInItsBody) {
  const auto body = body_of("feishu", down_, {{"sign_secret", "shh"}});
  const std::string time = body["timestamp"];
  EXPECT_NEAR(std::stod(time), static_cast<double>(io::Loop::wall_now().ms) / 1000, 60);
  EXPECT_EQ(body["sign"], io::base64(hmac_sha256(time + "\nshh", "")));
  EXPECT_EQ(first_line_, "POST /hook?key=1 HTTP/1.1");
}

TEST_F(Products, DingtalkSignsInItsQuery) {
  body_of("dingtalk", down_, {{"sign_secret", "shh"}});
  const std::string begin = "POST /hook?key=1&timestamp=";
  ASSERT_TRUE(first_line_.starts_with(begin)) << first_line_;
  const std::size_t sign = first_line_.find("&sign=");
  const std::string time = first_line_.substr(begin.size(), sign - begin.size());
  std::string wanted;
  for (const char c : io::base64(hmac_sha256("shh", time + "\nshh"))) {
    wanted += c == '+' ? "%2B" : c == '/' ? "%2F" : c == '=' ? "%3D" : std::string(1, c);
  }
  EXPECT_EQ(first_line_.substr(sign + 6), wanted + " HTTP/1.1");
}

TEST_F(Products, PagerdutyClosesWhatItOpened) {
  const core::Options options{{"routing_key_secret", "R0UT1NG"}};
  const auto opened = body_of("pagerduty", down_, options);
  const auto closed = body_of("pagerduty", over_, options);
  EXPECT_EQ(opened["event_action"], "trigger");
  EXPECT_EQ(opened["routing_key"], "R0UT1NG");
  EXPECT_EQ(opened["payload"]["severity"], "critical");
  EXPECT_EQ(closed["event_action"], "resolve");
  EXPECT_EQ(opened["dedup_key"], "llm-prod/17");
  EXPECT_EQ(closed["dedup_key"], opened["dedup_key"]);
}

TEST_F(Products, PagerdutyCallsAgainForAWorseFaultAndNotForARepeatAndClosesAll) {
  const core::Options options{{"routing_key_secret", "R0UT1NG"}};
  Delivery repeat = down_;
  repeat.key = "llm-prod/17/firing/2";
  EXPECT_EQ(body_of("pagerduty", repeat, options)["dedup_key"], "llm-prod/17");
  Delivery worse = down_;
  worse.key = "llm-prod/17/firing/3";
  worse.alarm = 2;
  EXPECT_EQ(body_of("pagerduty", worse, options)["dedup_key"], "llm-prod/17/2");
  Delivery over = over_;
  over.alarm = 2;
  const Hook hook(202, "");
  const core::ReceiverSpec spec{.name = "oncall",
                                .kind = "pagerduty",
                                .options = {{"url", hook.url()}, {"routing_key_secret", "key"}}};
  EXPECT_EQ(tell(spec, over).result, DeliveryResult::Delivered);
  std::set<std::string> closed;
  for (const nlohmann::json& event : hook.bodies()) {
    EXPECT_EQ(event["event_action"], "resolve");
    closed.insert(event["dedup_key"]);
  }
  EXPECT_EQ(closed, (std::set<std::string>{"llm-prod/17", "llm-prod/17/2"}));
}

/// What Alertmanager has of the fault, as it would answer.
const std::string kStanding =
    R"([{"labels":{"alertname":"Fettle","cause":"llm-prod/17","cluster":"llm-prod",)"
    R"("service":"chat","severity":"warning"},"status":{"state":"active"}}])";

TEST_F(Products, AlertmanagerEndsTheWarningThatBecameCritical) {
  const auto alerts = body_of("alertmanager", down_, {}, kStanding);
  EXPECT_EQ(first_line_, "POST /hook/api/v2/alerts?key=1 HTTP/1.1");
  ASSERT_EQ(alerts.size(), 2U);
  EXPECT_EQ(alerts[0]["labels"]["severity"], "critical");
  const core::WallTime now = io::Loop::wall_now();
  EXPECT_GT(alerts[0]["endsAt"], to_string(core::WallTime{now.ms + 86'400'000}));
  EXPECT_EQ(alerts[1]["labels"], nlohmann::json::parse(kStanding)[0]["labels"]);
  EXPECT_LE(alerts[1]["endsAt"], to_string(now));
}

TEST_F(Products, AlertmanagerEndsWhatStandsWhenTheFaultIsOver) {
  const auto alerts = body_of("alertmanager", over_, {}, kStanding);
  ASSERT_EQ(alerts.size(), 1U);
  EXPECT_EQ(alerts[0]["labels"], nlohmann::json::parse(kStanding)[0]["labels"]);
  EXPECT_LE(alerts[0]["endsAt"], to_string(io::Loop::wall_now()));
}

TEST_F(Products, WhatNobodyWillResolveEndsByAlertmanagersOwnRule) {
  Delivery notice = down_;
  notice.lasts = false;
  EXPECT_FALSE(body_of("alertmanager", notice, {}, "[]")[0].contains("endsAt"));
}

}  // namespace products_test
}  // namespace fettle::alerts
