#include "probes/slots/runners.h"

#include <sys/socket.h>

#include <algorithm>
#include <charconv>
#include <string>
#include <utility>

#include "base/llama_command.h"
#include "io/host/network_of.h"
#include "io/host/proc_files.h"
#include "io/loop/files.h"

namespace fettle::probes {

std::optional<Runner> parse_runner(std::string_view command) {
  const std::vector<std::string_view> words = io::split_at(command, '\0');
  const auto has = [&](std::string_view flag) { return std::ranges::count(words, flag) > 0; };
  const auto number_after = [&](std::string_view flag) {
    std::uint16_t number = 0;
    const auto at = std::ranges::find(words, flag);
    if (words.end() - at > 1) std::from_chars(at[1].data(), at[1].data() + at[1].size(), number);
    return number;
  };
  if (words.size() < 2 || !has("--port")) return std::nullopt;
  if (words[1] == "runner") return Runner{};
  if (!is_llama_server(words[0], words[1])) return std::nullopt;
  if (has("--sleep-idle-seconds") || has("--no-slots")) return Runner{};
  Runner runner{.port = number_after("--port"), .multimodal = has("--mmproj")};
  if (const std::uint16_t batch = number_after("-b"); batch > 0) runner.batch_tokens = batch;
  if (const auto model = std::ranges::find(words, "--model"); words.end() - model > 1)
    runner.file = model[1];
  return runner;
}

Result<Runners> find_runners(const std::vector<pid_t>& pids) {
  constexpr std::size_t kCommandBytesMax = std::size_t{128} * 1024, kRunnersMax = 32;
  Runners runners;
  for (const pid_t pid : pids) {
    const auto command =
        io::read_file("/proc/" + std::to_string(pid) + "/cmdline", kCommandBytesMax);
    std::optional<Runner> runner = parse_runner(command.value_or(""));
    if (!runner) continue;
    if (runner->port == 0) return fail(Code::NotFound, "its runner shows no progress");
    if (runners.size() == kRunnersMax) return fail(Code::Refused, "it has more than 32 runners");
    FETTLE_TRY(runner->socket, io::socket_in_network_of(pid, AF_INET, SOCK_STREAM, 0));
    runners.emplace(pid, *std::move(runner));
  }
  return runners;
}

}  // namespace fettle::probes
