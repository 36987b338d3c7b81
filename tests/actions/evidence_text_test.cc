// What an incident keeps of an engine's log and metrics.
#include "actions/evidence_text.h"

#include <gtest/gtest.h>

namespace fettle::actions::evidence_text_test {

TEST(EvidenceText, ProbesDoNotPushOutATraceback) {
  std::vector<std::string> lines{"older", "\x1b[1;36m(APIServer pid=157)\x1b[0;0m Traceback"};
  lines.insert(lines.end(), 100, R"(INFO: 127.0.0.1:41700 - "GET /health HTTP/1.1" 200 OK)");
  lines.emplace_back(R"("GET /health HTTP/1.1" 503)");
  EXPECT_EQ(log_evidence(lines, 2, 1024),
            "(left out: 100 successful GET of /health, /metrics or /v1/models)\n"
            "(APIServer pid=157) Traceback\n\"GET /health HTTP/1.1\" 503\n");
}

TEST(EvidenceText, OtherEscapesAreShownAndTheBoundHolds) {
  EXPECT_EQ(log_evidence({"\x1b[2J \x1b["}, 60, 1024), "\\x1b[2J \\x1b[\n");
  std::vector<std::string> lines(100, "a line");
  lines.emplace_back(R"("GET /metrics HTTP/1.1" 200 OK)");
  const std::string text = log_evidence(lines, 60, 200);
  EXPECT_LE(text.size(), 200U);
  EXPECT_TRUE(text.ends_with("a line\n"));
}

TEST(EvidenceText, TheEnginesMetricsComeFirst) {
  const std::string page =
      "# HELP\npython_info 1.0\nprocess_open_fds 9.0\nvllm:done_created{a=\"b\"} 1.7e9\n"
      "vllm:wait_bucket{le=\"1\"} 2.0\nvllm:waiting 0.0\nvllm:running 1.0\n";
  EXPECT_EQ(metrics_evidence(page, 1024),
            "vllm:running 1.0\npython_info 1.0\nprocess_open_fds 9.0\n");
  EXPECT_EQ(metrics_evidence(page, 20), "vllm:running 1.0\n");
}

}  // namespace fettle::actions::evidence_text_test
