// A socket that others write to: who may, what it replaces, and what it never touches.
#include "io/net/datagrams.h"

#include <gtest/gtest.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#include <cstring>
#include <filesystem>
#include <fstream>

#include "io/loop/timer.h"

namespace fettle::io::datagrams_test {
namespace {

namespace fs = std::filesystem;

class DatagramsTest : public ::testing::Test {
 protected:
  void SetUp() override {
    fs::create_directories(folder_);
    fs::permissions(folder_, fs::perms::owner_all);
  }
  void TearDown() override { fs::remove_all(folder_); }

  bool send(const std::string& text) {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    std::memcpy(address.sun_path, path_.c_str(), path_.size());
    const Descriptor from(socket(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK, 0));
    return sendto(from.get(), text.data(), text.size(), 0,
                  reinterpret_cast<const sockaddr*>(&address), sizeof(address)) >= 0;
  }

  std::string folder_ = fs::temp_directory_path() / ("datagrams-" + std::to_string(getpid()));
  std::string path_ = folder_ + "/log";
};

TEST_F(DatagramsTest, GiveEachMessageAndCutWhatIsTooLong) {
  Loop loop;
  auto socket = Datagrams::make(path_, geteuid());
  ASSERT_TRUE(socket.has_value()) << socket.error().what;
  std::vector<std::size_t> sizes;
  const Datagrams datagrams(loop, std::move(*socket), [&](std::string_view text) {
    sizes.push_back(text.size());
    if (sizes.size() == 3) loop.stop();
  });
  EXPECT_TRUE(send("one"));
  EXPECT_TRUE(send(""));
  EXPECT_TRUE(send(std::string(Datagrams::kBytesMax + 1, 'x')));
  loop.run();
  EXPECT_EQ(sizes, (std::vector<std::size_t>{3, 0, Datagrams::kBytesMax}));
}

TEST_F(DatagramsTest, ReplaceASocketThatNobodyReads) {
  ASSERT_TRUE(Datagrams::make(path_, geteuid()).has_value());
  EXPECT_FALSE(send("nobody reads"));
  const auto again = Datagrams::make(path_, geteuid());
  ASSERT_TRUE(again.has_value()) << again.error().what;
  EXPECT_TRUE(send("one"));
  struct stat found{};
  ASSERT_EQ(stat(path_.c_str(), &found), 0);
  EXPECT_EQ(found.st_mode & 0777U, 0600U);
}

TEST_F(DatagramsTest, LeaveEverythingElseAlone) {
  const auto other = Datagrams::make(path_, geteuid());
  EXPECT_EQ(Datagrams::make(path_, geteuid()).error().code, Code::Conflict) << "it is read";
  fs::remove(path_);
  std::ofstream(path_) << "mine";
  EXPECT_EQ(Datagrams::make(path_, geteuid()).error().code, Code::Conflict);
  EXPECT_EQ(fs::file_size(path_), 4U);
  fs::remove(path_);
  fs::permissions(folder_, fs::perms::all);
  EXPECT_EQ(Datagrams::make(path_, geteuid()).error().code, Code::Refused) << "anybody's folder";
  EXPECT_EQ(Datagrams::make(folder_ + std::string(200, 'x'), 0).error().code, Code::Invalid);
}

}  // namespace
}  // namespace fettle::io::datagrams_test
