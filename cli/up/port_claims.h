// Chooses and claims the ports of the gateway and of the web UI.
#pragma once

#include <string>
#include <vector>

#include "cli/up/up.h"
#include "core/model/model.h"
#include "io/loop/descriptor.h"

namespace fettle::cli::up {

/// The errno of a bind there, or 0.
int try_to_bind(const core::Address& at);

/// The programs bind their ports only once a server is up. Until then, only this tells the `fettle
/// up` of any user that a port is taken. It is a name in the abstract socket namespace, which needs
/// no file and ends with the process.
class PortClaims {
 public:
  /// The errno of a bind there, or 0: then the address is claimed.
  int claim(const core::Address& at);

 private:
  std::vector<io::Descriptor> held_;
};

/// `option`: the one with which the user can choose another address.
Status claim_port(PortClaims& claims, const core::Address& at, const std::string& option);
/// The first free port from that of `at`.
Result<core::Address> claim_free_port(PortClaims& claims, core::Address at,
                                      const std::string& option);
Result<core::Address> choose_web_ui(PortClaims& claims, const Options& options,
                                    const core::Address& listen);

}  // namespace fettle::cli::up
