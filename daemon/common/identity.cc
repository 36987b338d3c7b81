#include "daemon/common/identity.h"

#include "io/net/certificates.h"

namespace fettle::daemon {

Status certifies(const io::Stream& stream, const wire::Hello& hello, core::MemberRole role) {
  const std::string& name = hello.facts.name;
  if (stream.peer_name() != name) {
    return fail(Code::Refused,
                "its certificate names '" + stream.peer_name() + "', it says '" + name + "'");
  }
  if (stream.peer_uri() == io::identity_uri(hello.cluster, role, name)) return {};
  return fail(Code::Refused,
              "its certificate is not that of a" +
                  std::string(role == core::MemberRole::Agent ? "n agent" : " voter") +
                  " of cluster '" + hello.cluster +
                  "' (`fettle init tls` makes one for each role)");
}

bool has_its_key(const io::Stream& stream, wire::Hello& hello) {
  const std::string said = std::exchange(hello.facts.key, stream.peer_key());
  return said.empty() || said == stream.peer_key();
}

}  // namespace fettle::daemon
