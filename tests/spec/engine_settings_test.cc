// An engine's key and sleep, from its flags, variables and files.
#include "spec/engine_settings.h"

#include <gtest/gtest.h>

#include "spec/flag_values.h"

namespace fettle::spec::engine_settings_test {

using Texts = std::map<std::string, std::string>;

/// `host`: its variables by name, and its files by path.
EngineSettings settings_in(const std::string& command, const Texts& host = {},
                           SettingsFiles files = SettingsFiles::All) {
  const auto find = [host](const std::string& name) {
    return host.contains(name) ? host.at(name) : "";
  };
  return EngineSettings::of({.arguments = split(command, " "), .variable = find, .read_file = find},
                            builtin_engines(), files);
}

std::string key_in(const std::string& command, const Texts& host = {},
                   SettingsFiles files = SettingsFiles::All) {
  return settings_in(command, host, files).api_key().key;
}

constexpr const char* kSystemFile = "/etc/llama.cpp/config.ini";

TEST(EngineKey, ComesFromAFlagAVariableOrAFile) {
  EXPECT_EQ(key_in("llama-server --api-key a,b", {{"LLAMA_API_KEY", "c"}}), "a");
  EXPECT_EQ(key_in("env VLLM_API_KEY=a vllm serve m"), "a");
  EXPECT_EQ(key_in("llama-server", {{"LLAMA_ARG_API_KEY_FILE", "k"}, {"k", "# ours\n\na,b\r\nc"}}),
            "a,b");
  EXPECT_EQ(key_in("llama-server", {{kSystemFile, "api-key-file = k"}, {"k", "a"}}), "a");
  for (const char* yaml : {"api-key: a # ours", "api_key: [\"a\", b]", "api-key:\n  - a\n  - b",
                           "\xEF\xBB\xBF"
                           "api-key: 'a'\r"}) {
    EXPECT_EQ(key_in("vllm serve --config c.yaml", {{"c.yaml", yaml}}), "a") << yaml;
  }
}

TEST(EngineKey, IsNotThatOfAnotherEngine) {
  const Texts host{{"API_KEY", "a"}, {"VLLM_API_KEY", "b"}, {kSystemFile, "api-key = c"}};
  EXPECT_EQ(key_in("sglang serve", host), "");
  EXPECT_EQ(key_in("text-generation-launcher", host), "a");
  EXPECT_EQ(key_in("./llama-server.sh", host), "b");
}

TEST(EngineKey, ComesFromNoFileThatAUnitsUserCouldChoose) {
  const Texts host{{"k", "a"},
                   {"c.yaml", "api-key: a"},
                   {"HOME", "/h"},
                   {"/h/.config/llama.cpp/config.ini", "api-key = a"}};
  for (const char* command :
       {"llama-server", "./run --api-key-file k", "vllm serve --config c.yaml"}) {
    EXPECT_EQ(key_in(command, host), "a") << command;
    EXPECT_EQ(key_in(command, host, SettingsFiles::Fixed), "") << command;
  }
  EXPECT_EQ(key_in("llama-server", {{kSystemFile, "api-key = a"}}, SettingsFiles::Fixed), "a");
  EXPECT_EQ(settings_in("llama-server --api-key-file gone").api_key().source, "--api-key-file");
}

TEST(EngineSleep, IsSetByAFlagOrAFile) {
  const Texts host{{kSystemFile, "sleep-idle-seconds = 60"}};
  EXPECT_TRUE(settings_in("llama-server --sleep-idle-seconds 5").sleeps());
  EXPECT_TRUE(settings_in("llama-server", host).sleeps());
  EXPECT_FALSE(settings_in("llama-server --sleep-idle-seconds -1", host).sleeps());
  EXPECT_FALSE(settings_in("vllm serve m", host).sleeps());
}

}  // namespace fettle::spec::engine_settings_test
