#include "base/check.h"

#include <cstdio>
#include <cstdlib>
#include <string>

#include "base/bytes.h"

namespace fettle {
namespace {
void (*report_broken)(const char*) = [](const char* text) { std::fprintf(stderr, "%s\n", text); };
}  // namespace

void report_broken_invariants_by(void (*report)(const char* text)) { report_broken = report; }

void assertion_failed(const char* file, int line, const char* condition, const char* what) {
  const std::string place = std::string(file) + ":" + std::to_string(line);
  report_broken((place + ": broken invariant: " + condition + " " + what).c_str());
  std::abort();
}

namespace {
std::string& enabled_mutant() {
  static std::string name;
  return name;
}
std::uint64_t& seed_of_words() {
  static std::uint64_t seed = 0;
  return seed;
}
}  // namespace

bool mutant_enabled(const char* name) {
  const std::string& enabled = enabled_mutant();
  return !enabled.empty() && enabled == name;
}

void enable_mutant(const char* name) { enabled_mutant() = name; }

std::string renamed(std::string_view word) {
  const std::uint64_t seed = seed_of_words();
  if (seed == 0) return std::string(word);
  return "w" + std::to_string(stable_hash(std::to_string(seed) + std::string(word)));
}

void rename_words(std::uint64_t seed) { seed_of_words() = seed; }

}  // namespace fettle
