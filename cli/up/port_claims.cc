#include "cli/up/port_claims.h"

#include <sys/un.h>

#include "io/net/address.h"
#include "spec/addresses.h"

namespace fettle::cli::up {
namespace {

constexpr int kPortsTried = 80;

}  // namespace

int try_to_bind(const core::Address& at) {
  const auto address = io::parse_numeric(at.host, at.port);
  if (!address) return EINVAL;
  const io::Descriptor probe(socket(address->storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const int on = 1;
  const bool bound = probe.get() >= 0 &&
                     setsockopt(probe.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0 &&
                     bind(probe.get(), address->raw(), sizeof address->storage) == 0;
  return bound ? 0 : errno;
}

int PortClaims::claim(const core::Address& at) {
  if (const int code = try_to_bind(at); code != 0) return code;
  const std::string name = "fettle-up/" + to_string(at);
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  name.copy(&address.sun_path[1], sizeof address.sun_path - 1);
  io::Descriptor held(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const auto* raw = reinterpret_cast<const sockaddr*>(&address);
  if (bind(held.get(), raw, sizeof address) != 0 && errno == EADDRINUSE) return EADDRINUSE;
  held_.push_back(std::move(held));
  return 0;
}

Status claim_port(PortClaims& claims, const core::Address& at, const std::string& option) {
  const int code = claims.claim(at);
  if (code == 0) return {};
  std::string why = std::strerror(code);
  if (code == EADDRINUSE) why = "the port is in use";
  if (code == EADDRNOTAVAIL) why = "it is no address of this host";
  if (code == EACCES) why = "only root may use that port";
  return fail(
      code == EADDRINUSE ? Code::Conflict : Code::Invalid,
      "Cannot listen on " + to_string(at) + ": " + why + ". Choose another with " + option + ".");
}

Result<core::Address> claim_free_port(PortClaims& claims, core::Address at,
                                      const std::string& option) {
  for (int i = 0; i < kPortsTried; ++i, ++at.port) {
    if (claims.claim(at) == 0) return at;
  }
  FETTLE_CHECK(claim_port(claims, at, option));
  return at;
}

Result<core::Address> choose_web_ui(PortClaims& claims, const Options& options,
                                    const core::Address& listen) {
  if (!options.ui_listen.empty()) {
    FETTLE_TRY(core::Address named,
               spec::read_listen_option("--ui-listen", options.ui_listen, kFirstUiPort));
    if (named.port == listen.port)
      return fail(Code::Invalid, "--ui-listen has the port of --listen.");
    FETTLE_CHECK(claim_port(claims, named, "--ui-listen"));
    return named;
  }
  const std::uint16_t wanted = options.ui_port;
  core::Address at{"127.0.0.1", wanted == 0 ? kFirstUiPort : wanted};
  for (int i = 0; wanted == 0 && i < kPortsTried; ++i, ++at.port) {
    if (at.port != listen.port && claims.claim(at) == 0) return at;
  }
  if (at.port == listen.port) return fail(Code::Invalid, "--ui-port is the port of --listen.");
  FETTLE_CHECK(claim_port(claims, at, "--ui-port"));
  return at;
}

}  // namespace fettle::cli::up
