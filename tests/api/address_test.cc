// Where the API listens: at the address of its file, which the kernel confirms, and nowhere else.
#include "io/net/address.h"

#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <vector>

#include "tests/api/fake_backend.h"

namespace fettle::api {
namespace address_test {

/// Connects from this host.
bool listens(const core::Address& at) {
  const auto address = io::parse_numeric(at.host, at.port);
  const int fd = socket(address->raw()->sa_family, SOCK_STREAM, 0);
  const bool connected = connect(fd, address->raw(), sizeof address->storage) == 0;
  close(fd);
  return connected;
}

bool can_bind(const char* host) {
  const auto address = io::parse_numeric(host, 0);
  const int fd = socket(address->raw()->sa_family, SOCK_STREAM, 0);
  const bool bound = bind(fd, address->raw(), sizeof address->storage) == 0;
  close(fd);
  return bound;
}

TEST(ApiAddress, IsTheOneThatIsWrittenAndNoOther) {
  const ApiServer server;
  EXPECT_TRUE(listens({"127.0.0.1", server.port}));
  EXPECT_FALSE(listens({"127.0.0.2", server.port}));
  EXPECT_FALSE(listens({"::1", server.port}));
}

TEST(ApiAddress, MayBeAnyOfLoopbackByNumberOrByName) {
  for (const auto& [written, at, other] :
       std::vector<std::array<const char*, 3>>{{"localhost", "127.0.0.1", "127.0.0.2"},
                                               {"127.0.0.3", "127.0.0.3", "127.0.0.1"},
                                               {"::1", "::1", "127.0.0.1"}}) {
    if (!can_bind(at)) GTEST_SKIP() << "this host has no " << at;
    const ApiServer server(std::chrono::seconds(10), written);
    EXPECT_TRUE(listens({at, server.port})) << written;
    EXPECT_FALSE(listens({other, server.port})) << written;
  }
}

TEST(ApiAddress, ThatIsTakenIsAnErrorAndAnotherOneMayBeTriedAtOnce) {
  const ApiServer first;
  const ApiServer second;  // it begins with the port of the first
  EXPECT_NE(first.port, second.port);
  EXPECT_TRUE(listens({"127.0.0.1", second.port}));
}

TEST(ApiAddress, ThatThisHostDoesNotHaveIsAnError) {
  io::Loop loop;
  FakeBackend backend(loop);
  for (const char* host : {"192.0.2.1", "2001:db8::1", "an.example"}) {
    const auto server =
        Server::start(loop, backend, {.tcp = core::Address{host, 7700}, .socket = ""});
    ASSERT_FALSE(server.has_value()) << host;
    EXPECT_NE(server.error().what.find("listen.api: cannot listen on "), std::string::npos);
  }
}

}  // namespace address_test
}  // namespace fettle::api
