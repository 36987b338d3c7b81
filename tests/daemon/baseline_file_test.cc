// The file that keeps baselines over a restart of the daemon.
#include "daemon/work/baseline_file.h"

#include <gtest/gtest.h>

#include <filesystem>

#include "io/loop/files.h"

namespace fettle::daemon::baseline_file_test {

TEST(BaselineFile, KeepsAFallbackAndIgnoresDamage) {
  std::string folder = testing::TempDir() + "baselines-XXXXXX";
  ASSERT_NE(mkdtemp(folder.data()), nullptr);
  io::Loop loop;
  io::Worker files("files");
  BaselineFile file(loop, files, folder);
  EXPECT_TRUE(file.read().fallbacks.empty());

  SavedBaselines saved;
  for (const double share : {1, 1}) saved.fallbacks["a"].observe({{"m", share}}, {}, {}, 4096);
  file.save_last(saved);
  core::CpuFallback restored = file.read().fallbacks.at("a");
  restored.observe({{"m", 0}}, {}, {}, 4096);
  EXPECT_TRUE(restored.has_left_gpu());

  std::string bytes = io::read_file(folder + "/baselines", BaselineFile::kBytesMax).value();
  ++bytes.back();
  ASSERT_TRUE(io::write_file_atomic(folder + "/baselines", bytes, 0600));
  EXPECT_TRUE(file.read().fallbacks.empty());
  std::filesystem::remove_all(folder);
}

}  // namespace fettle::daemon::baseline_file_test
