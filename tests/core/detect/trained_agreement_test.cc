// The agreement check on results that were recorded from trained models.
#include <gtest/gtest.h>

#include <algorithm>
#include <fstream>
#include <iostream>
#include <string>

#include "core/detect/agreement.h"
#include "tests/core/detect/measured_results.h"

namespace fettle::core {
namespace trained_agreement_test {
namespace {

using Finding = Comparison::Finding;

class TrainedAgreement : public ::testing::Test {
 protected:
  TrainedAgreement() {
    std::ifstream in(FETTLE_SOURCE_DIR "/tests/core/detect/trained_results.txt");
    for (std::string line; std::getline(in, line);) recorded_.read(line);
  }

  const Fingerprint& result(const std::string& name) const { return recorded_.results.at(name); }
  Finding finding(const Reference& reference, const std::string& name) const {
    return compare(reference, result(name), result(name)).finding;
  }

  MeasuredResults recorded_;
};

TEST_F(TrainedAgreement, PrintsTheDistancesForTodaysQuestions) {
  EXPECT_TRUE(std::ranges::equal(recorded_.questions, kAgreementQuestions));
  for (const auto& [name, one] : recorded_.results) {
    const Fingerprint& first = result(name.substr(0, name.find('/')) + "/first");
    std::cout << distance_text(distance_between(first, one)) << ' ' << name << '\n';
  }
}

TEST_F(TrainedAgreement, LoadThreadsAndTheCacheStayFarBelowTheTolerance) {
  int compared = 0;
  for (const auto& [name, one] : recorded_.results) {
    const bool is_variant = name.contains("-load-");
    if (!name.contains("load-") && !name.ends_with("/cached") && !name.ends_with("/two-threads")) {
      continue;
    }
    const std::string quiet = is_variant ? name.substr(0, name.find("-load-"))
                                         : name.substr(0, name.find('/')) + "/first";
    EXPECT_LT(distance_between(result(quiet), one), kToleranceMin / 10) << name;
    ++compared;
  }
  EXPECT_GT(compared, 30);
}

TEST_F(TrainedAgreement, AnotherEngineOrRoundingIsWithinTheTolerance) {
  for (const char* name : {"llamacpp/first", "ollama/first", "vllm/bf16", "llamacpp/Q8_0"}) {
    EXPECT_TRUE(agrees_at_once({.own = result("vllm/first")}, result(name))) << name;
  }
}

TEST_F(TrainedAgreement, ANewNodeMayHaveAnotherQuantisation) {
  for (const std::string series : {"llamacpp/", "ollama/", "llamacpp-embeddings/"}) {
    EXPECT_EQ(finding({.peers = result(series + "first")}, series + "Q4_0"), Finding::Agrees);
  }
}

TEST_F(TrainedAgreement, FindsNoiseOfFivePercentAndOfTenInEmbeddings) {
  for (const std::string seed : {"1", "2", "3"}) {
    EXPECT_EQ(finding({.own = result("llamacpp/first")}, "llamacpp/noise-0.05-" + seed),
              Finding::Differs);
    EXPECT_EQ(finding({.own = result("llamacpp-embeddings/first")},
                      "llamacpp-embeddings/noise-0.1-" + seed),
              Finding::Differs);
  }
  EXPECT_EQ(finding({.own = result("ollama/first")}, "ollama/noise-0.05-1"), Finding::Differs);
}

}  // namespace
}  // namespace trained_agreement_test
}  // namespace fettle::core
