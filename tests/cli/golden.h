// Compares an output with its file in tests/cli/outputs. `outputs_test --rewrite` writes the file.
#pragma once

#include <gtest/gtest.h>

#include <fstream>
#include <functional>
#include <regex>
#include <sstream>
#include <string>

namespace fettle::cli::golden {

inline bool rewrites = false;

inline std::string printed(const std::function<void()>& print) {
  testing::internal::CaptureStdout();
  print();
  return testing::internal::GetCapturedStdout();
}

inline void expect_as_recorded(const std::string& name, const std::string& text) {
  static const std::regex kDetails(
      R"(\b(fettle-up|quorum|initiator|directors?|1 of 1|spec revision)\b)");
  EXPECT_FALSE(std::regex_search(text, kDetails)) << text;
  const std::string path = FETTLE_SOURCE_DIR "/tests/cli/outputs/" + name + ".txt";
  if (rewrites) std::ofstream(path) << text;
  std::ostringstream recorded;
  recorded << std::ifstream(path).rdbuf();
  EXPECT_EQ(text, recorded.str()) << "If that is meant, run ./dev record";
}

}  // namespace fettle::cli::golden
