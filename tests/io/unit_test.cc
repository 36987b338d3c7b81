// io::Unit against a D-Bus peer that plays systemd, for answers that the test host's version does
// not give.
#include "io/host/unit.h"

#include <gtest/gtest.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <systemd/sd-bus.h>

#include <thread>

#include "io/loop/descriptor.h"
#include "tests/actions/programs.h"

namespace fettle::io::unit_test {
namespace {

/// Notes the method. KillUnit fails, as in systemd 255 although the processes die.
int play_systemd(sd_bus_message* call, void* calls, sd_bus_error* /*error*/) {
  const std::string method = sd_bus_message_get_member(call);
  static_cast<std::vector<std::string>*>(calls)->push_back(method);
  if (method == "LoadUnit") {
    sd_bus_reply_method_return(call, "o", "/unit");
  } else if (method == "GetAll") {
    sd_bus_reply_method_return(call, "a{sv}", 1, "ActiveState", "s", "failed");
  } else if (method == "KillUnit") {
    sd_bus_reply_method_errno(call, EINVAL, nullptr);
  } else {
    sd_bus_reply_method_return(call, "");
  }
  return 1;
}

void serve_one_client(int listener, std::vector<std::string>& calls) {
  constexpr std::uint64_t kWaitUs = 20'000'000;
  const int client = accept(listener, nullptr, nullptr);
  sd_bus* bus = nullptr;
  sd_bus_new(&bus);
  sd_bus_set_fd(bus, client, client);
  sd_bus_set_server(bus, 1, sd_id128_t{.qwords = {1, 2}});
  sd_bus_add_filter(
      bus, nullptr,
      [](sd_bus_message* message, void* noted, sd_bus_error* error) {
        const bool call = sd_bus_message_is_method_call(message, nullptr, nullptr) > 0;
        return call ? play_systemd(message, noted, error) : 0;
      },
      &calls);
  sd_bus_start(bus);
  for (int more = 1; more > 0 || (more == 0 && sd_bus_wait(bus, kWaitUs) > 0);) {
    more = sd_bus_process(bus, nullptr);
  }
  sd_bus_close_unref(bus);
}

TEST(Unit, AFailedKillIsNoFailureAndAResetPrecedesTheRestart) {
  const Programs folder;
  const Descriptor listener(socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
  sockaddr_un at{.sun_family = AF_UNIX, .sun_path = {}};
  folder.path("bus").copy(&at.sun_path[0], sizeof at.sun_path - 1);
  ASSERT_EQ(bind(listener.get(), reinterpret_cast<sockaddr*>(&at), sizeof at), 0);
  ASSERT_EQ(listen(listener.get(), 1), 0);
  std::vector<std::string> calls;
  std::thread systemd([&] { serve_one_client(listener.get(), calls); });
  std::vector<std::string> heard;
  {
    Loop loop;
    const auto note = [&](const Result<core::UnitFacts>& facts) {
      heard.push_back(facts ? facts->active : facts.error().what);
    };
    Unit unit(loop, "a.service", note, "unix:path=" + folder.path("bus"));
    const auto hears = [&](std::size_t count) {
      EXPECT_TRUE(turn_until(loop, [&] { return heard.size() >= count; }));
    };
    hears(1);
    unit.ask(core::UnitWork::Ask::Kill);
    hears(2);
    unit.reset_failed();
    unit.ask(core::UnitWork::Ask::Restart);
    hears(3);
  }
  systemd.join();
  EXPECT_EQ(heard, std::vector<std::string>(3, "failed"));
  EXPECT_EQ(calls, (std::vector<std::string>{"LoadUnit", "GetAll", "KillUnit", "GetAll",
                                             "ResetFailedUnit", "RestartUnit", "GetAll"}));
}

}  // namespace
}  // namespace fettle::io::unit_test
