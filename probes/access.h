// Access: what each probe that asks a node something repeats, as a member of it: one look after the
// other, the node's address, certificates for TLS, and the headers that show who asks. The probe
// owns the connection.
#pragma once

#include <functional>
#include <string>

#include "io/clients/http_client.h"
#include "probes/one_look.h"

namespace fettle::probes {

class Access {
 public:
  /// `hang_up` ends what `ask` sent; it is called before each answer.
  Access(const Target& target, ProbeContext& context, std::function<void()> hang_up);

  /// Begins a look; `ask` sends its first request. Without the certificates that the service asks
  /// for, the look ends as CannotProbe.
  void begin(core::Duration timeout, Probe::Done done, std::function<void()> ask);
  /// Ends the look, because its request got no response.
  void fail_with(const io::HttpFailure& failure);
  /// Those that show who asks. Fails if there is no such secret.
  Result<core::Texts> credentials() const;
  /// Those that the spec gives to each request.
  const core::Texts& headers() const { return access_.headers; }
  /// As requests name it.
  const std::string& host() const { return host_; }
  /// Of the present look.
  const io::HttpConnection::Target& to() const { return to_; }
  OneLook& look() { return look_; }

 private:
  void secure(core::Time until, std::function<void()> ask);

  core::AccessSpec access_;
  std::string host_;
  ProbeContext& context_;
  io::HttpConnection::Target to_;
  io::Timer again_;
  OneLook look_;
};

/// What the end of a connection says of the node, or of ourselves.
core::Outcome outcome_of(const io::HttpFailure& failure);
/// An HTTP status that says nothing of the node's health.
constexpr bool is_about_our_question(int status) {
  return status == 401 || status == 403 || status == 404 || status == 429;
}

}  // namespace fettle::probes
