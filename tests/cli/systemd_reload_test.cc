// Which scopes keep a GPU in a reload of systemd.
#include "cli/commands/systemd_reload.h"

#include <gtest/gtest.h>

namespace fettle::cli::systemd_reload_test {
namespace {

bool keeps_gpu(const std::string& properties) {
  return scope_keeps_device(properties, 195, 0, "Character devices:\n  1 mem\n195 nvidia\n");
}

TEST(SystemdReload, AScopeLosesADeviceThatItsListLacks) {
  const std::string docker =
      "DevicePolicy=strict\nDeviceAllow=char-* m\nDeviceAllow=char-pts rwm\n"
      "DeviceAllow=/dev/char/1:3 rwm\n";
  EXPECT_FALSE(keeps_gpu(docker));
  EXPECT_FALSE(keeps_gpu(docker + "DeviceAllow=/dev/char/195:1 rwm"));
  for (const char* entry : {"/dev/char/195:0", "char-195", "char-nvidia", "char-*"})
    EXPECT_TRUE(keeps_gpu(docker + "DeviceAllow=" + entry + " rw")) << entry;
}

TEST(SystemdReload, AScopeWithoutAListLosesNothing) { EXPECT_TRUE(keeps_gpu("DevicePolicy=auto")); }

}  // namespace
}  // namespace fettle::cli::systemd_reload_test
