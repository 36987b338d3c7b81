// DeviceReader against a folder in the place of /proc and /sys. The node is process 10.
#include "io/host/open_devices.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "io/host/drm_usage.h"
#include "tests/store/temp_folder.h"

namespace fettle::io::open_devices_test {
namespace {

using enum core::GpuUse;

TEST(DrmUsage, HasTheCountersAndSkipsAllElse) {
  const DrmUsage usage = parse_drm_usage(
      "pos:\t0\ndrm-driver:\ti915\ndrm-pdev:\t0000:00:02.0\ndrm-client-id:  7\n"
      "drm-engine-render:\t9288864723 ns\ndrm-engine-capacity-video:\t2\ndrm-total-gtt:\t8 KiB\n"
      "drm-engine-a:\ndrm-engine-b\ndrm-engine-c: -1 ns\ndrm-cycles-d: 99999999999999999999\n"
      "drm-cycles-ccs:\t5\ndrm-total-cycles-ccs:\t80");
  EXPECT_EQ(usage.driver, "i915");
  EXPECT_EQ(usage.client, 7U);
  const std::map<std::string, DrmUsage::Engine> engines{{"render", {9288864723, 0, 0}},
                                                        {"ccs", {0, 5, 80}}};
  EXPECT_EQ(usage.engines, engines);
}

class Devices : public ::testing::Test {
 protected:
  Devices() { gpu("power/runtime_status", "active\n"); }

  std::filesystem::path place(const std::string& name) {
    std::filesystem::path path = root_.file(name);
    std::filesystem::create_directories(path.parent_path());
    return path;
  }
  void open(int pid, int fd, const char* target, const std::string& info = "") {
    const std::string process = "proc/" + std::to_string(pid);
    const auto link = place(process + "/fd/" + std::to_string(fd));
    std::filesystem::remove(link);
    std::filesystem::create_symlink(target, link);
    std::ofstream(place(process + "/fdinfo/" + std::to_string(fd))) << info;
  }
  void client(int pid, const std::string& lines, int fd = 3) {
    open(pid, fd, "/dev/dri/renderD999", "drm-client-id:\t" + std::to_string(pid) + "\n" + lines);
  }
  void worked(int pid, int milliseconds, int fd = 3) {
    client(pid, "drm-engine-compute:\t" + std::to_string(milliseconds) + "000000 ns\n", fd);
  }
  void gpu(const std::string& file, const char* text) {
    std::ofstream(place("sys/class/drm/renderD999/device/" + file)) << text;
  }
  OpenDevices read() {
    now_ = now_ + std::chrono::seconds(1);
    return reader_.read({10, 11}, now_);
  }

  store::TempFolder root_;
  DeviceReader reader_{root_.file(".")};
  core::Time now_;
};

TEST_F(Devices, OnlyADeviceWhoseLoadNobodyReadsIsAnother) {
  open(10, 0, "/dev/null");
  EXPECT_FALSE(read().nvidia);
  open(10, 1, "/dev/nvidiactl");
  client(10, "drm-driver:\tnvidia-drm\n");
  EXPECT_TRUE(read().nvidia);
  EXPECT_FALSE(read().other_device);
  for (const char* device : {"/dev/accel/accel0", "/dev/kfd", "/dev/dri/renderD998"}) {
    open(10, 4, device);
    EXPECT_TRUE(read().other_device) << device;
    EXPECT_EQ(read().drm, NoGpu) << device;
  }
}

TEST_F(Devices, FilesThatCannotBeListedMayBeDevicesExceptAtAZombie) {
  std::ofstream(place("proc/10/fd")) << "no folder";
  EXPECT_TRUE(read().other_device);
  std::ofstream(place("proc/10/status")) << "Name:\tsh\nState:\tZ (zombie)\nThreads:\t1\n";
  EXPECT_FALSE(read().other_device);
}

TEST_F(Devices, ANodeIsBusyWhenItsCounterPassesItsHighestValue) {
  for (const auto& [time, use] :
       {std::pair{50, Unknown}, {50, Idle}, {60, Busy}, {55, Idle}, {60, Idle}, {61, Busy}}) {
    worked(10, time);
    EXPECT_EQ(read().drm, use) << time;
  }
}

TEST_F(Devices, ASecondGpuMustWorkOnlyIfTheNodeHasComputedThere) {
  int first = 0;
  for (const auto& [second, use] :
       {std::pair{0, Unknown}, {0, Busy}, {7, Busy}, {7, PartlyBusy}, {8, Busy}}) {
    worked(10, ++first);
    open(10, 4, "/dev/dri/renderD998",
         "drm-client-id:\t1\ndrm-engine-compute:\t" + std::to_string(second) + " ns\n");
    EXPECT_EQ(read().drm, use) << first;
  }
}

TEST_F(Devices, CyclesAreWorkAndTheClockIsNot) {
  for (const int pid : {10, 20}) client(pid, "drm-cycles-ccs: 5\ndrm-total-cycles-ccs: 100\n");
  read();
  client(10, "drm-cycles-ccs: 5\ndrm-total-cycles-ccs: 200\n");
  client(20, "drm-cycles-ccs: 95\ndrm-total-cycles-ccs: 200\n");
  const OpenDevices devices = read();
  EXPECT_EQ(devices.drm, Idle);
  EXPECT_TRUE(devices.drm_neighbour);
  client(10, "drm-cycles-ccs: 6\ndrm-total-cycles-ccs: 300\n");
  EXPECT_EQ(read().drm, Busy);
}

TEST_F(Devices, ADesktopWithSeveralDescriptorsOrAVideoIsNoNeighbour) {
  worked(10, 5);
  for (const int time : {0, 90}) {
    for (const int fd : {3, 4, 5}) worked(20, time, fd);
    client(21, "drm-engine-video: " + std::to_string(time) + "0000000 ns\n");
    EXPECT_FALSE(read().drm_neighbour);
  }
}

TEST_F(Devices, ALoadThatNoCounterExplainsMayBeTheNodes) {
  worked(10, 5);
  worked(20, 0);
  read();
  gpu("gpu_busy_percent", "3\n");
  EXPECT_EQ(read().drm, Idle);
  gpu("gpu_busy_percent", "95\n");
  EXPECT_EQ(read().drm, Unattributed);
  worked(20, 900);
  EXPECT_EQ(read().drm, Idle);
}

TEST_F(Devices, RocmIsIdleOnlyWhileTheWholeGpuRests) {
  open(10, 4, "/dev/kfd");
  worked(10, 5);
  EXPECT_TRUE(read().other_device);
  for (const auto& [load, use] :
       {std::pair{"0\n", Idle}, {"2\n", Unattributed}, {"100\n", Unattributed}}) {
    gpu("gpu_busy_percent", load);
    EXPECT_EQ(read().drm, use) << load;
  }
  gpu("power/runtime_status", "suspended\n");
  EXPECT_EQ(read().drm, Idle);
}

}  // namespace
}  // namespace fettle::io::open_devices_test
