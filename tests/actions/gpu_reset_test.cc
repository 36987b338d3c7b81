// gpu.reset with a script in the place of nvidia-smi.
#include <gtest/gtest.h>

#include <deque>

#include "actions/action.h"
#include "tests/actions/programs.h"

namespace fettle::actions::gpu_reset_test {
namespace {

using core::TaskState;
using std::chrono::milliseconds;

class GpuReset : public testing::Test {
 protected:
  using Answer = std::optional<core::TaskResult>;

  GpuReset() {
    allow_["exec"] = {smi_};
    context_.gpu_resets.reader = {
        .release =
            [this](std::function<void(bool)> done) {
              loop_.post([this, done = std::move(done)] { done(reader_ends_); });
              put("closed", "");
              return std::shared_ptr<void>(nullptr, [this](void*) { remove("closed"); });
            },
        .was_reset = [this](const std::vector<std::string>& uuids) { cleared_ = uuids; }};
  }

  void put(const std::string& name, const std::string& text) const {
    std::ofstream(programs_.path(name)) << text;
  }
  void remove(const std::string& name) const { std::filesystem::remove(programs_.path(name)); }

  Answer& start(std::uint64_t run, const std::string& gpus, core::Duration within = kPatience) {
    core::Task task;
    task.key.run = RunId{run};
    task.input = {{"command", std::vector<std::string>{smi_}}, {"gpus", gpus}};
    Answer& answer = answers_.emplace_back();
    actions_.push_back(*make("gpu.reset", context_));
    actions_.back()->start(task, within,
                           [&answer](const core::TaskResult& result) { answer = result; });
    return answer;
  }
  core::TaskResult result_of(const Answer& answer) {
    EXPECT_TRUE(turn_until(loop_, [&] { return answer.has_value(); }));
    return answer.value_or(core::TaskResult{});
  }

  Programs programs_;
  std::string smi_ = programs_.script("nvidia-smi", R"(cd "${0%/*}"
case "$1 $2" in
  --query-gpu*) cat modes 2>/dev/null; exit ;;
  "-pm 0") echo "$*" >>resets; mv modes off; exit ;;
  "-pm 1") echo "$*" >>resets; mv off modes; exit ;;
esac
[ "$1" = --gpu-reset ] || { cat processes 2>/dev/null; touch listed; exit 0; }
[ -e closed ] || exit 9
[ ! -e modes ] || { echo In use by another client; exit 255; }
echo "$*" >>resets
[ ! -e failure ] || { cat failure; exit 255; })");
  io::Loop loop_;
  io::Worker files_{"files"};
  io::Resolver resolver_{loop_};
  core::AllowList allow_;
  Door door_{loop_, files_, allow_};
  ActionContext context_{loop_, allow_, door_, resolver_, files_};
  bool reader_ends_ = true;
  std::vector<std::string> cleared_;
  std::deque<Answer> answers_;
  std::vector<std::unique_ptr<Action>> actions_;
};

TEST_F(GpuReset, WaitsForTheOtherNodeAndTheTasksShareOneReset) {
  put("processes", "77, python3\n");
  const Answer& first = start(1, "GPU-a");
  ASSERT_TRUE(turn_until(loop_, [&] { return std::filesystem::exists(programs_.path("listed")); }));
  EXPECT_EQ(programs_.text_of("resets"), "");
  remove("processes");
  const Answer& second = start(2, "GPU-a");
  EXPECT_EQ(result_of(first).state, TaskState::Done);
  EXPECT_EQ(result_of(second).state, TaskState::Done);
  EXPECT_EQ(programs_.text_of("resets"), "--gpu-reset -i GPU-a\n");
  EXPECT_EQ(cleared_, std::vector<std::string>{"GPU-a"});
  EXPECT_FALSE(std::filesystem::exists(programs_.path("closed")));
}

TEST_F(GpuReset, ALateTaskResetsOnlyWhatIsLeft) {
  EXPECT_EQ(result_of(start(1, "GPU-a")).text, "GPU-a was reset");
  put("processes", "77, python3\n");  // the first node has started again
  EXPECT_EQ(result_of(start(2, "GPU-a")).text, "by run 1: GPU-a was reset");
  remove("processes");
  EXPECT_EQ(result_of(start(3, "GPU-a,GPU-b,GPU-c")).state, TaskState::Done);
  EXPECT_EQ(programs_.text_of("resets"), "--gpu-reset -i GPU-a\n--gpu-reset -i GPU-b,GPU-c\n");
}

TEST_F(GpuReset, TurnsPersistenceModeOffAndOnAgainAlsoIfTheResetFails) {
  put("modes", "GPU-a, Disabled\nGPU-b, Enabled\n");
  const std::string calls = "-pm 0 -i GPU-b\n--gpu-reset -i GPU-a,GPU-b\n-pm 1 -i GPU-b\n";
  put("failure", "Unknown Error");
  EXPECT_EQ(result_of(start(1, "GPU-a,GPU-b")).state, TaskState::Failed);
  remove("failure");
  EXPECT_EQ(result_of(start(1, "GPU-a,GPU-b")).text, "GPU-a,GPU-b was reset");
  EXPECT_EQ(programs_.text_of("resets"), calls + calls);
}

TEST_F(GpuReset, NamesTheProcessesThatStay) {
  put("processes", "77, python3\n");
  const core::TaskResult result = result_of(start(1, "GPU-a", milliseconds(1900)));
  EXPECT_EQ(result.state, TaskState::Failed);
  EXPECT_EQ(result.text, "GPU-a was not reset: these processes still use it: 77, python3");
  EXPECT_EQ(programs_.text_of("resets"), "");
}

TEST_F(GpuReset, WaitsOnIfTheDriverKnowsOfAnotherClient) {
  put("failure", "GPU 00000000:3B:00.0: In use by another client");
  const core::TaskResult result = result_of(start(1, "GPU-a", milliseconds(1900)));
  EXPECT_EQ(result.state, TaskState::Failed);
  EXPECT_TRUE(result.text.ends_with("In use by another client")) << result.text;
  EXPECT_TRUE(context_.gpu_resets.recent.empty()) << "a later task tries by itself";
}

TEST_F(GpuReset, AFailureCountsForOtherRunsAndClearsNoFault) {
  put("failure", "Unknown Error");
  EXPECT_EQ(result_of(start(1, "GPU-a")).text, "GPU-a was not reset: exit code 255: Unknown Error");
  remove("failure");
  EXPECT_EQ(result_of(start(2, "GPU-a")).state, TaskState::Failed);
  EXPECT_TRUE(cleared_.empty());
  EXPECT_EQ(result_of(start(1, "GPU-a")).state, TaskState::Done) << "its own retry is a new reset";
}

TEST_F(GpuReset, FailsIfTheReaderKeepsTheGpuOpen) {
  reader_ends_ = false;
  EXPECT_EQ(result_of(start(1, "GPU-a")).text, "GPU-a was not reset: the NVML reader does not end");
  EXPECT_EQ(programs_.text_of("resets"), "");
}

TEST_F(GpuReset, RefusesAnythingButUuidsAndAProgramThatIsNotAllowed) {
  for (const char* gpus : {"", "0", "GPU-a,", "GPU-a -r"}) {
    EXPECT_EQ(result_of(start(1, gpus)).state, TaskState::Refused) << gpus;
  }
  allow_.clear();
  EXPECT_EQ(result_of(start(1, "GPU-a")).text,
            "this host's allow-list (allow.exec) does not hold " + smi_);
  EXPECT_FALSE(std::filesystem::exists(programs_.path("listed")));
}

}  // namespace
}  // namespace fettle::actions::gpu_reset_test
