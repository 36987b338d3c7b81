// The key in MemberFacts::lacks by which a host reports a crash of its gateway. Its value says what
// has happened.
#pragma once

#include <string>

namespace fettle::core {

inline constexpr const char* kGatewayCrashKey = "gateway-crash/";

/// `process`: the new one.
inline std::string gateway_crash_key(const std::string& process) {
  return kGatewayCrashKey + process;
}

}  // namespace fettle::core
