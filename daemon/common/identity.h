// Identity: a member is what its certificate says: of this cluster, in this role, by this name.
// Its hello must agree with that. So nobody can pose as a voter with an agent's stolen certificate.
#pragma once

#include "group/wire.h"
#include "io/net/stream.h"

namespace fettle::daemon {

/// An error unless the certificate at the other end is that of the member that says `hello`, in
/// `role`.
Status certifies(const io::Stream& stream, const wire::Hello& hello, core::MemberRole role);

/// False: the hello names another key than the connection has proved. Either way the hello holds
/// the proved one afterwards.
bool has_its_key(const io::Stream& stream, wire::Hello& hello);

}  // namespace fettle::daemon
