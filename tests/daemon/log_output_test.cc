// The log's lines, and what happens while nobody reads them.
#include "daemon/common/log_output.h"

#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cstdlib>
#include <regex>
#include <string>

namespace fettle::daemon {
namespace log_output_test {

using std::chrono::milliseconds;
using std::chrono::seconds;

class LogPipe : public testing::Test {
 protected:
  void SetUp() override { ASSERT_EQ(pipe(ends_.data()), 0); }
  void TearDown() override {
    unsetenv("JOURNAL_STREAM");
    for (const int end : ends_) close(end);
  }

  [[nodiscard]] int input() const { return ends_[1]; }
  /// Tells the log that the journal is the file with this descriptor.
  static void name_as_journal(int descriptor, ino_t offset = 0) {
    struct stat file{};
    ASSERT_EQ(fstat(descriptor, &file), 0);
    const std::string name =
        std::to_string(file.st_dev) + ":" + std::to_string(file.st_ino + offset);
    setenv("JOURNAL_STREAM", name.c_str(), 1);
  }
  std::string read_until(const std::string& last) {
    std::string text;
    std::array<char, 65'536> buffer{};
    while (!text.ends_with(last + "\n")) {
      const ssize_t count = read(ends_[0], buffer.data(), buffer.size());
      if (count <= 0) break;
      text.append(buffer.data(), static_cast<std::size_t>(count));
    }
    return text;
  }

 private:
  std::array<int, 2> ends_{};
};

TEST_F(LogPipe, TheJournalGetsPriorities) {
  name_as_journal(input());
  LogOutput log(input());
  log.write(LogLevel::Debug, "a");
  log.write(LogLevel::Info, "b {} %v");
  log.write(LogLevel::Warn, "c");
  log.write(LogLevel::Error, "d");
  EXPECT_TRUE(log.flush(seconds(60)));
  EXPECT_EQ(read_until("d"), "<7>debug a\n<6>info b {} %v\n<4>warning c\n<3>error d\n");
}

TEST_F(LogPipe, AnyOtherReaderGetsTheTime) {
  name_as_journal(input(), 1);
  LogOutput log(input());
  log.write(LogLevel::Warn, "late");
  const std::regex line(R"(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3} warning late\n)");
  EXPECT_TRUE(std::regex_match(read_until("late"), line));
}

TEST_F(LogPipe, AStalledReaderBlocksNobodyAndLearnsWhatItMissed) {
  constexpr std::size_t kLines =
      3 * LogOutput::kQueuedMax;  // more than the pipe and the queue hold
  name_as_journal(input());
  LogOutput log(input());
  for (std::size_t i = 0; i < kLines; ++i) log.write(LogLevel::Info, std::string(100, 'x'));
  log.write(LogLevel::Error, "last");
  EXPECT_FALSE(log.flush(milliseconds(20)));

  std::size_t written = 0;
  std::size_t dropped = 0;
  const std::string notice = "<4>warning log.dropped: ";
  std::istringstream lines(read_until("last"));
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with("<6>")) ++written;
    if (line.starts_with(notice)) dropped += std::stoul(line.substr(notice.size()));
  }
  EXPECT_GT(dropped, 0U);
  EXPECT_EQ(written + dropped, kLines);
  EXPECT_TRUE(log.flush(seconds(60)));
}

}  // namespace log_output_test
}  // namespace fettle::daemon
