#include "probes/access.h"

#include <utility>

#include "base/text.h"
#include "io/loop/base64.h"

namespace fettle::probes {
namespace {

core::Obstacle obstacle_of(const io::HttpFailure& failure) {
  if (failure.not_http) return core::Obstacle::NotHttp;
  if (failure.end != io::End::Untrusted) return core::Obstacle::None;
  switch (failure.certificate) {
    case io::PeerCertificate::OtherName:
      return core::Obstacle::TlsName;
    case io::PeerCertificate::Expired:
      return core::Obstacle::TlsExpired;
    case io::PeerCertificate::Untrusted:
      return core::Obstacle::TlsUntrusted;
    case io::PeerCertificate::NotRefused:
      break;
  }
  return core::Obstacle::TlsClient;
}

}  // namespace

Access::Access(const Target& target, ProbeContext& context, std::function<void()> hang_up)
    : access_(target.access),
      host_(core::to_string(target.address)),
      context_(context),
      again_(context.loop),
      look_(target.address, context, [this, hang_up = std::move(hang_up)] {
        again_.stop();
        hang_up();
      }) {
  std::erase_if(access_.headers, [this](const auto& header) {
    const bool is_host = header.first == "host";
    if (is_host) host_ = header.second;
    return is_host;
  });
}

void Access::begin(core::Duration timeout, Probe::Done done, std::function<void()> ask) {
  const core::Time until = io::Loop::now() + timeout / 2;
  look_.begin(timeout, std::move(done), [this, until, ask = std::move(ask)](const auto& to) {
    to_.tcp = to;
    if (access_.tls.ca.empty()) return ask();
    secure(until, ask);
  });
}

/// The first look may have to wait until its files are read.
void Access::secure(core::Time until, std::function<void()> ask) {
  constexpr core::Duration kPause = std::chrono::milliseconds(5);
  const core::TlsSpec& tls = access_.tls;
  const auto read = context_.tls->context({tls.ca, tls.client_cert, tls.client_key});
  if (!read && read.error().code == Code::Busy && io::Loop::now() < until) {
    return again_.start(kPause, [this, until, ask = std::move(ask)] { secure(until, ask); });
  }
  if (!read) {
    const bool busy = read.error().code == Code::Busy;
    return look_.answer(busy ? core::Obstacle::None : core::Obstacle::TlsFiles,
                        core::Outcome::CannotProbe, read.error().what);
  }
  const std::string& host = look_.address().host;
  auto context = (*read)->towards(tls.server_name.empty() ? host : tls.server_name);
  if (!context) {
    return look_.answer(core::Obstacle::TlsClient, core::Outcome::CannotProbe,
                        context.error().what);
  }
  to_.tls = *std::move(context);
  ask();
}

void Access::fail_with(const io::HttpFailure& failure) {
  look_.answer(obstacle_of(failure), outcome_of(failure), failure.text);
}

Result<core::Texts> Access::credentials() const {
  const core::AuthSpec& auth = access_.auth;
  if (auth.type == core::AuthType::None) return {};
  if (!context_.secrets) {
    return fail(Code::NotFound, "the secret " + auth.secret + " cannot be read here");
  }
  FETTLE_TRY(const std::string secret, context_.secrets(auth.secret));
  if (has_control(secret))
    return fail(Code::Invalid,
                "the secret " + auth.secret + " holds a line break or another control character");
  if (auth.type == core::AuthType::Header) return core::Texts{{lower_case(auth.name), secret}};
  const bool basic = auth.type == core::AuthType::Basic;
  return core::Texts{{"authorization", basic ? "Basic " + io::base64(secret) : "Bearer " + secret}};
}

core::Outcome outcome_of(const io::HttpFailure& failure) {
  if (failure.garbage) return core::Outcome::BadBody;
  if (failure.timeout) return core::Outcome::Timeout;
  return failure.end ? outcome_of(*failure.end) : core::Outcome::Reset;
}

}  // namespace fettle::probes
