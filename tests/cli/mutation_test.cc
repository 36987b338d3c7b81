// Damaged input never crashes setup, and never makes it propose a file that the daemon refuses.
#include <gtest/gtest.h>

#include "base/rng.h"
#include "cli/setup/listeners.h"
#include "core/model/allow.h"
#include "site.h"

namespace fettle::cli::setup::mutation_test {

constexpr std::uint64_t kSeeds = 400;

std::string mutated(std::string text, Rng& rng) {
  static const Words kPieces{
      "\"",        "'",          "\\",          "\\n",    "#",    ": ",
      "}",         "[",          "*",           "${X}",   " ",    "\nno\n",
      "\nserver ", "\nbackend ", "\ndefaults ", " from ", "null", std::string(70, 'a')};
  for (auto count = rng.between(1, 6); count > 0; --count) {
    const std::size_t at = rng.between(0, text.size());
    const auto how = rng.between(0, 3);
    if (how == 0) text.erase(at, rng.between(1, 12));
    if (how == 1) text.insert(at, 1, static_cast<char>(rng.next()));
    if (how == 2) text.insert(at, kPieces[rng.between(0, kPieces.size() - 1)]);
    if (how == 3) text.insert(at, text.substr(rng.between(0, text.size()), 80));
  }
  return text;
}

TEST(SetupMutation, EveryProposalIsValidAndKeepsTheModelsName) {
  std::string config;
  for (const std::string& line : split(recommended(), "\n")) {
    if (!line.contains('#')) config += line + "\n";
  }
  std::uint64_t proposed = 0;
  for (std::uint64_t seed = 0; seed < kSeeds; ++seed) {
    Rng rng(seed);
    const std::string state = rng.chance(50) ? mutated(kServersState, rng) : "";
    Found found = site(mutated(config, rng), state);
    found.host_name = mutated("gpu1", rng);
    const std::string model = ascii(mutated("Qwen/Qwen3-32B", rng)).substr(0, 200);
    for (auto& [address, asked] : found.servers) {
      asked.identity.model = model;
      asked.identity.needs_key = rng.chance(20);
      asked.local = rng.chance(70);
      if (!asked.local || rng.chance(20)) asked.unit.clear();
      // site() makes it of the server's name. Setup takes only valid ones from the host.
      if (!core::is_unit(asked.unit)) asked.unit.clear();
    }
    const auto plan = make_plan(found, {});
    if (!plan && plan.error().code == Code::NotFound) continue;
    ASSERT_TRUE(plan) << seed << ": " << plan.error().what;
    ASSERT_EQ(plan->obstacle, "") << seed;
    const core::ServiceSpec& service = plan->spec->services.at(0);
    ASSERT_EQ(service.model.id, service.nodes.size() == 1 ? "" : model) << seed;
    ++proposed;
  }
  EXPECT_GT(proposed, kSeeds / 2);
}

TEST(SetupMutation, DamagedAnswersAndTablesGiveOnlyCleanValues) {
  const Answers whole = recorded("tgi");
  for (std::uint64_t seed = 0; seed < kSeeds; ++seed) {
    Rng rng(seed);
    Answers answers = whole;
    for (auto& [path, answer] : answers) answer.body = mutated(answer.body, rng);
    const std::string model = identify(answers).model;
    ASSERT_EQ(model, ascii(model)) << seed;
    const std::string unit = unit_in(mutated("0::/system.slice/vllm@chat-a.service\n", rng));
    ASSERT_TRUE(unit.empty() || core::is_unit(unit)) << seed;
    for (const auto& [inode, address] : parse_listening(mutated(kTcpTable, rng))) {
      ASSERT_TRUE(core::is_host(address.host, true)) << seed;
    }
  }
}

}  // namespace fettle::cli::setup::mutation_test
