// The files of `fettle up --name` and of `fettle setup --in-place`, as releases wrote them, still
// open. A renamed field would only be left at its default, so no other test would notice.
#include <gtest/gtest.h>

#include "cli/setup/override/container_settings.h"
#include "cli/setup/unit/drop_in.h"
#include "cli/up/stored.h"
#include "io/loop/files.h"

namespace fettle::cli::up::released_files_test {
namespace {

Paths released() { return {.folder = "tests/releases/feeea63f/host_files/up", .name = "chat"}; }

std::string added_in_070(const std::string& name) {
  return io::read_file("tests/releases/63582a00/host_files/" + name, 1U << 20U).value();
}

}  // namespace

TEST(ReleasedFiles, TheInstallationGivesTheCommandOfTheEnginesRecord) {
  const Installation installed = read_installation(released()).value();
  EXPECT_EQ(installed.options.receiver, "http://127.0.0.1:9099/hook");
  EXPECT_EQ(installed.options.listen, "127.0.0.1:8090");
  EXPECT_EQ(installed.options.folder, "/srv/alice");
  EXPECT_EQ(installed.environment.at("OMP_NUM_THREADS"), "1");

  const EngineRecord record = read_record(released()).value_or(EngineRecord{});
  Settings settings;
  settings.command = installed.options.after_dashes;
  EXPECT_EQ(record.command, settings.digest());
  EXPECT_TRUE(record.served);
  EXPECT_EQ(record.server.address.port, 8011);
  EXPECT_EQ(record.server.identity.engine, "llamacpp");
  EXPECT_EQ(record.server.identity.listed_model, "small.gguf");
}

TEST(ReleasedFiles, AUnitsDropInGivesItsMove) {
  const auto move =
      setup::move_of({.name = "engine.service", .drop_in = added_in_070("zz-fettle.conf")});
  EXPECT_EQ(move, (setup::Move{{"127.0.0.1", 28001}, {{"127.0.0.1", 8001}}}));
}

TEST(ReleasedFiles, AContainersSettings) {
  const setup::ContainerSettings expected{.project = "llm",
                                          .service = "engine",
                                          .name = "engine",
                                          .entrypoint = {"/usr/local/bin/llama-server"},
                                          .receiver = "http://172.17.0.1:9099/hook",
                                          .host = "gpu1",
                                          .cli = "docker compose exec engine /.fettle/fettle",
                                          .restarts = true,
                                          .grace_ms = 20000,
                                          .programs = "14079221632558932706",
                                          .written = "2027-01-05T10:43:16.643Z"};
  EXPECT_EQ(setup::container_settings_in(added_in_070("container-settings.json")), expected);
}

}  // namespace fettle::cli::up::released_files_test
