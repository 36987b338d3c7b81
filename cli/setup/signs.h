// Matches a server's responses against the signs in the engines' profiles. Pure.
#pragma once

#include <map>
#include <string>

#include "cli/setup/words.h"
#include "spec/engines.h"

namespace fettle::cli::setup {

struct Answer {
  int status = 0;
  std::string body;
};
using Answers = std::map<std::string, Answer>;  // by path

struct Recognised {
  std::string engine;  // empty: no sign matches
  std::string evidence;
};
Recognised recognise(const Answers& answers, const spec::Engines& engines);

/// All that the signs name, each once.
Words paths_of_signs(const spec::Engines& engines);

/// The text at a place in the JSON of a response; empty: there is none.
std::string text_at_place(const std::string& body, const std::string& place);

}  // namespace fettle::cli::setup
