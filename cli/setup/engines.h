// Engines: tells from a server's answers which inference engine it is. Pure.
#pragma once

#include <array>
#include <map>
#include <string>

namespace fettle::cli::setup {

/// Each server gets a GET for these paths. None of them loads a model.
inline constexpr std::array kQuestions{"/v1/models", "/metrics",        "/api/version",
                                       "/info",      "/v2/health/live", "/health"};

struct Answer {
  int status = 0;
  std::string body;
};
using Answers = std::map<std::string, Answer>;  // by path

struct Identity {
  bool answers = false;  // it speaks HTTP
  std::string engine;    // a profile of etc/engines; empty: not a model server that we know
  std::string evidence;  // for the engine, as a clause: "/metrics has its counters"
  std::string model;     // empty: not known, or the engine has no fixed one
  bool needs_key = false;
  bool lacks_health = false;  // it lists models, and has no /health
};

Identity identify(const Answers& answers);

}  // namespace fettle::cli::setup
