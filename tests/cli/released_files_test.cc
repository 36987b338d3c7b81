// The files of `fettle up --name`, as release 0.6.0 wrote them, still open. A renamed field would
// only be left at its default, so no other test would notice.
#include <gtest/gtest.h>

#include "cli/up/stored.h"

namespace fettle::cli::up::released_files_test {
namespace {

Paths released() { return {.folder = "tests/releases/feeea63f/host_files/up", .name = "chat"}; }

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

}  // namespace fettle::cli::up::released_files_test
