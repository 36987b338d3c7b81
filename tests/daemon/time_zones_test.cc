// Where the daemon's time zones come from.
#include "daemon/common/time_zones.h"

#include <gtest/gtest.h>

#include <fstream>

namespace fettle::daemon::time_zones_test {

TEST(TimeZones, AreThoseOfTheHost) {
  std::string first_line;
  std::getline(std::ifstream("/usr/share/zoneinfo/tzdata.zi"), first_line);
  EXPECT_EQ(find_time_zone("Europe/Berlin").value()->name(), "Europe/Berlin");
  EXPECT_EQ("# version " + std::chrono::get_tzdb().version, first_line);
}

TEST(TimeZones, AreFoundByTheirOtherNames) {
  EXPECT_EQ(find_time_zone("UTC").value()->name(), "Etc/UTC");
  EXPECT_EQ(find_time_zone("US/Eastern").value()->name(), "America/New_York");
}

TEST(TimeZones, AnUnknownNameIsAnError) {
  for (const char* name : {"Europe/Berlim", "Europe", "europe/berlin", "leapseconds"}) {
    const auto zone = find_time_zone(name);
    ASSERT_FALSE(zone.has_value()) << name;
    EXPECT_EQ(zone.error().code, Code::NotFound);
  }
}

}  // namespace fettle::daemon::time_zones_test
