// The readers of /proc/PID, against fixed texts and real processes.
#include "io/host/process_stat.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>

#include "io/host/proc_files.h"

namespace fettle::io::process_stat_test {
namespace {

/// Each field after the state holds its own number.
std::string numbered_line(const std::string& name, int last_field = 52) {
  std::string line = "77 (" + name + ") S";
  for (int field = 4; field <= last_field; ++field) line += " " + std::to_string(field);
  return line + "\n";
}

/// A child process that has taken a name and has stopped itself.
class StoppedChild {
 public:
  explicit StoppedChild(const char* name) : pid(fork()) {
    if (pid == 0) {
      prctl(PR_SET_NAME, name);
      raise(SIGSTOP);
      _exit(0);
    }
    FETTLE_ASSERT(pid > 0 && waitpid(pid, nullptr, WUNTRACED) == pid);
  }
  ~StoppedChild() {
    if (!is_reaped_) reap();
  }
  void reap() {
    kill(pid, SIGKILL);
    is_reaped_ = waitpid(pid, nullptr, 0) == pid;
  }

  const pid_t pid;

 private:
  bool is_reaped_ = false;
};

TEST(ProcessStat, TakesEachValueFromItsField) {
  const ProcessStat stat = parse_stat(numbered_line("vllm")).value();
  EXPECT_EQ(stat.name, "vllm");
  EXPECT_EQ(stat.state, 'S');
  EXPECT_FALSE(stat.dying);
  EXPECT_EQ(stat.parent, 4);
  EXPECT_EQ(stat.minor_faults, 10U);
  EXPECT_EQ(stat.major_faults, 12U);
  EXPECT_EQ(stat.own_cpu_ticks, 14U + 15);
  EXPECT_EQ(stat.cpu_ticks, 14U + 15 + 16 + 17);
  EXPECT_EQ(stat.threads, 20U);
  EXPECT_EQ(stat.began_ticks, 22U);
  EXPECT_EQ(stat.virtual_bytes, 23U);
  EXPECT_EQ(stat.resident_bytes, 24U * static_cast<unsigned>(getpagesize()));
  EXPECT_EQ(stat.wait_status, 52);
}

TEST(ProcessStat, RefusesALineThatIsCutOrHasNoName) {
  for (const std::string& text : {std::string(), std::string("77 (vllm"), numbered_line("vllm", 51),
                                  numbered_line("vllm").substr(4)}) {
    const auto stat = parse_stat(text);
    ASSERT_FALSE(stat) << text;
    EXPECT_EQ(stat.error().code, Code::Corrupt);
  }
}

TEST(ProcessStat, ANameMayHoldSpacesParenthesesAndNewlines) {
  for (const char* name : {"a) R 1 (b c)", "((", ") ", "two\nlines", ""}) {
    const StoppedChild child(name);
    const ProcessStat stat = stat_of(child.pid).value();
    EXPECT_EQ(stat.name, name);
    EXPECT_EQ(stat.state, 'T');
    EXPECT_EQ(stat.parent, getpid());
    EXPECT_EQ(short_name_of(child.pid), name);
    EXPECT_EQ(user_of(child.pid), getuid());
  }
}

TEST(ProcessStat, AZombieIsDyingAndShowsItsWaitStatus) {
  const StoppedChild child("zombie");
  kill(child.pid, SIGKILL);
  siginfo_t ended{};
  ASSERT_EQ(waitid(P_PID, static_cast<id_t>(child.pid), &ended, WEXITED | WNOWAIT), 0);
  const ProcessStat stat = stat_of(child.pid).value();
  EXPECT_EQ(stat.state, 'Z');
  EXPECT_TRUE(stat.dying);
  EXPECT_EQ(stat.wait_status, SIGKILL);
}

TEST(ProcessStat, AVanishedProcessIsNotFoundEvenByItsOpenFile) {
  StoppedChild child("vanishes");
  const std::string path = "/proc/" + std::to_string(child.pid) + "/stat";
  const Descriptor file(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  ASSERT_TRUE(read_stat(file));
  ASSERT_FALSE(control_groups_of(child.pid).empty());
  child.reap();
  for (const auto& stat : {read_stat(file), stat_of(child.pid)}) {
    ASSERT_FALSE(stat);
    EXPECT_EQ(stat.error().code, Code::NotFound);
  }
  EXPECT_EQ(parent_of(child.pid), 0);
  EXPECT_FALSE(short_name_of(child.pid));
  EXPECT_FALSE(user_of(child.pid));
  EXPECT_TRUE(control_groups_of(child.pid).empty());
}

TEST(ControlGroups, AreReadFromBothVersionsAndAPathMayHoldColons) {
  const auto groups =
      parse_control_groups("4:cpu,memory:/a:b\nbroken\n0::/system.slice/x.service\n");
  ASSERT_EQ(groups.size(), 2U);
  EXPECT_EQ(groups[0].controllers, "cpu,memory");
  EXPECT_EQ(groups[0].path, "/a:b");
  EXPECT_EQ(groups[1].controllers, "");
  EXPECT_EQ(groups[1].path, "/system.slice/x.service");
}

}  // namespace
}  // namespace fettle::io::process_stat_test
