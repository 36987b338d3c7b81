#include "daemon/common/time_zones.h"

#include <unistd.h>

#include <exception>

namespace __gnu_cxx {  // NOLINT(bugprone-reserved-identifier): libstdc++ names this hook

/// Tells libstdc++ where the zones are; its default depends on who built the compiler. It refuses a
/// folder without `leapseconds`, and takes its own copy for a null pointer.
const char* zoneinfo_dir_override() {
  return access("/usr/share/zoneinfo/leapseconds", R_OK) == 0 ? "/usr/share/zoneinfo" : nullptr;
}

}  // namespace __gnu_cxx

namespace fettle::daemon {

Result<const std::chrono::time_zone*> find_time_zone(const std::string& location) {
  const std::chrono::tzdb* zones = nullptr;
  try {
    zones = &std::chrono::reload_tzdb();
    const std::chrono::time_zone* zone = zones->locate_zone(location);
    // The first query expands the zone's rules, which must neither delay a loop nor throw there.
    zone->get_info(std::chrono::system_clock::now());
    return zone;
  } catch (const std::exception& error) {
    if (zones == nullptr) {
      return fail(Code::Corrupt, std::string("/usr/share/zoneinfo/tzdata.zi is damaged (") +
                                     error.what() + "). Reinstall tzdata");
    }
    return fail(Code::NotFound, "tzdata " + zones->version +
                                    " has no such time zone. Correct `location`, or update tzdata");
  }
}

}  // namespace fettle::daemon
