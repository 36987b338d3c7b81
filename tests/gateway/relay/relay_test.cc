// The parts of gateway/relay that need no loop: its budgets, its ports, and the reader of HTTP.
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <list>

#include "gateway/relay/budgets.h"
#include "gateway/relay/http_reader.h"
#include "io/net/lingering_port.h"
#include "io/net/stream.h"

namespace fettle::gateway::relay_test {

using Use = DescriptorBudget::Use;

TEST(DescriptorBudget, EachClientFindsRoomForItsServerHoweverManyConnectionsAreIdle) {
  DescriptorBudget budget;
  budget.limit = 1024;
  std::list<DescriptorBudget::Share> idle;
  std::list<DescriptorBudget::Share> busy;
  while (budget.make_room()) idle.emplace_back(budget, Use::Server);
  budget.close_one_idle = [&] {
    if (idle.empty()) return false;
    idle.pop_front();
    return true;
  };
  for (int i = 0; i < 50; ++i) busy.emplace_back(budget, Use::Control);
  while (budget.can_refuse()) busy.emplace_back(budget, Use::Refused);
  std::size_t clients = 0;
  for (; budget.admits_client(); ++clients) {
    busy.emplace_back(budget, Use::Client);
    ASSERT_TRUE(budget.make_room());
    busy.emplace_back(budget, Use::Server);
  }
  EXPECT_GT(clients, 400U);
  EXPECT_TRUE(budget.make_room()) << "for a check";
  EXPECT_LE(idle.size() + busy.size() + DescriptorBudget::kOfProcess, budget.limit);
}

TEST(Shortage, IsNeitherAMissingRouteNorAMissingPermission) {
  for (const int status : {UV_EMFILE, UV_ENFILE, UV_ENOBUFS, UV_ENOMEM}) {
    EXPECT_EQ(io::end_of(status), io::End::Shortage);
  }
  for (const int status : {UV_ENETUNREACH, UV_EPERM, UV_EACCES}) {
    EXPECT_EQ(io::end_of(status), io::End::Local);
  }
  const io::SockAddress loopback = io::parse_numeric("127.0.0.1", 9).value();
  EXPECT_EQ(io::end_of_connect(UV_EADDRNOTAVAIL, loopback), io::End::Shortage);
}

/// Listens as whisper.cpp does. It is not open if the port is taken.
io::Descriptor sharing_listener(const io::SockAddress& at) {
  io::Descriptor made(socket(AF_INET, SOCK_STREAM, 0));
  const int on = 1;
  setsockopt(made.get(), SOL_SOCKET, SO_REUSEPORT, &on, sizeof on);
  if (bind(made.get(), at.raw(), sizeof at.storage) != 0 || listen(made.get(), 1) != 0)
    made.reset();
  return made;
}

TEST(LingeringPort, IsTakenAfterItsServerHasEndedAndIsNeverShared) {
  io::SockAddress at = io::parse_numeric("127.0.0.1", 0).value();
  io::Descriptor engine = sharing_listener(at);
  socklen_t size = sizeof at.storage;
  ASSERT_EQ(getsockname(engine.get(), reinterpret_cast<sockaddr*>(&at.storage), &size), 0);
  io::Descriptor client(socket(AF_INET, SOCK_STREAM, 0));
  ASSERT_EQ(connect(client.get(), at.raw(), size), 0);
  close(accept(engine.get(), nullptr, nullptr));
  char none = 0;
  ASSERT_EQ(read(client.get(), &none, 1), 0);
  client.reset();
  EXPECT_FALSE(io::is_lingering_port(at));
  EXPECT_LT(io::take_lingering_port(at, 1).get(), 0);

  engine.reset();
  EXPECT_TRUE(io::is_lingering_port(at));
  const io::Descriptor taken = io::take_lingering_port(at, 1);
  EXPECT_GE(taken.get(), 0);
  EXPECT_LT(sharing_listener(at).get(), 0);
}

class Cgroups : public testing::Test {
 protected:
  void SetUp() override { ASSERT_NE(mkdtemp(folder.data()), nullptr); }
  void TearDown() override { std::filesystem::remove_all(folder); }
  void write(const std::string& name, const std::string& text) const {
    std::filesystem::create_directories(std::filesystem::path(folder + name).parent_path());
    std::ofstream(folder + name) << text << "\n";
  }

  std::string folder = testing::TempDir() + "fettle-cgroups-XXXXXX";
};

TEST_F(Cgroups, TheLowestLimitAboveTheProcessCounts) {
  write("/cgroup", "0::/system.slice/gateway.service");
  write("/mountinfo", "30 20 0:26 / " + folder + "/v2 rw shared:4 - cgroup2 cgroup2 rw");
  write("/v2/system.slice/gateway.service/memory.max", "max");
  write("/v2/user.slice/memory.max", "1000");
  EXPECT_EQ(cgroup_memory_limit(folder), SIZE_MAX);
  write("/v2/system.slice/memory.max", "5000");
  EXPECT_EQ(cgroup_memory_limit(folder), 5000U);
  write("/v2/system.slice/gateway.service/memory.high", "4000");
  EXPECT_EQ(cgroup_memory_limit(folder), 4000U);
}

TEST_F(Cgroups, AContainerOfVersion1HasItsOwnGroupAtTheMount) {
  write("/cgroup", "5:cpu,cpuacct:/other\n4:memory:/docker/abc\n0::/");
  write("/mountinfo", "40 36 0:36 /docker/abc " + folder + "/v1 ro - cgroup cgroup rw,memory");
  write("/v1/memory.limit_in_bytes", "7000");
  EXPECT_EQ(cgroup_memory_limit(folder), 7000U);
}

/// The same, whether the bytes come at once or one by one.
class Read final : private HttpReader::Events {
 public:
  explicit Read(std::string_view bytes) {
    const std::size_t at_once = read(bytes, bytes.size());
    EXPECT_EQ(read(bytes, 1), at_once);
  }

  std::vector<MessageHead> heads;
  bool failed = false;

 private:
  std::size_t read(std::string_view bytes, std::size_t step) {
    heads.clear();
    HttpReader reader(HttpReader::Of::Requests, *this);
    while (!bytes.empty()) bytes.remove_prefix(reader.read(bytes.substr(0, step)));
    failed = reader.failure().has_value();
    return heads.size();
  }
  void on_head(MessageHead head) override { heads.push_back(std::move(head)); }
  void on_body(std::string_view /*bytes*/) override {}
  void on_end() override {}
};

TEST(HttpReader, RefusesWhatRfc9112Forbids) {
  for (const char* text :
       {"GET / HTTP/1.1\r\nHost: x\r\n\rZ", "GET / HTTP/1.1\r\nHost: x\r\n\r\r\n",
        "GET / HTTP/1.1\r\n\r\n", "GET / HTTP/1.0\r\nHost: x\r\nhost: x\r\n\r\n",
        "GET ftp://x/ HTTP/1.1\r\nHost: x\r\n\r\n",
        "GET http://u@x/ HTTP/1.1\r\nHost: x\r\n\r\n"}) {
    const Read read(text);
    EXPECT_TRUE(read.failed && read.heads.empty()) << text;
  }
}

TEST(HttpReader, ABodyMayHaveAnyCarriageReturn) {
  const Read read(
      "PUT / HTTP/1.1\r\nHost:\r\nContent-Length: 3\r\n\r\n\rZ\rGET / HTTP/1.0\r\n\r\n");
  EXPECT_FALSE(read.failed);
  EXPECT_EQ(read.heads.size(), 2U);
}

TEST(HttpReader, TheAuthorityOfAnAbsoluteTargetReplacesHost) {
  const Read read(
      "GET HTTP://a:80/v1/models?x=/y HTTP/1.1\r\nHost: b\r\n\r\n"
      "GET https://a?x HTTP/1.1\r\nHost: b\r\n\r\n");
  ASSERT_EQ(read.heads.size(), 2U);
  EXPECT_EQ(read.heads[0].host + " " + read.heads[0].text, "a:80 /v1/models?x=/y");
  EXPECT_EQ(read.heads[1].host + " " + read.heads[1].text, "a /?x");
}

TEST(HttpReader, DropsTheHeadersThatConnectionNames) {
  const Read read(
      "GET / HTTP/1.1\r\nHost: x\r\nX-A: 1\r\nx-a: 2\r\nX-B: 3\r\nX-C: 4\r\nConnection: " +
      std::string(60'000, ',') + " x-a\r\nConnection: X-C\t,x\r\n\r\n");
  ASSERT_EQ(read.heads.size(), 1U);
  ASSERT_EQ(read.heads[0].headers.size(), 1U);
  EXPECT_EQ(read.heads[0].headers[0].name, "X-B");
}

}  // namespace fettle::gateway::relay_test
