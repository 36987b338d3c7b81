// A model on several hosts: the roles in commands, what setup writes, and what `join` adds.
#include <gtest/gtest.h>

#include "base/text.h"
#include "cli/setup/parts/host_parts.h"
#include "cli/setup/plan.h"
#include "spec/edit/joining_host.h"

namespace fettle::cli::setup::parts_test {

using Kind = spec::PartRole::Kind;
using Hosts = std::set<std::string>;

/// On the host 10.0.0.1.
std::optional<spec::PartRole> role(const std::string& command, const Hosts& clients = {}) {
  return spec::role_of({
      .arguments = split(command, " "),
      .variable =
          [&](const std::string&) { return command.contains("by-variable") ? "gpu7:1" : ""; },
      .read_file = [](const std::string&) { return "nnodes: 4\nnode_rank: \"3\"  # last\n"; },
      .remote_address =
          [](const std::string& host) { return has({"10.0.0.1", "localhost"}, host) ? "" : host; },
      .clients = [&](std::uint16_t) { return clients; },
  });
}

TEST(PartRoles, ARankNamesItsHead) {
  for (const char* command :
       {"/venv/bin/python3 /venv/bin/vllm serve m --nnodes 2 --node-rank 1 --master-addr gpu9",
        "vllm serve m -n 2 --node_rank=1 --master_addr=gpu9 --headless",
        "python -u -m sglang.launch_server --nnodes 2 --node-rank 1 --dist-init-addr gpu9:5000"}) {
    const spec::PartRole found = role(command).value();
    EXPECT_EQ(found.kind, Kind::Rank) << command;
    EXPECT_EQ(found.ranks, 2U) << command;
    EXPECT_EQ(found.other_hosts, Hosts{"gpu9"}) << command;
  }
  EXPECT_EQ(role("vllm serve --config a.yaml").value().ranks, 4U);
  EXPECT_EQ(role("vllm serve --config a.yaml").value().kind, Kind::Rank);
}

TEST(PartRoles, OtherCommandsAreNoWorkers) {
  EXPECT_FALSE(role("docker run image vllm serve m --nnodes 2 --node-rank 1"));
  EXPECT_FALSE(role("torchrun --nnodes 2 --node-rank 1 train.py"));
  EXPECT_FALSE(role(""));
  EXPECT_EQ(role("llama-server -n 2 -r 1").value().ranks, 0U);
  EXPECT_EQ(role("vllm serve m --nnodes x --node-rank").value().kind, Kind::Server);
  EXPECT_EQ(role("vllm serve m -n 2 -r 1 --data-parallel-external-lb").value().kind, Kind::Server);
}

std::string unlisted(const std::vector<std::optional<spec::PartRole>>& found, const Words& hosts) {
  std::vector<spec::PartRole> roles;
  std::vector<core::PartSpec> listed;
  roles.reserve(found.size());
  listed.reserve(hosts.size());
  for (const auto& one : found) roles.push_back(one.value());
  for (const std::string& host : hosts) listed.push_back({host, "a.service"});
  return spec::unlisted_parts(roles, listed);
}

TEST(PartRoles, AHeadLacksPartsUntilAllAreListed) {
  EXPECT_EQ(unlisted({role("vllm serve m --nnodes 1")}, {"a"}), "");
  EXPECT_EQ(unlisted({role("vllm serve m --nnodes 3")}, {"a", "b"}), "its command names 3 hosts");
  EXPECT_EQ(unlisted({role("vllm serve m --nnodes 3")}, {"a", "b", "c"}), "");
  const auto head = role("llama-server --rpc gpu2:50052,gpu2:50053,gpu3:50052");
  EXPECT_EQ(unlisted({head}, {"a", "b", "b"}), "its command names workers at gpu2, gpu3");
  EXPECT_EQ(unlisted({head}, {"a", "b", "c"}), "");
  EXPECT_EQ(unlisted({role("llama-server by-variable")}, {"a"}),
            "its command names workers at gpu7");
  const auto local = role("llama-server --rpc localhost:6000");
  EXPECT_NE(unlisted({local, role("rpc-server")}, {"a"}), "");
  EXPECT_EQ(unlisted({local, role("ggml-rpc-server -p 6000")}, {"a"}), "");
}

TEST(PartRoles, DataParallelRanksOnOtherHostsAreParts) {
  const auto head = role("vllm serve m --data-parallel-size 4 --data-parallel-size-local 2");
  const auto worker = role("vllm serve m --headless -dp 4 -dpl 2 -dpr 2 -dpa gpu9");
  EXPECT_EQ(worker.value().kind, Kind::Rank);
  EXPECT_EQ(worker.value().other_hosts, Hosts{"gpu9"});
  EXPECT_EQ(unlisted({head}, {"a"}), "its command runs only some of its data-parallel ranks");
  EXPECT_NE(unlisted({role("vllm serve m -dp 4 -dpl 0")}, {"a"}), "");
  EXPECT_EQ(unlisted({head}, {"a", "b"}), "");
  for (const char* whole : {"vllm serve m -dp 4", "vllm serve m -dp 4 -dpl 4",
                            "vllm serve m -dp 4 -dpl 2 -dpr 2", "vllm serve m -dp 2 -dpl 1 -dpn 0"})
    EXPECT_EQ(unlisted({role(whole)}, {"a"}), "") << whole;
  const spec::PartRole local = role("vllm serve m --headless -dp 4 -dpl 2").value();
  EXPECT_TRUE(spec::works_with(head.value(), local));
  EXPECT_FALSE(spec::works_with(role("vllm serve other").value(), local));
}

constexpr const char* kWithRay = "vllm serve m --distributed-executor-backend ray";
constexpr const char* kRaylet = "/venv/ray/raylet --gcs-address=10.0.0.1:6379";

TEST(PartRoles, RayOnOneHostInTheEnginesOwnUnitIsNoFurtherPart) {
  EXPECT_EQ(unlisted({role(kWithRay), role(kRaylet)}, {"a"}), "");
  EXPECT_EQ(
      unlisted({role(kWithRay), role("raylet --gcs-address=172.17.0.2:1", {"172.17.0.2"})}, {"a"}),
      "");
  EXPECT_EQ(unlisted({role(kWithRay)}, {"a"}), "it computes in Ray");
  EXPECT_EQ(unlisted({role(kWithRay), role(kRaylet, {"10.0.0.2"})}, {"a", "a"}),
            "its Ray also runs at 10.0.0.2");
}

const core::Address kAddress{"10.0.0.1", 8000};

/// A host whose server has the unit `vllm.service`. `commands`: by unit.
Found host_with(const std::map<std::string, std::string>& commands, const Options& options = {}) {
  Found found{.host_name = "gpu1", .loose = {kAddress}};
  found.servers[kAddress] = {{true, "vllm", "it says so", "qwen"}, true, "vllm.service"};
  std::vector<PartProcess> processes;
  processes.reserve(commands.size());
  for (const auto& [unit, command] : commands)
    processes.push_back({role(command).value(), 7, unit});
  assign_parts(processes, options, found);
  return found;
}

TEST(SetupOfParts, GivesAHeadItsOwnPartAndSaysHowToAddTheOthers) {
  const Plan plan = make_plan(host_with({{"vllm.service", "vllm serve m --nnodes 2"}}), {}).value();
  EXPECT_EQ(plan.spec.value().services.at(0).nodes.at(0).parts,
            (std::vector<core::PartSpec>{{"gpu1", "vllm.service"}}));
  EXPECT_TRUE(joined(plan.notes).contains("`fettle join` adds its unit"));
  EXPECT_FALSE(host_with({{"vllm.service", "vllm serve m"}}).servers.at(kAddress).has_parts);
}

TEST(SetupOfParts, TakesRayOnlyAfterAConfirmation) {
  const std::map<std::string, std::string> commands{{"vllm.service", kWithRay},
                                                    {"container/ray", kRaylet}};
  const Plan without = make_plan(host_with(commands), {}).value();
  EXPECT_EQ(without.spec.value().services.at(0).nodes.at(0).parts.size(), 1U);
  EXPECT_FALSE(without.member.allow.contains("containers"));
  EXPECT_TRUE(joined(without.notes).contains("--with-ray"));
  const Plan with = make_plan(host_with(commands, {.with_ray = true}), {}).value();
  EXPECT_EQ(with.spec.value().services.at(0).nodes.at(0).parts.at(1).unit, "container/ray");
  EXPECT_EQ(with.member.allow.at("containers"), Words{"ray"});
  const std::map<std::string, std::string> worker{{"ray.service", "raylet --gcs-address=gpu9:1"}};
  EXPECT_TRUE(host_with(worker).workers.empty());
  EXPECT_EQ(host_with(worker, {.with_ray = true}).workers.size(), 1U);
}

TEST(SetupOfParts, AWorkersPortIsNoNode) {
  const Found found = host_with({{"vllm.service", "vllm serve m -n 2 -r 1 --master-addr gpu9"}});
  EXPECT_EQ(found.workers.size(), 1U);
  EXPECT_TRUE(
      make_plan(found, {}).error().what.contains("a worker of a model on another host (gpu9)"));
}

constexpr const char* kPlain = R"(      - name: plain  # by hand
        address: 10.0.0.1:8000
        host: gpu1
        container: ai/vllm
        gpus: ["0", "1"]
)";
constexpr const char* kHead =
    "      - {name: big, address: \"10.0.0.3:8000\", parts: [{host: gpu3, unit: a.service}]}\n";
constexpr const char* kOtherHead =
    "      - {name: huge, address: \"10.0.0.4:8000\", parts: [{host: gpu4, unit: a.service}]}\n";

std::string spec_with(const std::string& nodes) {
  return "version: 2\nservices:\n  - name: chat\n    engine: vllm\n    nodes:\n" + nodes;
}

Result<core::Admission> join(const std::string& spec, const std::string& head,
                             const std::string& member = "gpu2", const std::string& part_of = "") {
  return spec::edit::admit_host(
      {{"s.yaml", spec}},
      {.member = member, .workers = {{"vllm", "rank.service", {head}, 2}}, .part_of = part_of},
      {"gpu1"});
}

TEST(JoinOfParts, AddsAWorkerOnceToTheNodeAtItsHeadsAddress) {
  const core::Admission first = join(spec_with(std::string(kPlain) + kHead), "10.0.0.1").value();
  const std::vector<core::PartSpec> parts{{"gpu1", "container/ai/vllm", {"0", "1"}},
                                          {"gpu2", "rank.service"}};
  EXPECT_EQ(first.spec.services.at(0).nodes.at(0).parts, parts);
  EXPECT_TRUE(first.files[0].text.contains("# by hand"));
  const core::Admission second = join(first.files[0].text, "10.0.0.1").value();
  EXPECT_EQ(second.files[0].text, first.files[0].text);
  EXPECT_EQ(second.parts.size(), 1U);
}

TEST(JoinOfParts, AtAnotherNetworkItTakesTheOnlyHeadThatLacksAWorker) {
  const core::Admission first =
      join(spec_with(std::string(kPlain) + kHead), "192.168.100.3").value();
  EXPECT_EQ(first.parts.at(0).node, "big");
  const core::Admission further = join(first.files[0].text, "192.168.100.9", "gpu5").value();
  EXPECT_TRUE(further.parts.empty());
  EXPECT_TRUE(further.notes.at(0).contains("no node is known as its head"));
}

TEST(JoinOfParts, TheOperatorChoosesAmongSeveralHeads) {
  const std::string spec = spec_with(std::string(kHead) + kOtherHead);
  const core::Admission open = join(spec, "192.168.100.3").value();
  EXPECT_EQ(open.files[0].text, spec);
  EXPECT_TRUE(open.notes.at(0).contains("big, huge. Choose with --part-of"));
  EXPECT_EQ(join(spec, "192.168.100.3", "gpu2", "huge").value().parts.at(0).node, "huge");
  EXPECT_EQ(join(spec, "10.0.0.3", "gpu2", "tiny").error().what, "the spec has no node named tiny");
}

TEST(JoinOfParts, AHeadThatCannotBeRestartedGetsNoParts) {
  const std::string spec = spec_with("      - {name: far, address: \"10.0.0.1:8000\"}\n");
  EXPECT_TRUE(join(spec, "10.0.0.1").value().notes.at(0).contains("far has no `unit`"));
}

TEST(JoinOfParts, AJoiningHeadGetsItsOwnPartsOnce) {
  const core::HostOffer offer{.member = "gpu2",
                              .servers = {{.address = {"10.0.0.2", 8000},
                                           .traits = {"llamacpp"},
                                           .unit = "head.service",
                                           .has_parts = true,
                                           .further_parts = {"rpc.service"}}}};
  const auto first =
      spec::edit::admit_host({{"s.yaml", spec_with(kHead)}}, offer, {"gpu1"}).value();
  EXPECT_EQ(first.spec.services.at(1).nodes.at(0).parts.size(), 2U);
  const auto second = spec::edit::admit_host(first.files, offer, {"gpu1"}).value();
  EXPECT_EQ(second.files[0].text, first.files[0].text);
  EXPECT_EQ(second.parts.size(), 1U);  // so that an interrupted join still allows it
}

}  // namespace fettle::cli::setup::parts_test
