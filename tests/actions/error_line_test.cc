// Which line of a log is the engine's real error. The logs are written for this test.
#include "actions/error_line.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "core/model/error_text.h"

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

namespace error_line_test {

using Lines = std::vector<std::string>;
using enum core::ExitCause::Kind;

constexpr const char* kTraceback = "Traceback (most recent call last):";
constexpr const char* kFrame = "  File \"/srv/a.py\", line 1, in run";
constexpr const char* kGpuIsFull = "torch.OutOfMemoryError: CUDA out of memory.";
constexpr const char* kServed = "INFO:     10.0.0.4:5 - \"POST /v1/completions HTTP/1.1\" 200 OK";

/// `kind/type` of a process that has served.
std::string named(const Lines& log, std::optional<core::ExitCause> exit = std::nullopt) {
  const core::Diagnosis found = error_in_log(log, false, {}, {.exit = exit});
  return found.kind + "/" + found.type;
}

TEST(ErrorLine, OfADeadThreadOutlastsStreamsThatOnlyBegin) {
  Lines log{"Exception in thread Thread-3 (read):", kTraceback, kFrame, "AssertionError: no item"};
  log.insert(log.end(), 5, kServed);
  EXPECT_EQ(error_in_log(log, false, {}, {.none_served = true}).type, "AssertionError");
  EXPECT_EQ(named(log), "/") << "for all that is known, these requests were served";
}

TEST(ErrorLine, OfEachPublicFailureIsNamedAndNoneWrongly) {
  int files = 0;
  for (const auto& entry : std::filesystem::directory_iterator("tests/actions/data/failures")) {
    if (entry.path().extension() != ".log") continue;
    ++files;
    core::Texts header;
    Lines log;
    std::ifstream file(entry.path());
    for (std::string line; std::getline(file, line);) {
      const std::size_t colon = line.find(": ");
      if (line.starts_with("# ")) header[line.substr(2, colon - 2)] = line.substr(colon + 2);
      if (!line.starts_with("# ")) log.push_back(line);
    }
    LogEnding ending;
    if (const std::string& ended = header["ended"]; !ended.empty())
      ending.exit = {ended.starts_with("code") ? Code : Signal,
                     std::stoi(ended.substr(ended.find(' ')))};
    const core::Diagnosis found = error_in_log(log, header["start"] == "yes", {}, ending);
    EXPECT_EQ(found.kind + "/" + found.type, header["kind"] + "/" + header["type"])
        << entry.path() << ": " << found.line;
  }
  EXPECT_EQ(files, 20);
}

TEST(ErrorLine, IsFoundByItsFormWithoutTheTable) {
  for (const auto& [log, expected] : std::vector<std::pair<Lines, std::string>>{
           {{"[rank1]: Traceback (most recent call last):",
             "[rank1]:   File \"a.py\", line 1, in f", "[rank0]: INFO a step",
             "[rank1]:     check(\"error: no space left on device\")",
             "[rank1]: rope.ShapeError: 3 is not 4",
             "[rank0]: RuntimeError: Connection closed by peer [10.0.0.2]:9"},
            "/rope.ShapeError"},
           {{kTraceback, kFrame, "KeyError: 'cache'",
             "During handling of the above exception, another exception occurred:", kTraceback,
             kFrame, "ShardError: none is left"},
            "/ShardError"},
           {{kTraceback, kFrame, "ShardError: none is left",
             "The above exception was the direct cause of the following exception:", kTraceback,
             kFrame, "RuntimeError: the step failed"},
            "/ShardError"},
           {{"2026-03-02 08:00:00.100 | ERROR    | app.jobs:run:12 - ShardError: none is left"},
            "/ShardError"},
           {{"2026-03-02 08:00:00,100 - app.jobs - ERROR - Job 7 failed: ShardError('x')"},
            "/ShardError"},
           {{R"({"level": "error", "msg": "a job failed", "exc_info": )"
             R"("Traceback (most recent call last):\n  File \"a.py\", line 1, in f\n)"
             R"(ShardError: none"})"},
            "/ShardError"},
           {{"panic: runtime error: index out of range [3] with length 3",
             "goroutine 7 [running]:", "main.step(...)", "\t/src/step.go:12 +0x1d"},
            "panic/"},
           {{"thread 'main' panicked at src/a.rs:1:2:",
             "called `unwrap()` on CUDA_ERROR_OUT_OF_MEMORY"},
            "gpu_memory/"},
           {{"terminate called after throwing an instance of 'c10::DistBackendError'",
             "  what():  the store has gone"},
            "/DistBackendError"},
           {{"terminate called after throwing an instance of 'std::out_of_range'",
             "  what():  vector::at"},
            "exception/"},
           {{"engine: src/a.cc:9: int f(): Assertion `n > 0' failed."}, "assertion/"},
           {{"Exception in thread \"main\" java.lang.OutOfMemoryError: Java heap space",
             "\tat a.B.c(B.java:1)"},
            "host_memory/java.lang.OutOfMemoryError"},
           {{"/tmp/a.c:5:10: fatal error: Python.h: No such file or directory", kTraceback, kFrame,
             "subprocess.CalledProcessError: Command 'cc' returned non-zero exit status 1."},
            "/subprocess.CalledProcessError"},
           {{"[9] [CRITICAL] WORKER TIMEOUT (pid:12)",
             "[9] [ERROR] Worker (pid:12) was sent SIGKILL! Perhaps out of memory?"},
            "timeout/"},
           {{"ERROR 03-02 08:00:00 [a.py:1] Engine core proc died unexpectedly, shutting down.",
             "vllm.v1.engine.exceptions.EngineDeadError: EngineCore encountered an issue."},
            "worker/"}}) {
    EXPECT_EQ(named(log), expected) << log.front();
  }
  EXPECT_EQ(error_in_log({"time=1 level=error msg=\"no shard\" err=\"7 is gone\""}, false).line,
            "no shard: 7 is gone");
}

TEST(ErrorLine, IsNoWarningAndNoErrorThatWasSurvived) {
  for (const Lines& log : std::vector<Lines>{
           {kTraceback, kFrame, kGpuIsFull, kServed},
           {"WARNING 03-02 08:00:00 [a.py:1] torch.OutOfMemoryError: CUDA out of memory."},
           {R"({"level":"warn","msg":"CUDA error: out of memory"})"},
           {kTraceback, kFrame, kGpuIsFull, "Falling back to tiled decoding"},
           {"Exception ignored in: <function Pool.__del__>", kTraceback, kFrame, "TypeError: x"},
           {kTraceback, kFrame, "asyncio.exceptions.CancelledError"},
           {kTraceback, kFrame, "ValueError: too long",
            "INFO:     10.0.0.4:5 - \"POST /v1/completions HTTP/1.1\" 400 Bad Request"}}) {
    EXPECT_EQ(named(log), "/") << log.back();
  }
  EXPECT_EQ(named({"Exception in thread stats:", kTraceback, kFrame, kGpuIsFull, kServed,
                   kTraceback, kFrame, "IndexError: 7"}),
            "/IndexError");
  EXPECT_EQ(
      named({"ERROR 03-02 08:00:00 [a.py:1] EngineCore encountered a fatal error.", kTraceback,
             kFrame, kGpuIsFull, kServed, "EngineDeadError: EngineCore encountered an issue."}),
      "gpu_memory/torch.OutOfMemoryError")
      << "a dead engine may begin a stream";
}

TEST(ErrorLine, OfAStartIsNoFailureOfAPlugInButThatOfAWorker) {
  Lines log{kTraceback, kFrame, "ModuleNotFoundError: No module named 'extra'"};
  log.insert(log.end(), 12, "another plug-in is loaded");
  log.insert(log.end(), {kTraceback, kFrame, "ShardError: none is left"});
  EXPECT_EQ(error_in_log(log, true).type, "ShardError");
  log.insert(log.end(), 2, "INFO 03-02 08:00:00 [a.py:1] Another rank has read its weights");
  log.emplace_back("ERROR 03-02 08:00:01 [a.py:2] Worker 1 died unexpectedly");
  EXPECT_EQ(error_in_log(log, true).type, "ShardError");
}

TEST(ErrorLine, IsNoTextOfAUser) {
  for (const Lines& log : std::vector<Lines>{
           {"prompt: why DiaryError: CUDA out of memory?"},
           {"Received request 7: prompt: 'CUDA error: out of memory', n=1"},
           {"request: {\"messages\": [{\"content\": \"DiaryError: out of memory\"}]}"},
           {"ERROR:root:cannot split \"DiaryError: CUDA out of memory\""},
           {R"({"level":"info","msg":"x \"level\":\"error\" DiaryError: CUDA out of memory"})"},
           {"INFO text: please explain", kTraceback, kFrame, "DiaryError: CUDA out of memory"},
           {"user: 'please explain", "panic: out of memory", "thanks'"}}) {
    EXPECT_EQ(named(log), "/") << log.front();
    EXPECT_EQ(named(log, {{Signal, 9}}), "/") << log.front();
  }
  EXPECT_EQ(named({"ValueError: cannot tokenize CUDA out of memory"}), "/ValueError");
  EXPECT_EQ(named({"RuntimeError: bad input: CUDA out of memory"}), "/RuntimeError");
  EXPECT_EQ(named({"prompt: hello", kTraceback, kFrame, "IndexError: 7"}, {{Code, 1}}),
            "/IndexError");
  EXPECT_EQ(core::diagnose_users_error("no voice 'out of memory'", true, {}).kind, "");
}

TEST(ErrorLine, ATypeIsOneIdentifierOfAtMost64Characters) {
  EXPECT_EQ(core::exception_type(std::string(59, 'A') + "Error: x").size(), 64U);
  EXPECT_EQ(core::exception_type(std::string(60, 'A') + "Error: x"), "");
  EXPECT_EQ(core::exception_type(std::string(60, 'a') + ".OSError: x"), "OSError");
  EXPECT_EQ(core::exception_type("Error: my diary"), "");
}

TEST(ErrorLine, TheEndOfTheProcessDecidesOverItsLog) {
  const Lines log{kTraceback, kFrame, "IndexError: 7"};
  EXPECT_EQ(named(log, {{OutOfMemory, 0}}), "host_memory/");
  EXPECT_EQ(named(log, {{Signal, 9}}), "/");
  EXPECT_EQ(named({"Scheduler hit an exception: " + log[0], log[1], log[2]}, {{Signal, 9}}),
            "/IndexError");
  EXPECT_EQ(named({}, {{Code, 139}}), "segfault/");
  EXPECT_EQ(named({}, {{Signal, 4}}), "cpu_unsupported/");
  EXPECT_EQ(error_in_log({"error: signal: killed"}, false, {}, {.was_stopped = true}).kind, "");
  EXPECT_TRUE(error_in_log({}, true, {}, {.exit = {{Code, 3}}}).needs_operator());
}

TEST(ErrorLine, OfAStartHasNoValueOfAFlagOrAVariable) {
  for (const auto& [line, quoted] : core::Texts{
           {"serve: error: unrecognized arguments: --sise 7 --tag=blue",
            "serve: error: unrecognized arguments: --sise … --tag=…"},
           {"error: argument --dtype: invalid choice: 'very blue'",
            "error: argument --dtype: invalid choice: …"},
           {"ValueError: TEAM_NAME=blue is unknown", "ValueError: TEAM_NAME=… is unknown"}}) {
    EXPECT_EQ(error_in_log({line}, true).line, quoted);
  }
}

}  // namespace error_line_test
}  // namespace fettle::actions
