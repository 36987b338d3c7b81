// Which line of a log is the engine's real error. The logs are written for this test.
#include "actions/error_line.h"

#include <gtest/gtest.h>

namespace fettle::actions {

TEST(ErrorLine, IsTheWorkersErrorAndNotWhatFollowsFromIt) {
  const core::Diagnosis found =
      error_in_log({"(Worker pid=8) ERROR 01-02 10:00:00 [a.py:1] RuntimeError: NCCL error: remote "
                    "process exited",
                    "(Worker pid=7) ERROR 01-02 10:00:00 [a.py:1]     raise OSError(\"No space "
                    "left on device\")",
                    "\x1b[1m(Worker pid=7)\x1b[0m ERROR 01-02 10:00:00 [a.py:1] "
                    "torch.OutOfMemoryError: CUDA out of memory.",
                    "RuntimeError: Engine core initialization failed. See root cause above."},
                   true);
  EXPECT_EQ(found.line, "torch.OutOfMemoryError: CUDA out of memory.");
  EXPECT_EQ(found.cause, "the GPU ran out of memory");
  EXPECT_TRUE(found.may_be_quoted());
}

TEST(ErrorLine, AnUnknownErrorGetsNoGuess) {
  const core::Diagnosis found =
      error_in_log({"WARNING 01-02 10:00:00 [a.py:1] Graphs may lead to CUDA out of memory",
                    "warning: failed to mlock 9-byte buffer: Cannot allocate memory",
                    "KeyError: 'layers.7' with HF_TOKEN=hf_abc", "run with -h for help"},
                   true);
  EXPECT_TRUE(found.line.starts_with("KeyError: 'layers.7'")) << found.line;
  EXPECT_FALSE(found.line.contains("hf_abc"));
  EXPECT_EQ(found.cause + found.advice, "");
  EXPECT_EQ(error_in_log({"loading", "ready"}, true), core::Diagnosis{});
}

TEST(ErrorLine, OfAProcessThatHasServedIsNotToBeQuoted) {
  EXPECT_FALSE(error_in_log({"ValueError: my diary"}, false).may_be_quoted());
  EXPECT_FALSE(
      error_in_log({"INFO:     Application startup complete.", "ValueError: my diary"}, true)
          .may_be_quoted());
}

TEST(ErrorLine, ThatTheEngineSurvivedIsNoCause) {
  std::vector<std::string> log(100, "loading a tensor");
  log.front() = "error: bind: address already in use";
  log.back() = "error: a tensor has the wrong shape";
  EXPECT_EQ(error_in_log(log, true).line, log.back());
}

TEST(ErrorLine, TheServicesOwnErrorsComeFirst) {
  const core::Diagnosis found =
      error_in_log({"CUDA error: out of memory", "The LICENCE has expired"}, true,
                   {{"no key|Licence * expired", "Renew it."}});
  EXPECT_EQ(found.advice, "Renew it.");
}

TEST(ErrorLine, EachKindHasItsOwnCause) {
  for (const auto& [line, cause] : core::Texts{
           {"NCCL WARN Error: failed to extend /dev/shm/nccl-a, error: No space left on device",
            "shared memory"},
           {"OSError: [Errno 28] No space left on device", "disk"},
           {"ImportError: libcudart.so.13: cannot open shared object file", "library"},
           {"error loading model: unknown model architecture: 'new'", "kind of model"},
           {"error loading model: missing tensor 'blk.0.ssm_in.weight'", "model's file"},
           {"CUDA error: no kernel image is available for execution on the device", "not built"},
           {"RuntimeError: Insufficient VRAM for model and cache", "out of memory"},
           {"what():  vk::Queue::submit: ErrorDeviceLost", "timeout"},
           {"RuntimeError: CUDA error: device-side assert triggered", "fatal GPU error"},
           {"AssertionError: failed to get the hash of the compiled graph", "compile cache"},
           {"error: Context size has been exceeded.", "context"}}) {
    EXPECT_TRUE(error_in_log({line}, true).cause.contains(cause)) << line;
  }
  EXPECT_EQ(error_in_log({"Using cache directory: /a/torch_compile_cache/b"}, true).cause, "");
}

}  // namespace fettle::actions
