#include "actions/error_line.h"

#include <algorithm>
#include <array>
#include <csignal>
#include <limits>
#include <tuple>

#include "actions/log_errors.h"
#include "base/text.h"
#include "core/model/error_text.h"
#include "core/model/known_errors.h"
#include "core/model/line_pattern.h"

namespace fettle::actions {
namespace error_line {
namespace {

using core::Diagnosis;
using core::ExitCause;
using Form = LoggedError::Form;

constexpr const char* kWorkerKind = "worker";

/// What the form of an unknown error says.
struct Crash {
  const char* pattern;
  const char* kind;
  const char* cause;
};
constexpr std::array kCrashes{
    Crash{"ggml_assert|assertion *failed|failed assertion|check failed: ", "assertion",
          "an assertion in the engine failed"},
    Crash{"panicked at|panic: |panic serving|fatal error: ", "panic", "the engine panicked"},
    Crash{"terminate called", "exception", "an uncaught C++ exception aborted the engine"},
    Crash{"segmentation fault|sigsegv", "segfault", "the engine had a segmentation fault"},
    Crash{"sigbus|bus error", "abort", "the engine had a bus error (SIGBUS)"},
    Crash{"sigabrt|error: aborted|double free|): invalid pointer", "abort", "the engine aborted"}};

void name_crash(Diagnosis& found, const std::string& text) {
  const std::string lower = lower_case(core::searchable_part(found.source, text));
  const auto* crash = std::ranges::find_if(
      kCrashes, [&](const Crash& one) { return core::line_matches(one.pattern, lower); });
  if (crash == kCrashes.end()) return;
  found.kind = crash->kind;
  found.cause = crash->cause;
}

/// `terminate called after throwing an instance of 'c10::DistBackendError'`.
std::string thrown_type(const std::string& text) {
  constexpr std::string_view kBefore = "terminate called after throwing an instance of '";
  if (!text.starts_with(kBefore)) return "";
  const std::size_t end = text.find('\'', kBefore.size());
  return core::exception_type(text.substr(kBefore.size(), end - kBefore.size()));
}

bool reports_dead_worker(const LoggedError& error) {
  return core::line_matches("died unexpectedly|runner*terminated",
                            lower_case(core::own_words(error.text).text));
}

/// A known error explains the others. Otherwise the first exception does, of which later ones are
/// the consequences.
Diagnosis deciding_error(const std::vector<LoggedError>& errors, Diagnosis::Source source,
                         const core::Texts& own) {
  const auto deciding = std::ranges::min_element(errors, {}, [](const LoggedError& one) {
    const bool has_type = !core::exception_type(one.text).empty();
    const bool is_thrown = one.form == Form::Exception;
    // Of a crash only the form has a name, and that says more than `queue.Empty`.
    return std::tuple(one.rank.value_or(std::numeric_limits<std::size_t>::max()),
                      -static_cast<int>(one.form),
                      !has_type && (!is_thrown || !one.text.contains(' ')));
  });
  if (deciding == errors.end()) return {};
  Diagnosis found = core::diagnose_error(source, deciding->text, own);
  if (found.type.empty()) found.type = thrown_type(deciding->text);
  if (deciding->form == Form::Consequence) found.type.clear();
  if (!found.cause.empty() || !found.type.empty()) return found;
  if (deciding->form == Form::Exception) name_crash(found, deciding->text);
  if (deciding->form == Form::Consequence && std::ranges::any_of(errors, reports_dead_worker)) {
    found.kind = kWorkerKind;
    found.cause = "a process of the engine has died";
  }
  return found;
}

/// A shell reports a signal as an exit code.
int signal_of(const ExitCause& exit) {
  constexpr int kSignalled = 128;
  if (exit.kind == ExitCause::Kind::Code) return std::max(exit.number - kSignalled, 0);
  return exit.kind == ExitCause::Kind::Signal ? exit.number : 0;
}

/// Keeps the errors that can have led to that exit.
void keep_errors_before(const ExitCause& exit, LogErrors& log) {
  constexpr std::size_t kSurvivedAfter = 5;
  const int signal = signal_of(exit);
  if (log.are_fatal) return;
  if (signal == SIGKILL || signal == SIGTERM || log.entries_after >= kSurvivedAfter) {
    std::erase_if(log.errors, [](const LoggedError& one) { return one.rank != 0U; });
  }
  if (log.after_echo && exit.kind == ExitCause::Kind::Code && exit.number != 0 && signal == 0)
    log.errors = {*log.after_echo};
}

}  // namespace
}  // namespace error_line

core::Diagnosis error_in_log(const std::vector<std::string>& lines, bool is_start,
                             const core::Texts& own, const LogEnding& ending) {
  using namespace error_line;
  const auto source = is_start && !shows_serving(lines) ? Diagnosis::Source::StartLog
                                                        : Diagnosis::Source::ServingLog;
  LogErrors log = errors_in_log(lines, source, own, ending.none_served);
  if (ending.exit) keep_errors_before(*ending.exit, log);
  Diagnosis found = deciding_error(log.errors, source, own);
  if (ending.was_stopped && (found.kind == core::kKilledKind || found.kind == kWorkerKind))
    found = {};
  const ExitCause exit = ending.exit.value_or(ExitCause{});
  if (exit.kind == ExitCause::Kind::OutOfMemory || ending.lost_worker_to_memory) {
    found = core::diagnose(source, to_string(ExitCause{ExitCause::Kind::OutOfMemory}), {});
    found.line.clear();
  }
  if (!ending.exit) return found;
  if (found.cause.empty() && found.type.empty() && signal_of(exit) > 0) {
    const std::string signal = to_string(ExitCause{ExitCause::Kind::Signal, signal_of(exit)});
    Diagnosis by_signal = core::diagnose(source, signal, {});
    if (by_signal.cause.empty()) name_crash(by_signal, signal);
    by_signal.line = found.line;
    if (!by_signal.cause.empty()) found = std::move(by_signal);
  }
  if (source == Diagnosis::Source::StartLog) found.source = source;
  if (exit.kind != ExitCause::Kind::Unknown) found.ending = to_string(exit);
  return found;
}

}  // namespace fettle::actions
