// A container's log is followed by its time stamps.
#include "actions/container_log.h"

#include <gtest/gtest.h>

namespace fettle::actions {

TEST(ContainerLog, GivesEachLineOnceAlsoWhereLinesShareAStamp) {
  for (const std::string stamp :
       {"1970-01-01T00:00:07.500123456Z ", "1970-01-01T01:00:07+01:00 "}) {
    io::LogRead last;
    const auto read = [&](const std::string& body) {
      std::string lines;
      last = ContainerLog(last.position, {7400})
                 .read(body, [&](core::WallTime at, const std::string& line) {
                   EXPECT_GE(at.ms, 7400);
                   lines += line + ",";
                 });
      return lines;
    };
    const std::string line = stamp + "a\rb\n";
    const std::string later = "1970-01-01T00:00:08Z c\n";
    EXPECT_EQ(read(line), "a,b,");
    EXPECT_EQ(read(line), "");
    std::string body = line + line;
    EXPECT_EQ(read(body += later), "a,b,c,");
    EXPECT_EQ(read(later), "");
    EXPECT_FALSE(last.skipped);
    body.clear();
    for (std::size_t i = 0; i < ContainerLog::kLinesMax; ++i) body += later;
    read(body);
    EXPECT_TRUE(last.skipped);
  }
}

TEST(ContainerLog, BeginsBeforeTheNotedStartButAfterTheProcessBefore) {
  EXPECT_EQ(log_begins({60'000}, {0}).ms, 55'000);
  EXPECT_EQ(log_begins({60'000}, {59'000}).ms, 59'500);
  EXPECT_EQ(log_begins({60'000}, {61'000}).ms, 55'000);
  EXPECT_EQ(log_begins({0}, {0}).ms, 0);
}

}  // namespace fettle::actions
