// CanaryTest: nodes of one service, each a FakeEngine with a probe that lasts for the whole test.
#pragma once

#include <gtest/gtest.h>

#include <deque>

#include "probes/registry.h"
#include "tests/probes/fake_engine.h"
#include "tests/support/heard_once.h"

namespace fettle::probes {

using Lines = std::vector<std::string>;

inline constexpr const char* kChatRoute = "POST /v1/chat/completions";
inline constexpr const char* kChatStreamRoute = "POST /v1/chat/completions stream";

/// A whole chat response with this text, which is JSON's own without the quotes.
inline FakeEngine::Response chat_response(const std::string& text, int tokens = 8) {
  return {200, R"({"choices":[{"message":{"content":")" + text +
                   R"("},"finish_reason":"length"}],"usage":{"completion_tokens":)" +
                   std::to_string(tokens) + "}}"};
}

class CanaryTest : public ::testing::Test {
 protected:
  struct Node : FakeEngine {
    using FakeEngine::FakeEngine;
    std::string name;
    std::unique_ptr<Probe> probe;
  };

  CanaryTest() {
    context_.hints = [this](const std::string&) { return hints_; };
    context_.users = [this](const std::string& node) { return users_[node]; };
  }

  /// Its probe has `options_`, and its service `declared_`.
  Node& node(const std::string& engine, const std::string& state,
             const std::string& kind = "inference") {
    Node& one = nodes_.emplace_back(loop_);
    one.name = "chat-" + std::to_string(nodes_.size());
    one.replay(engine, state);
    const core::ProbeSpec spec{.name = kind, .kind = kind, .options = options_};
    const Target target{.node = one.name,
                        .address = {"127.0.0.1", one.port()},
                        .model = {.id = declared_, .previous = previous_},
                        .service = "chat",
                        .start_period = std::chrono::minutes(1)};
    one.probe = make(spec, target, context_).value();
    return one;
  }

  Look probe(Node& one, core::Duration timeout = std::chrono::seconds(2)) {
    return heard_once<Look>(loop_, [&](auto done) { one.probe->look(timeout, done); });
  }
  ::testing::AssertionResult ends(Node& one, core::Outcome outcome, const std::string& part = "") {
    const Look seen = probe(one);
    const bool says_resting = seen.detail.starts_with("resting");
    EXPECT_EQ(seen.cause.obstacle == core::Obstacle::Resting, says_resting) << seen.detail;
    if (seen.outcome == outcome && seen.detail.find(part) != std::string::npos) {
      return ::testing::AssertionSuccess();
    }
    return ::testing::AssertionFailure() << to_string(seen.outcome) << ": " << seen.detail;
  }
  /// With nothing to see, and without a request that makes the engine compute.
  ::testing::AssertionResult rests(Node& one) {
    one.requests.clear();
    ::testing::AssertionResult rested = ends(one, core::Outcome::Nothing, "resting");
    const Lines questions = one.take_questions();
    if (questions.empty()) return rested;
    return ::testing::AssertionFailure() << "it sent " << questions.front();
  }

  core::Options options_;
  std::string declared_, previous_;
  core::CanaryHints hints_;
  std::map<std::string, core::UsersSay> users_;
  io::Loop loop_;
  io::Resolver resolver_{loop_};
  ProbeContext context_{loop_, resolver_};
  std::deque<Node> nodes_;
};

}  // namespace fettle::probes
