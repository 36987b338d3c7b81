// MailPoster: hands a mail to a mail server by SMTP (RFC 5321) on our loop. Not by libcurl: as it
// hangs up, it says QUIT and waits for the answer, and the whole loop with it.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "core/model/model.h"
#include "core/model/time.h"
#include "io/loop/loop.h"
#include "io/net/resolver.h"
#include "io/net/tls_files.h"

namespace fettle::io {

enum class MailTls : std::uint8_t {
  None,
  Upgrade,  // STARTTLS: the server must offer it
  Whole     // from the first byte
};

struct MailRequest {
  core::Address server;
  MailTls tls = MailTls::Upgrade;
  std::string ca;        // PEM file: whom to trust
  std::string user;      // empty: no login
  std::string password;  // never in a message of ours
  std::string from;      // addresses: printable ASCII without blanks and angle brackets
  std::vector<std::string> to;
  std::string text;  // headers and body; each line ends with CR LF
  core::Duration timeout{std::chrono::seconds(10)};
  bool only_greet = false;  // TLS included; no login, and no mail is sent
};

class MailPoster {
 public:
  static constexpr std::size_t kInFlightMax = 64;
  /// Done once one of those it is for is accepted. InDoubt: the mail was sent, and no answer came.
  /// Refused: the server will never take it as it is. With any other code it has not got it.
  using Done = std::function<void(Status)>;

  explicit MailPoster(Loop& loop);
  /// Mails under way end silently.
  ~MailPoster();
  MailPoster(const MailPoster&) = delete;
  MailPoster& operator=(const MailPoster&) = delete;

  /// Answers exactly once, on the loop, never from within.
  void post(MailRequest request, Done done);

 private:
  class Talk;

  Loop& loop_;
  Resolver resolver_;
  TlsFiles certificates_;
  std::uint64_t next_ = 0;
  std::map<std::uint64_t, std::unique_ptr<Talk>> talks_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace fettle::io
