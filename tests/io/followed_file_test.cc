// Followed logs: real files, which are rotated in the ways of logrotate, and the spool of `fettle
// up`.
#include "io/host/followed_file.h"

#include <gtest/gtest.h>
#include <sys/stat.h>

#include <fstream>

#include "io/host/log_spool.h"
#include "tests/store/temp_folder.h"

namespace fettle::io::followed_file_test {
namespace {

using Lines = std::vector<std::string>;

void append(const std::string& path, const std::string& text) {
  std::ofstream(path, std::ios::app) << text;
}

struct Followed : ::testing::Test {
  Followed() {
    append(path, "old\n");
    EXPECT_EQ(read(), Lines{});
  }
  Lines read(core::WallTime started = {}) {
    Lines lines;
    status = file.read(
        [&](core::WallTime /*at*/, const std::string& line) { lines.push_back(line); }, started);
    return lines;
  }

  store::TempFolder folder;
  std::string path = folder.file("log");
  FollowedFile file{path};
  Result<LogRead> status;
};

TEST_F(Followed, ALineCountsWhenItIsWholeAndIsBounded) {
  append(path, "a\nb");
  EXPECT_EQ(read(), Lines{"a"});
  append(path, std::string(LineSplitter::kLineBytesMax - 3, 'b') + "error\nc\n");
  const Lines lines = read();
  ASSERT_EQ(lines.size(), 3U);
  EXPECT_EQ(lines[0].size(), LineSplitter::kLineBytesMax);
  EXPECT_TRUE(lines[1].ends_with("berror"));
}

TEST_F(Followed, EscapeSequencesAreDroppedAndACarriageReturnEndsALine) {
  append(path, "CUDA \x1b[1;");
  read();
  append(path, "31merror\x1b(B\r\x1b]8;;url\x1b\\link\x1b]0;title\a\r\n");
  EXPECT_EQ(read(), (Lines{"CUDA error", "link"}));
}

TEST_F(Followed, ANewReaderGoesOnAtThePosition) {
  append(path, "meanwhile\n");
  file = FollowedFile(path, status->position);
  EXPECT_EQ(read({1}), Lines{"meanwhile"});
  EXPECT_EQ(read({1}), Lines{});
}

TEST_F(Followed, ItsBeginningCountsOnlyIfItIsNoOlderThanTheProcess) {
  EXPECT_EQ(read({Loop::wall_now().ms + 1000}), Lines{});
  file = FollowedFile(path);
  EXPECT_EQ(read({1}), Lines{"old"});
  EXPECT_EQ(read({1}), Lines{});
}

TEST_F(Followed, AnEndThatWasNotedBeforeAStartGivesJustTheLinesOfThatStart) {
  for (const std::string& log : {path, folder.file("new")}) {
    const std::string end = FollowedFile::end_of(log);
    append(log, "first\n");
    file = FollowedFile(log, FollowedFile::later_of("", end));
    EXPECT_EQ(read({Loop::wall_now().ms}), Lines{"first"});
  }
  EXPECT_EQ(FollowedFile::later_of("7 9 1 2000", "7 4 1 1000"), "7 9 1 2000");
}

TEST(Spool, GivesEachLineOfTheProcessOnceAndReportsWhatItLost) {
  LogSpool spool;
  LogRead last;
  const auto read = [&] {
    Lines lines;
    spool.flush();
    last =
        read_spool(spool.path(), last.position, {5},
                   [&](core::WallTime /*at*/, const std::string& line) { lines.push_back(line); })
            .value();
    return lines;
  };
  spool.add({4}, "of the process before");
  spool.add({5}, std::string("a\0b", 3));
  EXPECT_EQ(read(), Lines{"a b"});
  EXPECT_FALSE(last.skipped);
  EXPECT_EQ(read(), Lines{});
  spool.add({6}, std::string(2 * LogSpool::kBytesMax, 'x'));
  spool.add({6}, "c");
  EXPECT_EQ(read(), Lines{"c"});
  EXPECT_TRUE(last.skipped);
  struct stat facts{};
  ASSERT_EQ(stat(spool.path().c_str(), &facts), 0);
  EXPECT_LT(facts.st_blocks * 512, LogSpool::kBytesMax * 3 / 2);
}

TEST_F(Followed, ARenameLosesNoLine) {
  std::filesystem::rename(path, path + ".1");
  append(path + ".1", "a\n");
  EXPECT_EQ(read(), Lines{"a"});
  append(path, "");
  EXPECT_EQ(read(), Lines{});
  append(path + ".1", "b\n");
  append(path, "c\n");
  EXPECT_EQ(read(), (Lines{"b", "c"}));
}

TEST_F(Followed, ATruncationShowsAlthoughTheFileHasGrownAgain) {
  std::ofstream(path) << "longer than before\n";
  EXPECT_EQ(read(), Lines{"longer than before"});
}

TEST_F(Followed, ALinkOrAPipeIsRefused) {
  append(folder.file("secret"), "key\n");
  std::filesystem::remove(path);
  std::filesystem::create_symlink("secret", path);
  EXPECT_EQ(read(), Lines{});
  EXPECT_FALSE(status);
  std::filesystem::remove(path);
  ASSERT_EQ(mkfifo(path.c_str(), 0600), 0);
  EXPECT_EQ(read(), Lines{});
  EXPECT_FALSE(status);
  std::filesystem::create_symlink(".", folder.file("linked"));
  EXPECT_FALSE(FollowedFile(folder.file("linked/secret")).read({}));
}

}  // namespace
}  // namespace fettle::io::followed_file_test
