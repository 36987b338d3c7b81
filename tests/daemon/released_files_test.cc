// The small files of a data directory, as releases wrote them, still open. fettled ignores
// most of them if it cannot decode them, so no other test would notice a changed format.
#include <gtest/gtest.h>

#include "core/driver/own_repair.h"
#include "core/state/snapshot_file.h"
#include "daemon/takeover_announcer.h"
#include "daemon/work/baseline_file.h"
#include "daemon/work/leaderless/open_alert_file.h"
#include "daemon/work/log_positions.h"
#include "daemon/work/outage_watch.h"
#include "io/host/start_record.h"
#include "io/loop/files.h"
#include "spec/takeover_files.h"

namespace fettle::daemon::released_files_test {
namespace {

constexpr const char* kFolder = "tests/releases/b09fa649/host_files";
constexpr const char* kAddedIn060 = "tests/releases/feeea63f/host_files";

std::string bytes_of(const std::string& path) { return io::read_file(path, 1U << 20U).value(); }

/// What the host gpu2 reports after it has loaded that file.
std::string own_report(const std::string& file) {
  core::OwnRepair repair(
      "gpu2", {.now = [] { return core::Time{}; }, .wall = [] { return core::WallTime{}; }});
  EXPECT_TRUE(repair.load(bytes_of(std::string(kFolder) + "/" + file)));
  const core::MemberReport own = repair.report();
  std::string report;
  for (const auto& [problem, text] : own.problems) report += text;
  for (const auto& [restart, text] : own.own_restarts) report += text;
  return report;
}

}  // namespace

TEST(ReleasedFiles, Baselines) {
  io::Loop loop;
  io::Worker files("files");
  const SavedBaselines saved = BaselineFile(loop, files, kFolder).read();
  EXPECT_TRUE(saved.speeds.contains("embed"));
  EXPECT_TRUE(saved.fallbacks.contains("embed-a"));
}

TEST(ReleasedFiles, Outages) {
  io::Loop loop;
  io::Worker files("files");
  OutageWatch watch(std::make_shared<core::WorkRecords>());
  watch.keep_in(loop, files, kFolder);
  EXPECT_TRUE(watch.report().outages.at("chat").clause.starts_with("96 of 129 requests failed"));
}

TEST(ReleasedFiles, FreezeAndRestartWithoutALeader) {
  EXPECT_TRUE(own_report("own-repair.frozen").contains("was frozen"));
  EXPECT_TRUE(own_report("own-repair.restarted").contains("killed by signal 9"));
}

TEST(ReleasedFiles, CopyForATakeover) {
  const auto copy = core::read_snapshot_file(bytes_of(spec::takeover_copy_path(kFolder)));
  EXPECT_EQ(decode<core::State>(copy.value().state).value().freezes.at(0).reason, "new-driver");
}

TEST(ReleasedFiles, KnownAndFormerVoters) {
  const auto known = decode<std::vector<wire::Voter>>(bytes_of(spec::known_voters_path(kFolder)));
  EXPECT_EQ(known.value().at(0).address.host, "10.78.0.1");
  const auto takeover = decode<Takeover>(bytes_of(spec::FormerClusterFiles(kFolder).voters));
  EXPECT_EQ(takeover.value().former_voters.at(0).address.host, "10.78.0.1");
}

TEST(ReleasedFiles, LogPositions) {
  EXPECT_TRUE(LogPositions(kAddedIn060).of("chat-8001 llama.service").contains(" s="));
}

TEST(ReleasedFiles, OpenAlerts) {
  io::Loop loop;
  io::HttpPoster poster(loop);
  io::MailPoster mail(loop);
  io::Worker files("files");
  alerts::Sender sender(loop, {.poster = poster, .mail = mail});
  EXPECT_TRUE(OpenAlertFile(loop, files, sender, kAddedIn060).take_due(io::Loop::now()));
}

TEST(ReleasedFiles, GoodStarts) {
  const io::GoodStarts starts =
      io::GoodStarts::parse(bytes_of("tests/releases/63582a00/host_files/good-starts")).value();
  const io::StartRecord* start = starts.find("engine-8001", "engine.service");
  ASSERT_NE(start, nullptr);
  EXPECT_EQ(start->facts.at(io::StartRecord::kModel), "/opt/shared/tiny.gguf");
  EXPECT_TRUE(start->flags.value_or(std::set<std::string>{}).contains("--threads"));
  EXPECT_EQ(start->files.back().stamp, "3183936 1799145619.184160515");
}

}  // namespace fettle::daemon::released_files_test
