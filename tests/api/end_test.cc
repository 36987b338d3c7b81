// The API's end: it leaves nothing behind, and takes nothing away that is not its own.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "api/server/server.h"
#include "io/loop/descriptor.h"
#include "tests/api/fake_backend.h"

namespace fettle::api {
namespace end_test {

/// What libwebsockets is given by pointer must not be the caller's.
TEST(ApiEnd, OnlyItsOwnSocketIsRemovedWhateverBecameOfTheConfiguration) {
  const std::string folder = testing::TempDir();
  const std::string socket = folder + "fettle-own-" + std::to_string(getpid());
  const std::string other = folder + "fettle-oth-" + std::to_string(getpid());
  std::ofstream(other) << "not ours";
  io::Loop loop;
  FakeBackend backend(loop);
  ServerConfig config{.socket = socket};
  auto server = Server::start(loop, backend, config);
  ASSERT_TRUE(server) << server.error().what;
  EXPECT_TRUE(std::filesystem::exists(socket));
  std::ranges::copy(other, config.socket.begin());  // in place
  server->reset();
  EXPECT_FALSE(std::filesystem::exists(socket));
  EXPECT_TRUE(std::filesystem::remove(other));
}

TEST(ApiEnd, WhatTheLoopOpensMeanwhileStaysOpen) {
  io::Loop loop;
  FakeBackend backend(loop);
  const std::string socket = testing::TempDir() + "fettle-end-" + std::to_string(getpid());
  auto server = Server::start(loop, backend, {.socket = socket});
  ASSERT_TRUE(server) << server.error().what;
  std::vector<io::Descriptor> opened;
  loop.post([&] {  // as probes do; so many that they take each number that is free
    for (int i = 0; i < 100; ++i) opened.emplace_back(eventfd(0, EFD_CLOEXEC));
  });
  server->reset();
  ASSERT_EQ(opened.size(), 100U);
  for (const io::Descriptor& one : opened) EXPECT_NE(fcntl(one.get(), F_GETFD), -1) << one.get();
}

}  // namespace end_test
}  // namespace fettle::api
