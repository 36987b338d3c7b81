// What to tell an operator whose request log may be silenced by SELinux.
#pragma once

#include <fstream>
#include <string>

namespace fettle::cli {

/// A sentence that begins with a blank, or nothing if SELinux does not enforce on this host.
inline std::string selinux_advice(const std::string& mode_file = "/sys/fs/selinux/enforce") {
  if (std::ifstream(mode_file).get() != '1') return "";
  return " SELinux is enforcing, and its policy may keep a load balancer from sending to Fettle. "
         "To allow that: semodule -i /usr/share/doc/fettle/examples/selinux/fettle.cil";
}

}  // namespace fettle::cli
