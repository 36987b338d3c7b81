#include "base/check.h"

#include <cstdio>
#include <cstdlib>
#include <string>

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

}  // namespace fettle
