// A mail against a server that follows a script: what it gets, and what its answers mean. The e2e
// test `receivers` sends to a real one, also with TLS and a login.
#include <ctime>
#include <map>

#include "base/text.h"
#include "io/loop/base64.h"
#include "tests/alerts/telling.h"

namespace fettle::alerts {
namespace email_test {

using core::DeliveryResult;

constexpr const char* kSilence = "silence";

/// Answers by a command or its first word; `.` is the end of a mail, and an empty answer hangs up.
class MailServer {
 public:
  MailServer(const MailServer&) = delete;
  MailServer& operator=(const MailServer&) = delete;
  explicit MailServer(std::map<std::string, std::string> answers) : answers_(std::move(answers)) {}

  core::Options options() const {
    return {{"server", "127.0.0.1:" + std::to_string(server_.port())},
            {"from", "fettle@example.com"},
            {"to", std::vector<std::string>{"anna@example.com", "ben@example.com"}},
            {"tls", "none"}};
  }
  /// After the message was delivered.
  const std::string& mail() const { return mail_; }

 private:
  void serve(BadServer::Peer& peer) {
    peer.say("220-mail.example\r\n220 ready\r\n");
    std::string heard;
    bool text = false;
    while (true) {
      const std::size_t end = heard.find("\r\n");
      if (end == std::string::npos) {
        std::array<char, 4096> part{};
        const ssize_t got = peer.read(part.data(), part.size());
        if (got <= 0) return;
        heard.append(part.data(), static_cast<std::size_t>(got));
        continue;
      }
      const std::string line = heard.substr(0, end);
      heard.erase(0, end + 2);
      if (text && line != ".") {
        mail_ += line + "\n";
        continue;
      }
      const std::string answer = answer_to(line);
      if (answer.empty()) return;
      if (answer == kSilence) return peer.hold();
      text = answer.starts_with("354");
      peer.say(answer + "\r\n");
    }
  }
  std::string answer_to(const std::string& line) const {
    for (const std::string& key : {line, line.substr(0, line.find(' '))}) {
      if (const auto found = answers_.find(key); found != answers_.end()) return found->second;
    }
    return line == "DATA" ? "354 go on" : "250 fine";
  }

  std::map<std::string, std::string> answers_;
  std::string mail_;
  BadServer server_{[this](BadServer::Peer& peer, int) { serve(peer); }};
};

class Email : public Telling {
 protected:
  Receipt send(const MailServer& server, const Delivery& delivery) {
    return tell({.name = "mail", .kind = "email", .options = server.options()}, delivery);
  }
  /// What becomes of a mail if the server answers one thing so.
  Receipt send(const std::string& command, const std::string& answer) {
    const std::map<std::string, std::string> answers{{command, answer}};
    return send(MailServer(answers), down_);
  }
};

std::string header(const std::string& mail, const std::string& name) {
  const std::size_t at = mail.find("\n" + name + ": ");
  if (at == std::string::npos) return "";
  const std::size_t begin = at + name.size() + 3;
  return mail.substr(begin, mail.find('\n', begin) - begin);
}

TEST_F(Email, MailsOfOneCauseStandTogether) {
  const MailServer server({});
  ASSERT_EQ(send(server, down_).result, DeliveryResult::Delivered);
  const std::string& first = server.mail();
  const MailServer other({});
  ASSERT_EQ(send(other, over_).result, DeliveryResult::Delivered);
  EXPECT_EQ(header(first, "Message-ID"), "<llm-prod/17/firing/1@example.com>");
  EXPECT_EQ(header(other.mail(), "Message-ID"), "<llm-prod/17/resolved/1@example.com>");
  EXPECT_EQ(header(first, "References"), "<llm-prod/17@example.com>");
  EXPECT_EQ(header(other.mail(), "References"), header(first, "References"));
}

TEST_F(Email, IsDatedNowInUtc) {
  const MailServer server({});
  ASSERT_EQ(send(server, down_).result, DeliveryResult::Delivered);
  const std::string date = header("\n" + server.mail(), "Date");
  std::tm sent{};
  EXPECT_STREQ(strptime(date.c_str(), "%a, %d %b %Y %H:%M:%S", &sent), " +0000") << date;
  EXPECT_LT(std::abs(timegm(&sent) - std::time(nullptr)), 600) << date;
}

TEST_F(Email, ATextCannotAddAHeader) {
  const MailServer server({});
  Delivery evil = down_;
  evil.text = "down\r\nBcc: all@example.com\r\n.\r\nMAIL FROM:<x@example.com>";
  ASSERT_EQ(send(server, evil).result, DeliveryResult::Delivered);
  EXPECT_EQ(server.mail().find("Bcc"), std::string::npos);
  EXPECT_EQ(header(server.mail(), "Subject"),
            "=?UTF-8?B?" + io::base64("[critical] down\\x0d") + "?=");
  EXPECT_NE(server.mail().find("\n\n" + io::base64(evil.text + "\r\n").substr(0, 76) + "\n"),
            std::string::npos);
}

TEST_F(Email, AnAddressCannotAddACommand) {
  const MailServer server({});
  core::Options options = server.options();
  options["to"] = std::vector<std::string>{"a@example.com> SIZE=1"};
  const Receipt receipt = tell({.name = "mail", .kind = "email", .options = options}, down_);
  EXPECT_EQ(receipt.reason, "mail: 'a@example.com> SIZE=1' is not a valid mail address");
}

TEST_F(Email, ANoIsANoAndLaterIsLater) {
  EXPECT_EQ(send("MAIL", "550 5.7.1 not you").result, DeliveryResult::Refused);
  EXPECT_EQ(send("MAIL", "451 4.3.0 try later").result, DeliveryResult::NotSent);
  EXPECT_EQ(send("RCPT", "550 5.1.1 nobody").result, DeliveryResult::Refused);
  EXPECT_EQ(send(".", "452 4.3.1 disk full").result, DeliveryResult::NotSent);
  const Receipt refused = send(".", "554 5.6.0 spam");
  EXPECT_EQ(refused.result, DeliveryResult::Refused);
  EXPECT_TRUE(refused.reason.ends_with(": responded 554 5.6.0 spam")) << refused.reason;
}

TEST_F(Email, OneWrongAddressKeepsNobodyElseFromBeingTold) {
  EXPECT_EQ(send("RCPT TO:<anna@example.com>", "550 5.1.1 nobody").result,
            DeliveryResult::Delivered);
}

TEST_F(Email, OnlyAWholeMailMayHaveArrived) {
  EXPECT_EQ(send("DATA", "").result, DeliveryResult::NotSent);
  EXPECT_EQ(send("DATA", "250 fine").result, DeliveryResult::NotSent);
  EXPECT_EQ(send(".", "").result, DeliveryResult::Unanswered);
}

TEST_F(Email, AServerThatSaysNoGoodbyeDelaysNobody) {
  const MailServer server({{"MAIL", "550 5.7.1 not you"}, {"QUIT", kSilence}});
  const core::Time began = io::Loop::now();
  EXPECT_EQ(send(server, down_).result, DeliveryResult::Refused);
  EXPECT_LT(io::Loop::now() - began, std::chrono::seconds(2));
}

TEST_F(Email, WithoutTlsNoPasswordLeaves) {
  const MailServer server({});
  core::Options options = server.options();
  options["user"] = std::string("anna");
  options["password_secret"] = std::string("shh");
  const auto say = [&] {
    return tell({.name = "mail", .kind = "email", .options = options}, down_).reason;
  };
  EXPECT_EQ(say(), "mail: 'tls: none' would show the password to everybody on the way");
  options["tls"] = std::string("starttls");
  EXPECT_TRUE(say().ends_with(": the server does not offer STARTTLS"));
}

}  // namespace email_test
}  // namespace fettle::alerts
