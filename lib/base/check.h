// FETTLE_ASSERT: a broken invariant ends the process loudly, in every build.
// Before a switch of traffic a crash is cheaper than a wrong act, and the service manager restarts
// us.
#pragma once

namespace fettle {

/// From now on `report` gets their messages, and not stderr. Call it before any thread starts.
void report_broken_invariants_by(void (*report)(const char* text));

/// Prints the place, the condition and `what` to stderr and aborts. Never returns.
[[noreturn]] void assertion_failed(const char* file, int line, const char* condition,
                                   const char* what);

}  // namespace fettle

#define FETTLE_ASSERT(condition) \
  ((condition) ? void() : ::fettle::assertion_failed(__FILE__, __LINE__, #condition, ""))
#define FETTLE_ASSERT_MSG(condition, what) \
  ((condition) ? void() : ::fettle::assertion_failed(__FILE__, __LINE__, #condition, what))
