// A mail by SMTP. Its headers are ours alone: outside words come into them only coded. All mails of
// one cause refer to the same root, so that they stand together in the reader's list.
#include <algorithm>
#include <chrono>
#include <format>

#include "alerts/message.h"
#include "base/text.h"
#include "io/loop/base64.h"

namespace fettle::alerts {
namespace {

constexpr std::size_t kEmailBytesMax = std::size_t{64} * 1024;
constexpr std::size_t kSubjectBytesMax = 150;
constexpr std::size_t kRecipientsMax = 50;

/// Debian's bundle of those whom everybody trusts.
constexpr const char* kSystemCa = "/etc/ssl/certs/ca-certificates.crt";

/// It can stand between `<` and `>` in SMTP and in a header.
bool is_mail_address(const std::string& text) {
  constexpr std::size_t kBytesMax = 254;  // RFC 5321 §4.5.3.1.3
  return !text.empty() && text.size() <= kBytesMax && std::ranges::all_of(text, [](char c) {
    return c > ' ' && c <= '~' && c != '<' && c != '>' && c != ',' && c != '"';
  });
}

/// Words for a header (RFC 2047), in pieces that are whole characters.
std::string coded_words(std::string text) {
  constexpr std::size_t kPieceBytes = 45;  // 60 in base64; a coded word has at most 75
  std::string coded;
  while (!text.empty()) {
    const std::string piece = beginning(text, kPieceBytes);
    coded += (coded.empty() ? "" : "\r\n ") + std::string("=?UTF-8?B?") + io::base64(piece) + "?=";
    text.erase(0, std::max<std::size_t>(1, piece.size()));
  }
  return coded;
}

std::string in_lines(const std::string& base64) {
  constexpr std::size_t kLine = 76;
  std::string lines;
  for (std::size_t i = 0; i < base64.size(); i += kLine) lines += base64.substr(i, kLine) + "\r\n";
  return lines;
}

/// `<llm-prod/17/firing/1@example.com>`. A name may have dots where an id may not: `+` stands for
/// them, which no name has.
std::string message_id(std::string key, const std::string& from) {
  std::ranges::replace(key, '.', '+');
  const std::size_t at = from.rfind('@');
  return "<" + key + "@" + (at == std::string::npos ? "fettle" : from.substr(at + 1)) + ">";
}

/// `Thu, 01 Jan 2026 00:00:00 +0000`
std::string date_of(core::WallTime time) {
  const std::chrono::sys_seconds at{std::chrono::seconds(time.ms / 1000)};
  return std::format("{:%a, %d %b %Y %T} +0000", at);
}

std::string subject_of(const Delivery& delivery) {
  const bool firing = delivery.status == core::AlertStatus::Firing;
  const std::string word(firing ? to_string(delivery.severity) : to_string(delivery.status));
  const std::string first =
      delivery.title.empty() ? delivery.text.substr(0, delivery.text.find('\n')) : delivery.title;
  return shortened("[" + word + "] " + printable(first), kSubjectBytesMax);
}

std::string mail_text(const Delivery& delivery, const core::Options& options,
                      const io::MailRequest& mail) {
  const std::string root = message_id(delivery.cause(), mail.from);
  return "Date: " + date_of(io::Loop::wall_now()) + "\r\nFrom: Fettle <" + mail.from +
         ">\r\nTo: " + joined(mail.to, ",\r\n ") +
         "\r\nSubject: " + coded_words(subject_of(delivery)) +
         "\r\nMessage-ID: " + message_id(delivery.key, mail.from) + "\r\nIn-Reply-To: " + root +
         "\r\nReferences: " + root +
         "\r\nAuto-Submitted: auto-generated\r\nMIME-Version: 1.0\r\n"
         "Content-Type: text/plain; charset=utf-8\r\nContent-Transfer-Encoding: base64\r\n\r\n" +
         in_lines(io::base64(message_text(options, delivery, kEmailBytesMax) + "\r\n"));
}

class Email final : public Receiver {
 public:
  Email(io::MailRequest mail, core::Options options, io::MailPoster& poster)
      : mail_(std::move(mail)), options_(std::move(options)), poster_(poster) {}
  ~Email() override { *alive_ = false; }
  Email(const Email&) = delete;
  Email& operator=(const Email&) = delete;

  void deliver(const Delivery& delivery, std::function<void(const Receipt&)> done) override {
    io::MailRequest mail = mail_;
    mail.text = mail_text(delivery, options_, mail);
    post(std::move(mail), [done = std::move(done)](const Status& status) {
      if (status) return done({});
      const Code code = status.error().code;
      done({code == Code::InDoubt   ? core::DeliveryResult::Unanswered
            : code == Code::Refused ? core::DeliveryResult::Refused
                                    : core::DeliveryResult::NotSent,
            status.error().what});
    });
  }
  /// Without a login: once a minute from each voter, providers would lock the account.
  void look(std::function<void(Status)> done) override {
    io::MailRequest mail = mail_;
    mail.only_greet = true;
    post(std::move(mail), std::move(done));
  }

 private:
  void post(io::MailRequest mail, std::function<void(Status)> done) {
    poster_.post(std::move(mail), [alive = alive_, done = std::move(done),
                                   place = to_string(mail_.server)](const Status& status) {
      if (!*alive) return;
      if (status) return done({});
      done(fail(status.error().code, place + ": " + status.error().what));
    });
  }

  io::MailRequest mail_;
  core::Options options_;
  io::MailPoster& poster_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

Status check(const std::string& receiver, const io::MailRequest& mail) {
  std::vector<std::string> addresses = mail.to;
  addresses.push_back(mail.from);
  for (const std::string& address : addresses) {
    if (is_mail_address(address)) continue;
    return fail(Code::Invalid, receiver + ": '" + address + "' is not a valid mail address");
  }
  if (mail.to.empty() || mail.to.size() > kRecipientsMax) {
    return fail(Code::Invalid, receiver + ": 'to' takes 1 to " + std::to_string(kRecipientsMax) +
                                   " mail addresses");
  }
  if (mail.user.empty() != mail.password.empty()) {
    return fail(Code::Invalid, receiver + ": 'user' and 'password_secret' need each other");
  }
  if (!mail.user.empty() && mail.tls == io::MailTls::None) {
    return fail(Code::Invalid,
                receiver + ": 'tls: none' would show the password to everybody on the way");
  }
  return {};
}

}  // namespace

Result<std::unique_ptr<Receiver>> make_email(const core::ReceiverSpec& spec,
                                             ReceiverContext& context) {
  const auto text = [&](const char* name) { return core::text_option(spec.options, name); };
  io::MailRequest mail;
  const auto server = core::parse_address(text("server"));
  if (!server) return fail(Code::Invalid, spec.name + " has no mail server");
  mail.server = *server;
  const std::string tls = text("tls");
  mail.tls = tls == "none"  ? io::MailTls::None
             : tls == "tls" ? io::MailTls::Whole
                            : io::MailTls::Upgrade;
  mail.ca = text("ca").empty() ? kSystemCa : text("ca");
  mail.user = text("user");
  FETTLE_TRY(mail.password, optional_secret(spec, "password_secret", context));
  mail.from = text("from");
  mail.to = core::list_option(spec.options, "to");
  mail.timeout = context.timeout;
  FETTLE_CHECK(check(spec.name, mail));
  return std::make_unique<Email>(std::move(mail), spec.options, context.mail);
}

}  // namespace fettle::alerts
