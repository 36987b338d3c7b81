// Every action that a host does must answer exactly once, in time, and never from within start().
// It must be silent once it is destroyed, and what it takes must be documented.
#include <gtest/gtest.h>

#include "actions/action.h"
#include "core/model/declared.h"
#include "directors/director.h"
#include "tests/probes/bad_server.h"
#include "tests/support/heard_once.h"
#include "tests/support/some_options.h"

namespace fettle::actions::contract_test {
namespace {

class ActionContract : public ::testing::TestWithParam<core::KindSpec> {
 protected:
  /// Of a host that allows all of it.
  core::Task task(const BadServer& server) {
    const std::string place = "127.0.0.1:" + std::to_string(server.port());
    core::Task task;
    task.action = GetParam().name;
    task.input = core::some_options(GetParam(), place);
    task.input["node"] = std::string("some");
    if (moves_traffic(GetParam().means.does)) {
      const core::KindSpec& director = directors::kinds().front();
      task.input.merge(core::some_options(director, place));
      task.input["director"] = director.name;
      task.input["server"] = std::string("some");
      allow_[director.allow] = {place};
    }
    const std::string used = core::used_on_host(GetParam(), task.input);
    const bool url = task.input.contains("url");
    if (url) task.input["url"] = "http://" + place + "/";
    if (!used.empty()) allow_[GetParam().allow] = {url ? "127.0.0.0/8" : used};
    return task;
  }
  std::unique_ptr<Action> action() { return *make(GetParam().name, context_); }

  io::Loop loop_;
  io::Resolver resolver_{loop_};
  io::Worker files_{"files"};
  core::AllowList allow_;
  Door door_{loop_, files_, allow_};
  ActionContext context_{loop_, allow_, door_, resolver_, files_};
};

TEST_P(ActionContract, IsDocumentedAndBounded) { EXPECT_EQ(core::undocumented(GetParam()), ""); }

TEST_P(ActionContract, AnswersOnceHoweverTheOtherSideBehaves) {
  for (const auto& [name, treat] : bad_treatments()) {
    SCOPED_TRACE(name);
    const BadServer server(treat);
    const core::Task one = task(server);
    const auto acts = action();
    const auto result = heard_once<core::TaskResult>(
        loop_, [&](auto done) { acts->start(one, kContractTime, std::move(done)); });
    EXPECT_NE(result.state, core::TaskState::Open);
  }
}

TEST_P(ActionContract, WhatItsHostDoesNotAllowIsRefused) {
  const BadServer server([](BadServer::Peer& peer, int) { peer.hold(); });
  const core::Task one = task(server);
  if (allow_.empty()) {
    EXPECT_EQ(GetParam().allow, "") << "an option must say what it uses: on_host";
    return;
  }
  allow_.clear();
  const auto acts = action();
  const auto result = heard_once<core::TaskResult>(
      loop_, [&](auto done) { acts->start(one, kContractTime, std::move(done)); });
  EXPECT_EQ(result.state, core::TaskState::Refused) << result.text;
}

TEST_P(ActionContract, IsSilentOnceItIsDestroyed) {
  const BadServer server([](BadServer::Peer& peer, int) { peer.hold(); });
  const core::Task one = task(server);
  hears_nothing(loop_, action(),
                [&](Action& acts, auto done) { acts.start(one, kContractTime, done); });
}

std::vector<core::KindSpec> of_hosts() {
  std::vector<core::KindSpec> found = kinds();
  std::erase_if(found, [](const core::KindSpec& kind) { return by_engine(kind.means.does); });
  return found;
}

INSTANTIATE_TEST_SUITE_P(Kinds, ActionContract, ::testing::ValuesIn(of_hosts()),
                         [](const auto& one) {
                           std::string name = one.param.name;
                           std::ranges::replace(name, '.', '_');
                           return name;
                         });

}  // namespace
}  // namespace fettle::actions::contract_test
