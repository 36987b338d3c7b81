// MainProcess and ProcessGroup against real processes, which are Python scripts.
#include "io/host/watched_process.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <spawn.h>
#include <sys/wait.h>

#include <array>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <thread>

#include "io/host/start_files.h"
#include "io/host/start_recipe.h"
#include "tests/store/temp_folder.h"

namespace fettle::io::watched_process_test {
namespace {

using Life = MainProcess::Life;
using std::chrono::milliseconds;

/// The script calls `step()` to wait for the test's next().
class Script {
 public:
  explicit Script(const std::string& body) {
    std::string text =
        "import ctypes, os, signal, sys, threading\n"
        "def step():\n  os.write(1, b'.')\n  if not os.read(0, 1): os._exit(9)\n" +
        body;
    std::array<int, 2> in{};
    std::array<int, 2> out{};
    FETTLE_ASSERT(pipe2(in.data(), O_CLOEXEC) == 0 && pipe2(out.data(), O_CLOEXEC) == 0);
    const Descriptor its_in(in[0]);
    const Descriptor its_out(out[1]);
    to_ = Descriptor(in[1]);
    from_ = Descriptor(out[0]);
    posix_spawn_file_actions_t files;
    posix_spawn_file_actions_init(&files);
    posix_spawn_file_actions_adddup2(&files, in[0], STDIN_FILENO);
    posix_spawn_file_actions_adddup2(&files, out[1], STDOUT_FILENO);
    std::string program = "/usr/bin/python3";
    std::string flag = "-Sc";
    std::array<char*, 4> argv{program.data(), flag.data(), text.data(), nullptr};
    FETTLE_ASSERT(posix_spawn(&pid_, program.c_str(), &files, nullptr, argv.data(), environ) == 0);
    posix_spawn_file_actions_destroy(&files);
  }
  ~Script() { reap(); }
  Script(const Script&) = delete;
  Script& operator=(const Script&) = delete;

  [[nodiscard]] pid_t pid() const { return pid_; }
  [[nodiscard]] bool at_step() const {
    char dot = 0;
    return read(from_.get(), &dot, 1) == 1;
  }
  void next() const { ASSERT_EQ(write(to_.get(), ".", 1), 1); }
  void reap() {
    if (pid_ == 0) return;
    kill(pid_, SIGKILL);
    waitpid(std::exchange(pid_, 0), nullptr, 0);
  }

 private:
  pid_t pid_ = 0;
  Descriptor to_;
  Descriptor from_;
};

template <typename Holds>
bool becomes(Holds holds) {
  for (int tries = 0; tries < 10'000; ++tries) {
    if (holds()) return true;
    std::this_thread::sleep_for(milliseconds(2));
  }
  return false;
}

MainProcess watch(const Script& script) {
  EXPECT_TRUE(script.at_step());
  return MainProcess::open(script.pid()).value();
}

TEST(ProcessActivity, ItShowsWritesAndTcpTrafficButNotTheWorkOfAClient) {
  const Script script(
      "import socket\n"
      "server = socket.create_server(('127.0.0.1', 0))\n"
      "client = socket.create_connection(server.getsockname())\n"
      "peer = server.accept()[0]\n"
      "step()\nos.write(os.open('/dev/null', os.O_WRONLY), bytes(1000))\n"
      "step()\nclient.send(bytes(1000))\npeer.recv(1000)\n"
      "step()\nctypes.CDLL(None).prctl(15, b'docker')\nstep()\n");
  const auto io = [&] { return ActivityReader().read({script.pid()}, 1, 0).io; };
  ASSERT_TRUE(script.at_step());
  for (const char* work : {"a write", "TCP"}) {
    const std::uint64_t before = io().value();
    script.next();
    ASSERT_TRUE(script.at_step());
    EXPECT_GE(io().value(), before + 1000) << work;
  }
  script.next();
  ASSERT_TRUE(script.at_step());
  EXPECT_FALSE(io());
}

TEST(ProcessActivity, WhatComesInAtItsOwnPortIsNoDownload) {
  const Script script(
      "import socket\n"
      "server, remote = [socket.create_server(('127.0.0.1', 0)) for _ in range(2)]\n"
      "download = socket.create_connection(remote.getsockname())\n"
      "source = remote.accept()[0]\nremote.close()\nstep()\n"
      "client = socket.create_connection(server.getsockname())\n"
      "peer = server.accept()[0]\n"
      "for a, b, n in (client, peer, 100), (peer, client, 200), (source, download, 400):\n"
      "  b.recv(a.send(bytes(n)))\nstep()\n");
  ActivityReader reader;
  ASSERT_TRUE(script.at_step());
  reader.read({script.pid()}, 1, 0);
  script.next();
  ASSERT_TRUE(script.at_step());
  const ProcessActivity activity = reader.read({script.pid()}, 1, 0);
  EXPECT_EQ(activity.new_clients, 1U);
  EXPECT_EQ(activity.client_bytes, 100U);
  EXPECT_EQ(activity.loaded_bytes, 400U);
}

TEST(ProcessActivity, OnlyARequestWithoutAReplyToAnotherProcessIsAwaited) {
  const Script script(
      "import socket, time\n"
      "own, remote = [socket.create_server(('127.0.0.1', 0)) for _ in range(2)]\n"
      "inner, outer = [socket.create_connection(one.getsockname()) for one in (own, remote)]\n"
      "peer = remote.accept()[0]\nremote.close()\ninner.send(b'?')\n"
      "def carry(*pairs):\n"
      "  for a, b in pairs: b.recv(a.send(b'.'))\n"
      "  time.sleep(0.3)\n  step()\n"
      "asks, replies = (outer, peer), (peer, outer)\n"
      "carry()\ncarry(asks)\ncarry(asks)\ncarry(replies)\n"
      "carry(asks, replies)\ncarry(asks, replies, asks)\n");
  ActivityReader reader;
  const auto asked_at = [&]() -> std::optional<core::Time> {
    EXPECT_TRUE(script.at_step());
    const auto awaited = reader.read({script.pid()}, 1, 0).awaited;
    script.next();
    if (awaited.empty()) return std::nullopt;
    return awaited.begin()->second.asked_at;
  };
  EXPECT_FALSE(asked_at()) << "it has asked only itself";
  const auto first = asked_at();
  EXPECT_TRUE(first);
  EXPECT_TRUE(asked_at() == first) << "to send more is no new request";
  EXPECT_FALSE(asked_at());
  EXPECT_FALSE(asked_at()) << "a quick reply, as of a database";
  EXPECT_TRUE(asked_at()) << "a request at once after a reply";
}

TEST(ProcessGroup, MappedWeightsAreNoAnonymousMemory) {
  const Script script(
      "import mmap, tempfile\nfile = tempfile.TemporaryFile()\nfile.truncate(1 << 26)\n"
      "weights = mmap.mmap(file.fileno(), 0)\nweights.find(b'x')\nstep()");
  ASSERT_TRUE(script.at_step());
  const GroupUsage usage = ProcessGroup(script.pid(), "", core::UnitKind::ByCommand).read(false);
  EXPECT_GT(usage.mapped_bytes, 60U << 20U);
  EXPECT_LT(usage.memory_bytes - usage.mapped_bytes, 30U << 20U);
}

TEST(StartRecipe, ItChangesWithAFlagOrTheModelButNotWithALog) {
  const store::TempFolder folder;
  const auto recipe = [&](const char* flag, int model_days, int log_seconds) {
    for (const auto& [name, age] :
         {std::pair("model", model_days * 86'400), std::pair("log", log_seconds)}) {
      static const auto kNow = std::filesystem::file_time_type::clock::now();
      std::ofstream(folder.file(name)) << "text";
      std::filesystem::last_write_time(folder.file(name), kNow - std::chrono::seconds(age));
    }
    return read_start_recipe({flag, "--model=" + folder.file("model"), folder.file("log")},
                             getpid(), std::chrono::hours(1));
  };
  EXPECT_EQ(recipe("-a", 1, 1), recipe("-a", 1, 2));
  EXPECT_NE(recipe("-a", 1, 1), recipe("-a", 2, 1));
  EXPECT_NE(recipe("-a", 1, 1), recipe("-b", 1, 1));
}

TEST(MainProcess, AKillIsSeenAsSoonAsItIsSent) {
  Script script("memory = b'x' * (1 << 26)\nstep()");
  MainProcess process = watch(script);
  EXPECT_EQ(process.poll(), Life::Alive);
  EXPECT_LE(process.began(), Loop::now());
  EXPECT_GT(process.began(), Loop::now() - std::chrono::minutes(5));
  kill(script.pid(), SIGKILL);
  process.poll();  // a kernel before 5.17 may not show the status yet
  EXPECT_NE(process.poll(), Life::Alive);
  EXPECT_TRUE(becomes([&] { return process.poll() == Life::Gone; }));
  EXPECT_EQ(process.wait_status(), SIGKILL);
  EXPECT_FALSE(MainProcess::open(script.pid()).has_value());
}

TEST(MainProcess, OneThatIsReapedBetweenPollsIsGoneWithoutAStatus) {
  Script script("step()");
  MainProcess process = watch(script);
  script.reap();
  EXPECT_EQ(process.poll(), Life::Gone);
  EXPECT_EQ(process.wait_status(), 0);
}

TEST(MainProcess, ItOutlivesItsMainThreadAndAnExecByAnotherThread) {
  const Script script(R"(
def rest():
  while open(f'/proc/{os.getpid()}/stat').read().split()[2] != 'Z': pass
  step()
  os.execv('/bin/sh', ['sh', '-c', 'printf .; head -c1 >/dev/null; exit 3'])
step()
threading.Thread(target=rest).start()
ctypes.CDLL(None).syscall({'x86_64': 60, 'aarch64': 93}[os.uname().machine], 0))");
  MainProcess process = watch(script);
  for (int step = 0; step < 2; ++step) {
    script.next();
    ASSERT_TRUE(script.at_step());
    for (int poll = 0; poll < 3; ++poll) EXPECT_EQ(process.poll(), Life::Alive) << step;
  }
  script.next();
  EXPECT_TRUE(becomes([&] { return process.poll() == Life::Gone; }));
  EXPECT_EQ(WEXITSTATUS(process.wait_status()), 3);
}

TEST(ProcessGroup, WithoutAControlGroupItReadsTheDescendants) {
  const Script script(R"(
child = os.fork()
if child == 0:
  ctypes.CDLL(None).prctl(1, signal.SIGKILL)
  while os.times().user < 0.05: pass
  os.kill(os.getpid(), signal.SIGSTOP)
os.waitpid(child, os.WUNTRACED)
plain = open('/dev/null')
step()
unknown = os.open('/dev/stdin', os.O_PATH | os.O_NOFOLLOW)
step())");
  ASSERT_TRUE(script.at_step());
  const ProcessGroup group(script.pid(), "no-such.service", core::UnitKind::System);
  const GroupUsage usage = group.read(/*with_details=*/true);
  EXPECT_EQ(usage.pids.size(), 2U);
  EXPECT_GE(usage.cpu, milliseconds(50));
  EXPECT_GT(usage.memory_bytes, 1'000'000U);
  EXPECT_TRUE(usage.stopped_cpu);
  EXPECT_FALSE(usage.has_engine);
  EXPECT_FALSE(usage.details.value().devices.other_device);
  EXPECT_FALSE(group.read(false).details.has_value());
  script.next();
  ASSERT_TRUE(script.at_step());
  EXPECT_TRUE(group.read(true).details.value().devices.other_device);
}

TEST(ProcessGroup, AnEngineIsKnownByTheNameOfItsProcess) {
  const Script script("ctypes.CDLL(None).prctl(15, b'VLLM::EngineCore')\nstep()");
  ASSERT_TRUE(script.at_step());
  EXPECT_TRUE(
      ProcessGroup(script.pid(), "no-such-id", core::UnitKind::Container).read(false).has_engine);
}

TEST(ProcessGroup, SoIsAFurtherRankOfVllm) {
  const Script script("ctypes.CDLL(None).prctl(15, b'VLLM::Worker_PP1')\nstep()");
  ASSERT_TRUE(script.at_step());
  EXPECT_TRUE(
      ProcessGroup(script.pid(), "no-such-id", core::UnitKind::Container).read(false).has_engine);
}

TEST(ProcessGroup, AnOlderOllamaIsAnEngineOnlyWithItsRunner) {
  const Script script(R"(
ctypes.CDLL(None).prctl(15, b'ollama')
step()
if os.fork() == 0:
  os.read(0, 1)
  os._exit(0)
step())");
  ASSERT_TRUE(script.at_step());
  const ProcessGroup group(script.pid(), "no-such.service", core::UnitKind::System);
  EXPECT_FALSE(group.read(false).has_engine);
  script.next();
  ASSERT_TRUE(script.at_step());
  EXPECT_TRUE(group.read(false).has_engine);
}

/// A script that becomes a process with this name and these arguments, which are a Python list.
std::string running_as(const std::string& name, const std::string& arguments) {
  return "os.execv(sys.executable, [sys.executable, '-Sc', 'import ctypes, os; "
         "ctypes.CDLL(None).prctl(15, b\"" +
         name + "\"); os.write(1, b\".\"); os.read(0, 1)'] + " + arguments + ")";
}

TEST(ProcessGroup, AClientWithoutItsContainerIsNotKnownToBeIdle) {
  const Script client(running_as("docker", "['run', 'image']"));
  ASSERT_TRUE(client.at_step());
  ProcessGroup group(client.pid(), "no-such.service", core::UnitKind::System);
  group.include({"another-container", getpid()});  // as after the reuse of a PID
  const GroupUsage usage = group.read(/*with_details=*/true);
  EXPECT_TRUE(usage.hidden_container);
  EXPECT_FALSE(usage.details.has_value());
  EXPECT_EQ(usage.pids, std::vector{client.pid()});
}

TEST(StartFiles, AModelIsMissingWhenItsLinkLeadsNowhere) {
  const store::TempFolder folder;
  std::filesystem::create_symlink(folder.file("blob"), folder.file("a.gguf"));
  Script engine(
      "os.chdir('" + folder.file("") + "')\n" +
      running_as("engine", "['-m', 'a.gguf', '--model', 'org/name', '--log', '/no/log']"));
  ASSERT_TRUE(engine.at_step());
  const RunningService service{.main = engine.pid()};
  EXPECT_EQ(missing_start_file(service), "the model " + folder.file("a.gguf") + " is missing");
  std::ofstream(folder.file("blob")) << "weights";
  EXPECT_EQ(missing_start_file(service), "");
  engine.reap();
  EXPECT_EQ(missing_start_file(service), std::nullopt);
}

TEST(StartFiles, TheUnitsNextCommandCountsWhereItRunsTheEngineItself) {
  const Script engine(running_as("engine", "['--model=/no/old']"));
  ASSERT_TRUE(engine.at_step());
  const auto with = [&](const std::vector<std::string>& command) {
    return missing_start_file({.command = command, .main = engine.pid()});
  };
  EXPECT_EQ(with({"/usr/bin/python3", "-m", "/usr/"}), "");
  EXPECT_EQ(with({"/usr/bin/python3", "-m", "/no/new"}), "the model /no/new is missing");
  EXPECT_EQ(with({"/usr/bin/python3", "-m", "/no/${MODEL}"}), "the model /no/old is missing");
  EXPECT_EQ(with({"/bin/sh", "start.sh"}), "the model /no/old is missing");
  EXPECT_EQ(with({"/no/python3"}), "the program /no/python3 is missing");
}

TEST(StartFiles, TheModelOfAShellsChildCountsButNotThatOfARoutersChild) {
  for (const std::string parent : {"bash", "ollama"}) {
    const Script script(
        "if os.fork() == 0:\n  while 'sleep' not in open(f'/proc/{os.getppid()}/comm').read(): "
        "pass\n  " +
        running_as("runner", "['-m', '/no/blob']") + "\nos.execv('/bin/sleep', ['" + parent +
        "', '600'])");
    ASSERT_TRUE(script.at_step());
    EXPECT_EQ(missing_start_file({.main = script.pid()}),
              parent == "bash" ? "the model /no/blob is missing" : "");
  }
}

TEST(ProcessGroup, AHealthCheckIsNoPartOfAContainerButAnEngineFromExecIs) {
  constexpr std::uint64_t kMiB = 1U << 20U;
  constexpr pid_t kShim = 9;
  const std::map<pid_t, GroupMember> members{
      {10, {kShim, kMiB}}, {11, {10, kMiB}},       // the first process, and its child
      {20, {kShim, kMiB}}, {21, {20, 12 * kMiB}},  // sh -c curl
      {30, {kShim, kMiB}}, {31, {30, 900 * kMiB}}, {32, {31, kMiB}}};  // sh, an engine, a compiler
  EXPECT_EQ(visitors_among(members, 10), (std::vector<pid_t>{20, 21}));
}

}  // namespace
}  // namespace fettle::io::watched_process_test
