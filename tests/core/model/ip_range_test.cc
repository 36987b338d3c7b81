#include "core/model/ip_range.h"

#include <gtest/gtest.h>

namespace fettle::core {
namespace ip_range_test {

TEST(IpRanges, HoldTheAddressesThatBeginAlike) {
  EXPECT_TRUE(is_in_range("10.0.0.7", "10.0.0.0/24"));
  EXPECT_FALSE(is_in_range("10.0.1.7", "10.0.0.0/24"));
  EXPECT_TRUE(is_in_range("10.0.1.7", "10.0.0.0/23"));
  EXPECT_TRUE(is_in_range("10.0.0.7", "10.0.0.7"));
  EXPECT_FALSE(is_in_range("10.0.0.8", "10.0.0.7"));
  EXPECT_TRUE(is_in_range("192.168.1.1", "0.0.0.0/0"));
  EXPECT_FALSE(is_in_range("fd00::1", "0.0.0.0/0"));
  EXPECT_TRUE(is_in_range("fd00::1", "fd00::/8"));
  EXPECT_TRUE(is_in_range("::ffff:10.0.0.7", "10.0.0.0/24")) << "the same address";
}

TEST(IpRanges, KnowWhatOnlyTheHostReaches) {
  for (const char* own : {"127.0.0.1", "127.9.9.9", "::1", "::ffff:127.0.0.1", "169.254.169.254",
                          "fe80::1", "0.0.0.0", "::"}) {
    EXPECT_TRUE(is_hosts_own(own)) << own;
  }
  for (const char* other : {"10.0.0.7", "192.168.1.1", "fd00::1", "8.8.8.8"}) {
    EXPECT_FALSE(is_hosts_own(other)) << other;
  }
}

TEST(IpRanges, KnowLoopbackHoweverItIsWritten) {
  for (const char* host :
       {"localhost", "127.0.0.1", "127.9.9.9", "::1", "0:0:0:0:0:0:0:1", "::ffff:127.0.0.1"}) {
    EXPECT_TRUE(is_loopback(host)) << host;
  }
  for (const char* host : {"", "127.example.com", "128.0.0.1", "0.0.0.0", "::", "169.254.0.1"}) {
    EXPECT_FALSE(is_loopback(host)) << host;
  }
}

TEST(IpRanges, AreNothingElse) {
  for (const char* wrong : {"", "10.0.0", "10.0.0.0/33", "10.0.0.0/", "10.0.0.0/-1", "10.0.0.0/8x",
                            "fd00::/129", "gpu1", "*", "10.0.0.0/8/8"}) {
    EXPECT_FALSE(is_ip_range(wrong)) << wrong;
  }
}

}  // namespace ip_range_test
}  // namespace fettle::core
