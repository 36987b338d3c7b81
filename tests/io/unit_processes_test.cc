// Fettle removes the shared memory that a stopped engine has left in /dev/shm. It never removes the
// files that people put there, such as a model.
#include "io/host/unit_processes.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <vector>

namespace fettle::io {
namespace {

constexpr std::size_t kBytes = 4096;

std::string in_shm(const std::string& name) { return "/dev/shm/" + name; }

/// A process that has mapped these files and then waits; the files are there until the test ends.
class Engine {
 public:
  explicit Engine(std::vector<std::string> names) : names_(std::move(names)) {
    for (const std::string& name : names_) {
      std::ofstream(in_shm(name)) << std::string(kBytes, 'x');
    }
    int ready[2];
    if (pipe(ready) != 0) return;
    pid = fork();
    if (pid == 0) {
      for (const std::string& name : names_) {
        const int file = open(in_shm(name).c_str(), O_RDWR);
        mmap(nullptr, kBytes, PROT_READ, MAP_SHARED, file, 0);
        close(file);
      }
      std::ignore = write(ready[1], "!", 1);
      while (true) pause();
    }
    char said = 0;
    std::ignore = read(ready[0], &said, 1);
    close(ready[0]);
    close(ready[1]);
  }
  ~Engine() {
    stop();
    for (const std::string& name : names_) std::filesystem::remove(in_shm(name));
  }
  void stop() {
    if (pid <= 0) return;
    kill(pid, SIGKILL);
    waitpid(pid, nullptr, 0);
    pid = 0;
  }
  pid_t pid = 0;

 private:
  std::vector<std::string> names_;
};

TEST(UnitProcesses, LeaveSharedMemoryThatIsRemovedAfterThem) {
  const std::string own = "psm_fettle" + std::to_string(getpid());
  const std::string model = "fettle-model-" + std::to_string(getpid()) + ".gguf";
  Engine engine({own, model});
  const auto old = look_at({engine.pid});
  ASSERT_EQ(old.size(), 1U);
  EXPECT_EQ(remove_shared(old), "") << "it is in use";
  engine.stop();
  EXPECT_EQ(survivors(old), "");
  EXPECT_EQ(remove_shared(old), "removed the shared memory that it had left: " + own);
  EXPECT_FALSE(std::filesystem::exists(in_shm(own)));
  EXPECT_TRUE(std::filesystem::exists(in_shm(model))) << "people put it there";
}

TEST(UnitProcesses, OwnNoFileOfAnotherUser) {
  if (getuid() != 0) GTEST_SKIP() << "only root can give a file away";
  const std::string name = "psm_fettle-other" + std::to_string(getpid());
  Engine engine({name});
  ASSERT_EQ(chown(in_shm(name).c_str(), 12345, 12345), 0);
  const auto old = look_at({engine.pid});
  engine.stop();
  EXPECT_EQ(remove_shared(old), "");
  EXPECT_TRUE(std::filesystem::exists(in_shm(name)));
}

}  // namespace
}  // namespace fettle::io

/// Begins again where there are only its own processes and an empty /dev/shm: others of this
/// machine may hide what they use, and then nothing is removed.
int main(int argc, char** argv) {
  constexpr const char* kInside = "FETTLE_TEST_INSIDE";
  if (getenv(kInside) == nullptr) {
    setenv(kInside, "1", 1);
    std::vector<char*> words;
    for (const char* word : {"unshare", "--mount", "--pid", "--fork", "--mount-proc", "sh", "-c",
                             "mount -t tmpfs tmpfs /dev/shm && exec \"$0\" \"$@\""}) {
      words.push_back(const_cast<char*>(word));
    }
    words.insert(words.end(), argv, argv + argc + 1);  // with the null behind them
    execvp(words[0], words.data());
    return 1;
  }
  testing::InitGoogleTest(&argc, argv);
  return RUN_ALL_TESTS();
}
