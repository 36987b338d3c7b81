// A node's GPUs and the probes on its host, in the node's view and in `fettle doctor`.
#include "api/views/host_views.h"

#include <gtest/gtest.h>

#include "api/views/node_details.h"
#include "api/views/views.h"
#include "tests/api/example_state.h"

namespace fettle::api::host_views_test {

using core::Outcome;
using nlohmann::ordered_json;

class HostViews : public testing::Test {
 protected:
  HostViews() {
    state_.level = core::kGateHostReports;
    node().on_site[core::From::Host] = {"gpu2"};
    node().opinions["gpu2"].classes = {
        {.question = core::kHardware, .grade = core::Verdict::Healthy, .outcome = Outcome::Pass},
        {.question = core::kProcess, .grade = core::Verdict::Healthy, .outcome = Outcome::Pass}};
  }

  core::NodeState& node() { return state_.nodes.at("chat-b"); }
  core::ClassOpinion& hardware() { return node().opinions["gpu2"].classes.front(); }
  Snapshot snapshot(const std::string& self) const {
    return {std::make_shared<core::State>(state_), {.self = self}, 0};
  }
  ordered_json view_at(const std::string& self) const {
    ordered_json view = node_view(state_, "chat-b");
    add_details(view, snapshot(self), "chat-b");
    return ordered_json::parse(with_gpu_readings(dump(view), results_));
  }
  std::string doctor_at(const std::string& self) const {
    const auto results = [&](const std::string& name) {
      return name == "chat-b" && self == "gpu2" ? results_ : std::vector<core::ProbeLooks>{};
    };
    return dump(doctor_view(snapshot(self), {}, results));
  }

  core::State state_ = example_state();
  std::vector<core::ProbeLooks> results_;
};

TEST_F(HostViews, EachMemberShowsTheGpusAndOnlyTheirHostHasLiveNumbers) {
  hardware().host.gpus = {{3, "GPU-abc", "H100", false}};
  results_ = {{.probe = "gpu", .devices = {{"3", {{"temperature", 71.0}}}}}};
  const ordered_json there = view_at("gpu2")["gpus"].at(0);
  EXPECT_EQ(there["temperature"], 71);
  EXPECT_FALSE(there.contains("power")) << "unknown is not zero";
  EXPECT_EQ(dump(view_at("gpu1")["gpus"]),
            R"([{"index":3,"host":"gpu2","uuid":"GPU-abc","name":"H100","faulty":false}])");
  EXPECT_TRUE(view_at("gpu1")["fault"].is_null());
  EXPECT_TRUE(dump(view_at("gpu1")["says"]["for"]).contains("gpu, system: passes"));
}

TEST_F(HostViews, AFaultOutlastsItsHost) {
  node().opinions.clear();
  node().fault = {"GPU 3 is lost", core::Remedy::Reboot, {{3, "GPU-abc", "H100", true}}};
  const ordered_json view = view_at("gpu1");
  EXPECT_EQ(view["fault"]["remedy"], "reboot");
  EXPECT_EQ(view["gpus"].at(0)["faulty"], true);
}

TEST_F(HostViews, OnlyDoctorSpeaksOfAGpuThatIsNotThere) {
  results_ = {{"gpu", {{Outcome::Nothing, 0}}, "no NVIDIA driver"}};
  EXPECT_FALSE(dump(view_at("gpu2")["says"]).contains("gpu"));
  EXPECT_TRUE(looks_view(results_).empty());
  EXPECT_TRUE(doctor_at("gpu2").contains("gpu2 reads no GPUs of chat-b: no NVIDIA driver"));
  EXPECT_TRUE(doctor_at("gpu2").contains("gpu2 reads the processes of chat-b"));
  EXPECT_FALSE(doctor_at("gpu1").contains(" reads "));
}

TEST_F(HostViews, DoctorNamesTheLimitOfASpinningStartUntilAStartIsTimed) {
  using std::chrono::minutes;
  for (core::ServiceSpec& service : state_.spec.services)
    service.probes.front().start_period = minutes(15);
  node().start.good_took = minutes(300);
  EXPECT_TRUE(doctor_at("gpu2").contains("chat-b that spins is restarted only after 15 minutes"));
  node().start.good_took = minutes(4);
  EXPECT_TRUE(doctor_at("gpu2").contains("only after 8 minutes"));
  node().start.longest = minutes(4);
  EXPECT_FALSE(doctor_at("gpu2").contains("spins"));
  node().start = {.good_took = minutes(1)};
  EXPECT_FALSE(doctor_at("gpu2").contains("spins"));
}

TEST_F(HostViews, DoctorNamesTheProbeThatCannotProbe) {
  hardware().blind = true;
  results_ = {{"system", {{Outcome::CannotProbe, 0}}, "reading /nfs hangs"}};
  EXPECT_TRUE(doctor_at("gpu2").contains("probe system cannot probe chat-b: reading /nfs hangs"));
  EXPECT_FALSE(doctor_at("gpu2").contains("probe gpu"));
  EXPECT_TRUE(doctor_at("gpu1").contains("gpu or system cannot probe chat-b: for the cause, run"));
}

}  // namespace fettle::api::host_views_test
