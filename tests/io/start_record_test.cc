// The record of a good start, and what it shows once a later start fails.
#include <gtest/gtest.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <filesystem>
#include <fstream>

#include "io/host/engine_flags.h"
#include "io/host/start_reader.h"
#include "io/loop/files.h"
#include "tests/store/temp_folder.h"

namespace fettle::io::start_record_test {
namespace {

using Names = std::set<std::string>;

class GoodStart : public testing::Test {
 protected:
  GoodStart() {
    write("proc/sys/kernel/osrelease", "6.8\n");
    write("sys/module/nvidia/version", "570\n");
    write("sys/bus/pci/devices/1/class", "0x030200\n");
    write("sys/bus/pci/devices/2/class", "0x030200\n");
    write("sys/bus/pci/devices/3/class", "0x020000\n");
  }
  std::string write(const std::string& name, const std::string& text) {
    const std::filesystem::path path = folder.file(name);
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path) << text;
    return path;
  }
  void remove(const std::string& name) { std::filesystem::remove_all(folder.file(name)); }
  /// By way of the file, as after a reboot.
  void serve() {
    stored = GoodStarts{{read_good_start(source, getpid()).value()}}.text();
    good = GoodStarts::parse(stored).value().records.at(0);
    EXPECT_EQ(changes(), "");
  }
  std::string changes() { return read_changes(good, source); }

  store::TempFolder folder;
  StartSource source{.root = folder.file("")};
  std::string stored;
  StartRecord good;
};

}  // namespace

TEST_F(GoodStart, AReplacedModelChangesTheHashOfTheEnginesFlags) {
  std::array<std::string, 6> words{"tail", "-qf", "--", "/dev/null", "-m", write("m.gguf", "")};
  std::vector<char*> argv;
  argv.reserve(words.size() + 1);
  for (std::string& word : words) argv.push_back(word.data());
  argv.push_back(nullptr);
  pid_t pid = 0;
  ASSERT_EQ(posix_spawnp(&pid, "tail", nullptr, nullptr, argv.data(), environ), 0);
  std::optional<std::uint64_t> before;
  for (int i = 0; i < 10'000 && !(before = read_program_hash(pid)); ++i) usleep(1000);
  const auto program = [&] { return read_program_hash(pid).value_or(0); };
  const std::uint64_t first = program();
  EXPECT_EQ(program(), first);
  std::filesystem::last_write_time(
      words.back(), std::filesystem::last_write_time(words.back()) + std::chrono::hours(1));
  EXPECT_NE(program(), first);
  kill(pid, SIGKILL);
  waitpid(pid, nullptr, 0);
}

TEST_F(GoodStart, NamesEachChangeOfTheHost) {
  serve();
  remove("sys/bus/pci/devices/3");
  EXPECT_EQ(changes(), "");
  remove("sys/bus/pci/devices/2");
  EXPECT_EQ(changes(), "the GPUs have changed");
  serve();
  write("sys/module/nvidia/version", "580\n");
  EXPECT_EQ(changes(), "the GPU driver has changed");
  write("proc/sys/kernel/osrelease", "6.9\n");
  remove("sys/module/nvidia");
  EXPECT_EQ(changes(), "the kernel has changed, and the GPU driver is no longer loaded");
}

TEST_F(GoodStart, WhatIsNotKnownIsNoChange) {
  source.command = {"/bin/engine", "--fast", "-m", "/a.gguf"};
  serve();
  const StartSource known = std::exchange(source, {.root = folder.file("hidden")});
  EXPECT_EQ(changes(), "");
  serve();
  source = known;
  EXPECT_EQ(changes(), "");
}

TEST_F(GoodStart, HasTheNamesOfFlagsAndNoValue) {
  source.command = {
      "/bin/sh", "-c",
      "KEY=hush1 engine --api-key --hush2 --ctx=hush3 -phush4 -ngl -1 -p 'a --hush5'"};
  serve();
  EXPECT_EQ(good.flags, (Names{"--api-key", "--ctx", "-ngl", "-p"}));
  EXPECT_FALSE(stored.contains("hush")) << stored;
  source.command.back() = "engine --api-key other --ctx 9 -p x --fast --wide";
  EXPECT_EQ(changes(), "the flags `--fast` and `--wide` are new, and the flag `-ngl` is gone");
  for (int i = 0; i < 50; ++i) source.command.push_back("--flag-" + std::to_string(i));
  EXPECT_EQ(changes(), "the flags have changed");
}

TEST_F(GoodStart, SeesAReplacedProgramWithoutItsProcess) {
  source.command = {write("engine", "1"), "-m", "a.gguf"};
  serve();
  write("engine", "22");
  EXPECT_EQ(changes(), "the program has changed");
  source.command.back() = "b.gguf";
  EXPECT_EQ(changes(), "the program and the model's file have changed");
}

TEST_F(GoodStart, OfAMovedUnitIsThatOfItsOwnCommand) {
  source.command = {"/bin/sh", "-c", R"("$0" exec-unit && exec)", "fettle", "/old", "--copy"};
  source.unit_files = {write("unit", "[Service]\nExecStart=-/bin/engine \\\n# --no\n  --a 1\n"),
                       write("moved", "ExecStart=\nExecStart=/bin/sh -c '$0 exec-unit $@' --b\n")};
  serve();
  write("unit", "[Service]\nExecStart=/bin/engine --a 2 --c\n");
  EXPECT_EQ(changes(), "the flag `--c` is new");
}

TEST_F(GoodStart, OfAContainerHasItsImageAndItsMountedModel) {
  write("models/a/1.safetensors", "1");
  source.container = StartedContainer{.image_id = "1",
                                      .command = {"vllm", "serve", "/in/a"},
                                      .mounts = {{"/i", "/no"}, {"/in", folder.file("models")}}};
  serve();
  write("models/a/cache.lock", "1");
  source.container->image_id = "2";
  EXPECT_EQ(changes(), "the image has changed");
  write("models/a/1.safetensors", "22");
  EXPECT_EQ(changes(), "the image and the model's file have changed");
}

TEST_F(GoodStart, OfAUnitWithAContainerFollowsTheNameOfItsImage) {
  source.command = {"/usr/bin/docker", "run", "--rm", "--name", "vllm", "org/vllm"};
  source.container = StartedContainer{.image = "docker.io/org/vllm:latest", .image_id = "1"};
  serve();
  source.container.reset();
  EXPECT_EQ(changes(), "");
  source.image_id = "2";
  EXPECT_EQ(changes(), "the image has changed");
  source.image_id = "1";
  EXPECT_EQ(changes(), "");
  source.command.back() = "org/vllm:next";
  EXPECT_EQ(changes(), "the image has changed");
}

TEST(GoodStarts, AFileOfFormat1Opens) {
  const std::string text = read_file("tests/io/data/good-starts.1", GoodStarts::kBytesMax).value();
  const StartRecord good = GoodStarts::parse(text).value().records.at(0);
  EXPECT_EQ(good.unit, "llama.service");
  StartRecord now = good;
  now.facts[StartRecord::kKernel] = "7";
  now.flags.value().erase("-m");
  now.files.at(0).stamp = "1 1.0";
  EXPECT_EQ(changes_between(good, now),
            "the program and the kernel have changed, and the flag `-m` is gone");
}

TEST(GoodStarts, ADamagedFileIsNamed) {
  const store::TempFolder folder;
  EXPECT_TRUE(read_good_starts(folder.file("")).value().records.empty());
  const auto error_of = [&](const std::string& text) {
    std::ofstream(folder.file("good-starts")) << text;
    return read_good_starts(folder.file("")).error().what;
  };
  for (const std::string text : {"", "\xff", "[]", R"({"format":1,"starts":[{"node":7}]})"})
    EXPECT_TRUE(error_of(text).contains("good-starts is ignored: it is damaged")) << text;
  EXPECT_TRUE(error_of(R"({"format":2})").contains("a newer format"));
}

TEST(GoodStarts, KeepsTheNewestRecordOfEachUnitUpToItsBound) {
  GoodStarts starts;
  for (std::size_t i = 0; i < GoodStarts::kRecordsMax; ++i) starts.add({.node = std::to_string(i)});
  starts.add({.node = "0", .life = "second"});
  starts.add({.node = "new"});
  EXPECT_EQ(starts.records.size(), GoodStarts::kRecordsMax);
  EXPECT_EQ(starts.find("1", ""), nullptr);
  EXPECT_EQ(starts.find("0", "")->life, "second");
}

}  // namespace fettle::io::start_record_test
