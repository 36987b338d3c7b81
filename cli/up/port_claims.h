// Chooses and claims the ports of the gateway and of the web UI.
#pragma once

#include <string>
#include <vector>

#include "cli/up/config.h"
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

/// Sets Settings::in_place and Settings::listen. `earlier`: the engine's port under this name, or
/// 0.
Status move_engine(PortClaims& claims, const Options& options, std::uint16_t earlier,
                   Settings& settings);
/// The same for the port that the running engine has.
Status move_engine_to(std::uint16_t port, const Options& options, Settings& settings);
/// The engine's command would now listen elsewhere or cannot be moved, since its files of settings
/// were edited. `settings` has the running command, and its variables. It blocks.
bool has_other_address(const Settings& settings);
/// The gateway's, where they are known before the engine starts.
Status claim_fixed_ports(PortClaims& claims, const Settings& settings);
/// The gateway's, once the engine has had the first choice: llama.cpp's default is the same.
Status claim_beside_engine(PortClaims& claims, Settings& settings);
/// `earlier`: the port that this name had before, or 0.
Result<core::Address> choose_web_ui(PortClaims& claims, const Options& options,
                                    const core::Address& listen, std::uint16_t earlier);

}  // namespace fettle::cli::up
