// The canary's agreement check, against captures of llama.cpp and Ollama.
#include "probes/canary/result_check.h"

#include <algorithm>
#include <set>

#include "probes/canary/output_reader.h"
#include "tests/probes/canary_fixture.h"

namespace fettle::probes {
namespace result_check_test {

using core::Outcome;

constexpr const char* kCompletions = "POST /v1/completions";

class ResultCheckTest : public CanaryTest {
 protected:
  ResultCheckTest() {
    options_["depth.tokens_per_hour"] = std::int64_t{0};
    hints_.kind = core::RequestKind::Chat;
    context_.agreement = [this](const std::string&) { return agreement_; };
  }

  /// Its first result has become its past.
  Node& known(const std::string& engine) {
    Node& one = node(engine, "ready");
    one.replay(engine, "logprobs");
    // The captured stream loaded the model, which a canary would take for a reload of its own.
    if (engine == "ollama") one.on("POST /api/chat", one.response_to({"POST /api/generate"}));
    const Look first = probe(one);
    EXPECT_EQ(first.outcome, Outcome::Pass) << first.detail;
    agreement_.references = {{.own = first.agreement.result}};
    one.requests.clear();
    return one;
  }
  /// Beyond the canary's own two.
  static std::size_t questions(Node& one) { return one.take_questions().size() - 2; }

  core::AgreementHints agreement_{.enabled = true};
};

TEST_F(ResultCheckTest, AsksSixQuestionsWithoutATemplateAndThenRests) {
  for (const std::string engine : {"llamacpp", "ollama"}) {
    agreement_.references.clear();
    Node& one = known(engine);
    const core::Fingerprint past = agreement_.references.front().own.value();
    EXPECT_EQ(past.kind, core::RequestKind::Completions);
    EXPECT_EQ(past.outputs.at(5).tokens.at(2).candidates.size(), 5U);
    EXPECT_TRUE(ends(one, Outcome::Pass));
    EXPECT_EQ(questions(one), 0U);
    ++agreement_.round;
    EXPECT_EQ(probe(one).agreement, core::AgreementReport{});
    EXPECT_EQ(one.last_body().contains("raw"), engine == "ollama");
    EXPECT_EQ(questions(one), 6U);
  }
}

TEST_F(ResultCheckTest, AnOnlyNodeWhoseResultsChangeAndMakeSenseGetsAWarning) {
  Node& one = known("llamacpp");
  one.replay("llamacpp", "logprobs_damaged");
  ++agreement_.round;
  const Look look = probe(one);
  EXPECT_EQ(look.outcome, Outcome::Pass);
  EXPECT_TRUE(look.agreement.differs);
  core::Reference& reference = agreement_.references.front();
  reference.peers = reference.own;
  EXPECT_TRUE(ends(one, Outcome::Differs)) << "it has replicas that only other members observe";
}

TEST_F(ResultCheckTest, AnOnlyNodeWhoseResultsLoseTheirWordsWritesNonsense) {
  Node& one = known("llamacpp");
  const auto writes = [&](const std::string& text) {
    one.on(kCompletions, chat_response(text));
    ++agreement_.round;
    return probe(one).outcome;
  };
  EXPECT_EQ(writes(" a small boat"), Outcome::Pass);
  EXPECT_EQ(writes("xQ7fZk2LpW"), Outcome::Nonsense);
  users_[one.name].activity.unlike.at = io::Loop::now();
  EXPECT_EQ(writes(" a small boat"), Outcome::Pass) << "users get another language";
  users_[one.name].activity.wordless_at = io::Loop::now();
  EXPECT_EQ(writes(" a small boat"), Outcome::Nonsense);
}

TEST_F(ResultCheckTest, ADamagedNodeIsAskedTwiceAndFailsUntilItAgreesAgain) {
  const auto peer = context_.memory->join("chat", "peer");
  for (const std::string engine : {"llamacpp", "ollama"}) {
    agreement_.references.clear();
    Node& one = known(engine);
    one.replay(engine, "logprobs_damaged");
    ++agreement_.round;
    EXPECT_TRUE(ends(one, Outcome::Differs, "its results differ from its baseline"));
    EXPECT_EQ(questions(one), 12U);
    one.replay(engine, "logprobs");
    EXPECT_TRUE(ends(one, Outcome::Differs));
    EXPECT_EQ(questions(one), 0U);
    ++agreement_.round;
    EXPECT_TRUE(ends(one, Outcome::Pass));
  }
}

TEST_F(ResultCheckTest, AModelThatOllamaHasPulledAnewMayDifferOnPurpose) {
  const auto peer = context_.memory->join("chat", "peer");
  Node& one = known("ollama");
  one.replay("ollama", "logprobs_damaged");
  ++agreement_.round;
  EXPECT_TRUE(ends(one, Outcome::Differs));
  nlohmann::json list = parse_json(one.response_to({"GET /v1/models"}).body);
  for (nlohmann::json& model : list["data"]) model["created"] = 1;
  one.on("GET /v1/models", {200, dump_json(list)});
  EXPECT_TRUE(ends(one, Outcome::Pass, "its results differ"));
}

TEST_F(ResultCheckTest, ARestartMayHaveBroughtOtherWeights) {
  const auto peer = context_.memory->join("chat", "peer");
  Node& one = known("llamacpp");
  one.replay("llamacpp", "logprobs_damaged");
  context_.memory->interrupt("chat", one.name);
  const Look look = probe(one);
  EXPECT_EQ(look.outcome, Outcome::Pass);
  EXPECT_TRUE(look.agreement.differs) << "it is compared at once";
  agreement_.enforced = true;
  EXPECT_TRUE(ends(one, Outcome::Differs));
}

TEST_F(ResultCheckTest, WhatWasFoundIsVoidOnceThePastIsDropped) {
  const auto peer = context_.memory->join("chat", "peer");
  Node& one = known("llamacpp");
  one.replay("llamacpp", "logprobs_damaged");
  ++agreement_.round;
  ASSERT_TRUE(ends(one, Outcome::Differs));
  agreement_.references.clear();
  ++agreement_.generation;
  const Look look = probe(one);
  EXPECT_EQ(look.outcome, Outcome::Pass);
  EXPECT_TRUE(look.agreement.result && !look.agreement.differs);
  EXPECT_EQ(look.agreement.generation, 1U);
}

TEST_F(ResultCheckTest, AcceptedResultsRenewTheProof) {
  Node& one = known("llamacpp");
  const auto record = context_.memory->join("chat", one.name);
  ++agreement_.generation;
  probe(one);
  EXPECT_FALSE(record->has_changed) << "a rollout that keeps the model keeps the baselines";
  agreement_.references.clear();
  ++agreement_.generation;
  probe(one);
  EXPECT_TRUE(record->has_changed);
}

TEST_F(ResultCheckTest, AnotherFileAtTheModelsPathRenewsTheProof) {
  Node& one = known("llamacpp");
  const auto record = context_.memory->join("chat", one.name);
  probe(one);
  EXPECT_FALSE(record->has_changed);
  nlohmann::json list = parse_json(one.response_to({"GET /v1/models"}).body);
  list["data"][0]["meta"]["size"] = 1;
  one.on("GET /v1/models", {200, dump_json(list)});
  probe(one);
  EXPECT_TRUE(record->has_changed);
}

TEST_F(ResultCheckTest, ANodeThatTurnsOutToDifferFromItsPeersHasNotChanged) {
  Node& one = known("llamacpp");
  Node& other = node("llamacpp", "ready");
  other.replay("llamacpp", "logprobs_damaged");
  agreement_.references.clear();
  agreement_.references = {{.peers = probe(other).agreement.result}};
  ++agreement_.round;
  const Look look = probe(one);
  EXPECT_TRUE(look.detail.starts_with("its results differ from its peers'")) << look.detail;
  EXPECT_EQ(look.outcome, Outcome::Pass);
}

TEST_F(ResultCheckTest, FallsBackToTextAndThenToChat) {
  Node& one = node("llamacpp", "ready");
  const FakeEngine::Response plain = one.response_to({kCompletions});
  one.on(kCompletions, [&](const FakeEngine::Request& request) {
    return request.body.contains("logprobs") ? FakeEngine::Response{400} : plain;
  });
  const core::Fingerprint text = probe(one).agreement.result.value();
  EXPECT_EQ(text.kind, core::RequestKind::Completions);
  EXPECT_NE(text.outputs.at(0).text, "");
  Node& chat_only = node("llamacpp", "ready");
  chat_only.on(kCompletions, {404});
  EXPECT_EQ(probe(chat_only).agreement.result.value().kind, core::RequestKind::Chat);
}

TEST_F(ResultCheckTest, SendsOnlyChatIfTheSpecSaysSo) {
  options_["request.kind"] = std::string("chat");
  Node& one = node("llamacpp", "ready");
  EXPECT_EQ(probe(one).agreement.result.value().kind, core::RequestKind::Chat);
  EXPECT_EQ(std::ranges::count(one.take_questions(), kCompletions), 0);
}

TEST_F(ResultCheckTest, AComparisonThatTimesOutFailsNoCanaryAndOpensNoGate) {
  Node& one = known("llamacpp");
  one.on(kCompletions, {FakeEngine::kSilence});
  ++agreement_.round;
  EXPECT_EQ(probe(one, std::chrono::milliseconds(500)).outcome, Outcome::Pass);
  agreement_.required = true;
  EXPECT_TRUE(ends(one, Outcome::Nothing, "take longer than"));
  one.replay("llamacpp", "logprobs");
  ++agreement_.round;
  EXPECT_TRUE(ends(one, Outcome::Pass));
}

TEST_F(ResultCheckTest, ReportsWhatMayHaveCrashedTheNodeAndSendsNoMoreThen) {
  Node& dies = node("llamacpp", "ready");
  dies.on(kCompletions, {FakeEngine::kHangUp});
  EXPECT_EQ(probe(dies).agreement.broke, core::ResultTest::Questions);
  Node& errs = node("llamacpp", "ready");
  errs.on(kCompletions, {500});
  const Look look = probe(errs);
  EXPECT_EQ(look.outcome, Outcome::Pass);
  EXPECT_EQ(look.agreement.broke, core::ResultTest::Questions);
  EXPECT_EQ(look.detail, "results are not compared: the questions get status 500");
  EXPECT_EQ(questions(errs), 1U);
}

TEST_F(ResultCheckTest, ANodeAtTheGateIsComparedByTextIfLogProbabilitiesFailTwice) {
  Node& one = known("llamacpp");
  const FakeEngine::Response plain = one.response_to({kCompletions});
  one.on(kCompletions, [&](const FakeEngine::Request& request) {
    return request.body.contains("logprobs") ? FakeEngine::Response{500} : plain;
  });
  agreement_.required = true;
  for (const Outcome outcome : {Outcome::Nothing, Outcome::Nothing}) {
    ++agreement_.round;
    EXPECT_TRUE(ends(one, outcome, "status 500"));
  }
  one.requests.clear();
  ++agreement_.round;
  EXPECT_NE(probe(one).outcome, Outcome::Nothing);
  EXPECT_FALSE(one.last_body().contains("logprobs"));
}

TEST_F(ResultCheckTest, StopsAtAnOllamaThatHadToLoadTheModelAgain) {
  Node& one = known("ollama");
  nlohmann::json loaded = parse_json(one.response_to({"POST /api/generate"}).body);
  loaded["load_duration"] = 5'000'000'000;
  one.on("POST /api/generate", {200, dump_json(loaded)});
  ++agreement_.round;
  EXPECT_TRUE(ends(one, Outcome::Pass));
  EXPECT_EQ(questions(one), 1U);
}

TEST_F(ResultCheckTest, FindsAFaultOfThePrefixCache) {
  options_.clear();
  Node& one = known("llamacpp");
  agreement_.enforced = true;
  const FakeEngine::Response usual = one.response_to({kCompletions});
  std::string cached;
  one.on(kCompletions, [&](const FakeEngine::Request& request) {
    const std::size_t number = request.body.find('#');
    const bool hit = std::exchange(cached, request.body) == request.body;
    return number == std::string::npos || hit ? usual
                                              : chat_response(request.body.substr(number, 6));
  });
  EXPECT_TRUE(ends(one, Outcome::Differs, "but not from the prefix cache"));
  agreement_.depth = false;  // nothing could end the fault
  EXPECT_TRUE(ends(one, Outcome::Pass));
}

TEST_F(ResultCheckTest, ANumberThatHealthyNodesRecallIsMissedInSixDifferentPrompts) {
  options_.clear();
  Node& one = known("llamacpp");
  agreement_.enforced = true;
  agreement_.references.front().recalled = core::DepthCheck::kFirstTokens;
  FakeEngine::Response usual = one.response_to({kCompletions});
  std::set<std::string> prompts;
  one.on(kCompletions, [&](const FakeEngine::Request& request) {
    EXPECT_TRUE(!request.body.contains('#') || prompts.insert(request.body).second);
    return usual;
  });
  EXPECT_TRUE(ends(one, Outcome::Differs, "which healthy nodes do"));
  EXPECT_EQ(prompts.size(), 6U);
}

TEST_F(ResultCheckTest, ADifferenceFailsNoCanaryWhereItOnlyWarns) {
  const auto peer = context_.memory->join("chat", "peer");
  Node& one = known("llamacpp");
  one.replay("llamacpp", "logprobs_damaged");
  agreement_.only_warns = true;
  ++agreement_.round;
  EXPECT_TRUE(ends(one, Outcome::Pass, "its results differ"));
}

TEST_F(ResultCheckTest, ReportsALongPromptThatGetsNoResponse) {
  options_.clear();
  Node& one = known("llamacpp");
  const FakeEngine::Response usual = one.response_to({kCompletions});
  one.on(kCompletions, [&](const FakeEngine::Request& request) {
    return request.body.contains('#') ? FakeEngine::Response{FakeEngine::kSilence} : usual;
  });
  const Look look = probe(one);
  EXPECT_EQ(look.outcome, Outcome::Pass);
  EXPECT_EQ(look.agreement.unanswered.check, core::ResultTest::Depth);
  EXPECT_EQ(look.agreement.unanswered.tokens, 1024U);
}

TEST_F(ResultCheckTest, ALongPromptStaysWithinWhatTheFirstNodeHasBorneAndUsersHaveSent) {
  options_.clear();
  agreement_.cleared_tokens = 0;
  Node& one = known("llamacpp");
  std::uint32_t tried = 0;
  const auto gets_long_prompt = [&] {
    one.requests.clear();
    tried = probe(one).agreement.tried_tokens;
    return questions(one) > 0;
  };
  EXPECT_FALSE(gets_long_prompt());
  agreement_.goes_first = true;
  const auto record = context_.memory->join("chat", one.name);
  record->prompt_tokens = 200;
  EXPECT_FALSE(gets_long_prompt());
  const auto peer = context_.memory->join("chat", "peer");
  peer->prompt_tokens = 500;
  EXPECT_TRUE(gets_long_prompt());
  EXPECT_EQ(tried, 500U);
}

TEST_F(ResultCheckTest, AnOnlyNodeGetsAnUntriedLengthOnlyIfTheOperatorAsks) {
  agreement_.cleared_tokens = 0;
  agreement_.goes_first = true;
  for (const bool is_set : {false, true}) {
    nodes_.clear();
    agreement_.references.clear();
    options_.clear();
    if (is_set) options_["depth.tokens_per_hour"] = std::int64_t{65'536};
    Node& one = known("llamacpp");
    EXPECT_EQ(probe(one).agreement.tried_tokens > 0, is_set);
    const auto peer = context_.memory->join("chat", "peer");
    EXPECT_GT(probe(one).agreement.tried_tokens, 0U);
  }
}

TEST_F(ResultCheckTest, MaintenanceEndsACanaryThatIsUnderWay) {
  Node& one = known("llamacpp");
  ++agreement_.round;
  hints_.paused = true;
  EXPECT_TRUE(ends(one, Outcome::Pass));
  EXPECT_EQ(one.take_questions().size(), 1U);
}

TEST(OutputReader, RemovesAnEchoOfALongPrompt) {
  const std::string prompt = core::depth_question(8000, 1).prompt;
  const std::string body = dump_json({{"text_output", prompt + "no idea"}});
  EXPECT_EQ(read_generated(body, prompt).value().text, "no idea");
}

TEST(OutputReader, ReadsTheSameFromListsAndFromMaps) {
  const auto tokens = [](const std::string& logprobs) {
    const std::string body =
        R"({"choices":[{"text":" a","finish_reason":"length","logprobs":)" + logprobs + "}]}";
    return read_generated(body, "").value().output.tokens;
  };
  const auto listed = tokens(R"({"content":[{"token":" a","top_logprobs":[
      {"token":" a","logprob":-0.5},{"token":" b","logprob":-1}]},{"token":"x"}]})");
  ASSERT_EQ(listed.size(), 1U);
  EXPECT_EQ(listed[0].candidates.at(0).probability, 39749);
  EXPECT_EQ(tokens(R"({"tokens":[" a"],"top_logprobs":[{" b":-1," a":-0.5}]})"), listed);
  for (const char* odd : {"null", "7", "[1,2]", R"({"content":[{"top_logprobs":3}]})",
                          R"({"tokens":[1],"top_logprobs":[null]})"}) {
    EXPECT_TRUE(tokens(odd).empty()) << odd;
  }
  EXPECT_FALSE(read_generated(R"({"error":"no"})", ""));
}

}  // namespace result_check_test
}  // namespace fettle::probes
