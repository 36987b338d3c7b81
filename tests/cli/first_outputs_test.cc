// What `fettle setup` prints, and the errors of the gateway, as tests/cli/outputs has them.
#include "cli/setup/report.h"
#include "gateway/rules/refusal.h"
#include "tests/cli/golden.h"

namespace fettle::cli::setup::first_outputs_test {

const core::Address kUnitAddress{"127.0.0.1", 8000};

Found host_with_unit() {
  Found found{
      .host_name = "gpu1", .loose = {kUnitAddress}, .gpus = {"NVIDIA L40S"}, .ports = {8000}};
  const UnitFiles files{"vllm.service",
                        {{"/etc/systemd/system/vllm.service",
                          "[Service]\nExecStart=/opt/vllm/bin/vllm serve Qwen/Qwen3-32B --host "
                          "127.0.0.1 --port 8000\n"}}};
  found.servers[kUnitAddress] = {{true, "vllm", "it says so", "Qwen/Qwen3-32B"}, true, files.name};
  found.units.by_name[files.name] = {.files = files, .listening = {kUnitAddress}};
  found.units.program = "/usr/bin/fettle";
  found.units.host.read_file = [](const std::string&) { return ""; };
  found.units.host.output_of = [](const Words&) { return ""; };
  return found;
}

/// An operator runs it at a terminal, and agrees.
void record_setup(const std::string& file, const Found& found) {
  const Options options{.receiver = "http://pager/", .recommends = true};
  const Plan plan = make_plan(found, options).value();
  ASSERT_EQ(plan.obstacle, "");
  const std::string text = golden::printed([&] {
    print_found(found, plan, Shown::Effects);
    print_plan(plan, {}, Shown::Effects);
    std::puts("[It asks, and writes the files.]");
    print_next_steps(plan, false, Shown::Effects);
  });
  golden::expect_as_recorded(file, "$ sudo fettle setup --receiver URL\n" + text);
}

TEST(SetupOutput, ForAUnit) { record_setup("setup_unit", host_with_unit()); }

TEST(SetupOutput, ForAUnitBesideAComposeEngine) {
  Found found = host_with_unit();
  const core::Address address{"127.0.0.1", 11434};
  found.loose.push_back(address);
  found.ports.insert(address.port);
  found.servers[address] = {
      .identity = {true, "ollama", "it says so"}, .local = true, .container = "ai/ollama"};
  record_setup("setup_unit_and_compose", found);
}

TEST(GatewayErrors, SayWhatHappenedAndWhatToDo) {
  using namespace gateway;
  std::vector<Refusal> all;
  for (const Lost why :
       {Lost::NoServer, Lost::Shutdown, Lost::NotContinuable, Lost::Unproven, Lost::NotRepeatable,
        Lost::TwoDeaths, Lost::Attempts, Lost::ServerError, Lost::Fatal, Lost::Ended})
    all.push_back(refusal_for(why));
  all.insert(all.end(), {refusal_for_stop(std::nullopt), refusal_for_stop(std::chrono::minutes(20)),
                         refusal_for_maintenance(), refusal_for_memory(),
                         refusal_for_evicted_request(), refusal_for_overlong_request()});
  std::string text = "The status, `code` and `message` that a client gets.\n\n";
  for (const Refusal& one : all)
    text += std::to_string(one.status) + " " + std::string(one.code) + ": " + one.message + "\n";
  golden::expect_as_recorded("gateway_errors", text);
}

}  // namespace fettle::cli::setup::first_outputs_test
