#include "actions/log_errors.h"

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "actions/log_line.h"
#include "base/text.h"
#include "core/act/confidences.h"
#include "core/model/error_text.h"
#include "core/model/known_errors.h"
#include "core/model/line_pattern.h"

namespace fettle::actions {
namespace log_errors {
namespace {

using core::line_matches;
using Form = LoggedError::Form;
using Level = LogLine::Level;

// The patterns are in lower case. A line break stands for the beginning of a message.
constexpr const char* kListens =
    "application startup complete|listening on |: model loaded|running on http|ready to roll";
constexpr const char* kGetsRequests =
    "post /|post *\"/|received request|added request|got prompt|in run_asgi|in wsgi_app|in "
    "handle_one_request|in _handle_request|net/http.(*conn).serve";
constexpr const char* kAccess =
    "http/1.1\"|http/1.0\"|[gin]|request: get /|request: post /|post /* 200";
constexpr const char* kServed =
    "post /*http/1.1\" 200|post /*http/1.0\" 200|request: post /* 200|[gin]* 200 *post |total time "
    "= ";
constexpr const char* kRejected = "post /*http/1.1\" 4|request: post /* 400|[gin]* 400 *post ";
constexpr const char* kGoesOn = "falling back|fall back|fallback to|retrying|recovered from";
constexpr const char* kShutdown = "shut|stopp|terminat|finished server|abort|clos|clean|exit|wait";
constexpr const char* kHarmless =
    "ggml_cuda_init:|failed to mlock|pinned memory|warning: |warning - |nccl info|systemd[|failed "
    "to fit params|failed to import|favicon|clientdisconnect|client disconnect|client has "
    "disconnect|context canceled|cancellederror|keyboardinterrupt|systemexit|sigterm|signal: "
    "terminated|generatorexit|asynchronously reported";
constexpr const char* kStack =
    "^^^|frame #|exception raised from|0x0000|+0x|goroutine *[|stack backtrace|rust_backtrace|+---";
constexpr const char* kNeverError =
    "\nraise |\nthe above exception|\nduring handling of|\nexception ignored|\n│|\n╰─";
/// A process or a thread has ended, or is about to.
constexpr const char* kDeath =
    "died unexpectedly|enginedeaderror|encountered a fatal error|hit an exception|exception in "
    "thread|sigquit|background task failed|background loop|exiting due to|has "
    "terminated|runner terminated|childfailederror|process "
    "*process-*:|watchdog timeout|worker timeout";
constexpr const char* kConsequence =
    "root cause|stack trace above|failed to start|exiting due to|died unexpectedly|enginedeaderror|"
    "enginegenerateerror|shardcannotstart|encountered a fatal "
    "error|encountered an issue|hit an exception|error output|initialization failed|error "
    "executing method|exceptiongroup|childfailederror|exception in "
    "asgi|exception in thread|exception in callback|never retrieved|response already "
    "started|brokenpipe|broken pipe|connectionreset|connection reset|closed by "
    "peer|eoferror|zmqerror|event loop is closed|sigquit|startup failed|dumping |error handling "
    "request|health check failed|background loop|scheduleroutput(|schedulerstats(";
constexpr const char* kExit = "exit status |exit code|runner terminated";
constexpr const char* kCrash =
    "panicked at|panic: |panic serving|\nfatal error: |fatal python error: |terminate "
    "called|ggml_assert|assertion *failed|failed assertion|check failed: |segmentation "
    "fault|sigsegv|sigabrt|sigill|sigbus|illegal instruction|double free|): invalid pointer";
constexpr const char* kErrors =
    "error: |exception: |error loading model|error=\"|error while |value error, |memory access "
    "fault";
constexpr const char* kComplaints =
    "error|fatal|failed|failure|cannot |could not |couldn't |unable to |invalid |not found|no such "
    "file|permission denied|with signal|unknown |unsupported |not supported";
/// Code often catches these to choose another way.
constexpr const char* kSteering =
    "keyerror|attributeerror|indexerror|importerror|modulenotfounderror|filenotfounderror|"
    "stopiteration|queue.empty|wouldblock|endofstream";

/// `ValueError: …`, or any `queue.Empty` at the end of a traceback.
bool is_exception(std::string_view text, bool ends_traceback) {
  const std::string_view name = text.substr(0, text.find_first_of(":("));
  if (name.empty() || name.contains(' ') || name.contains('/')) return false;
  return !core::exception_type(name).empty() ||
         (ends_traceback && !text.substr(name.size()).starts_with('(') &&
          name.substr(name.rfind('.') + 1).find_first_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ") == 0);
}

/// Reads a log from its oldest line on.
class Reader {
 public:
  Reader(core::Diagnosis::Source source, const core::Texts& own, bool none_served)
      : source_(source), own_(own), none_served_(none_served) {}

  void take(const LogLine& line) {
    const std::size_t indent = std::min(line.text.find_first_not_of(" \t"), line.text.size());
    if (indent == line.text.size()) return;
    const std::string text = line.text.substr(indent);
    const core::OwnWords words = is_start() ? core::OwnWords{text} : core::own_words(text);
    const std::string lower = "\n" + lower_case(words.text);
    // An access line has its request in quotes.
    const std::string whole = lower_case(beginning(line.prefix + text, kAccessBytesMax));
    if (line_matches(kAccess, whole) || lower.contains("total time = ")) return take_access(whole);
    if (is_echo(line, lower)) return take_echo(text, lower);
    if (words.echo_goes_on)
      echo_ = Echo{line.prefix, form_of(line, text, lower, false).has_value()};
    const auto thrown = std::exchange(thrown_by_, std::nullopt);
    const bool goes_on = thrown && (!line.is_stamped || line.prefix == *thrown);
    if ((goes_on && extend_exception(text, lower)) || take_traceback(line, text, lower)) return;
    const bool ends_traceback = tracebacks_.erase(line.writer) > 0;
    if (ends_traceback && std::exchange(ignores_traceback_, false)) return;
    const auto form = form_of(line, text, lower, ends_traceback);
    if (form == Form::Exception) thrown_by_ = line.prefix;
    if (form || !own_.empty()) {
      LoggedError error = error_of(form.value_or(Form::Error), text);
      if (error.rank == 0U || (form && (error.rank || is_start() || *form != Form::Complaint)))
        return add(std::move(error), lower);
    }
    take_ordinary(line, lower);
  }

  LogErrors finish() && {
    found_.are_fatal = found_.are_fatal && served_ == 0;
    return std::move(found_);
  }

 private:
  /// A user's text that may go on.
  struct Echo {
    std::string prefix;  // of the line on which it has begun
    bool is_in_error = false;
    std::size_t lines = 0;
  };

  static constexpr std::size_t kAccessBytesMax = 200;
  /// The engine has survived an error that so many ordinary lines follow.
  static constexpr std::size_t kSurvivedAfter = 60;
  /// So many entries separate an error from the next.
  static constexpr std::size_t kApartAfter = 2;
  /// The same for exceptions in a log without levels, where a message may have several lines.
  static constexpr std::size_t kApartAfterLines = 12;
  /// A dead engine may still begin streams with the status 200.
  static constexpr std::size_t kServedAfterFatal = 3;

  [[nodiscard]] bool is_start() const { return source_ == core::Diagnosis::Source::StartLog; }

  void forget() {
    found_ = {};
    ordinary_ = served_ = 0;
  }

  void take_access(const std::string& line) {
    echo_.reset();
    const bool is_served = line_matches(kServed, line) && !line_matches("/show|tokenize", line);
    if (!is_served && !line_matches(kRejected, line)) return;
    if (found_.are_fatal && none_served_) return;
    if (!found_.are_fatal || (is_served && ++served_ >= kServedAfterFatal)) forget();
  }

  /// A logger may repeat its prefix on each line of a text, and then add its own traceback.
  bool is_echo(const LogLine& line, const std::string& lower) {
    if (!echo_) return false;
    const bool is_own_traceback = echo_->is_in_error && lower.starts_with("\ntraceback (");
    const bool is_new_entry =
        line.is_stamped && (line.prefix != echo_->prefix || line.prefix.empty());
    if (is_own_traceback || is_new_entry || ++echo_->lines > kSurvivedAfter) {
      echo_.reset();
      found_.after_echo.reset();
    }
    return echo_.has_value();
  }

  void take_echo(const std::string& text, const std::string& lower) {
    if (is_exception(text, false) && !line_matches(kConsequence, lower))
      found_.after_echo = error_of(Form::Exception, text);
  }

  /// Rust, C++ and pydantic put the message on the next line.
  bool extend_exception(const std::string& text, const std::string& lower) {
    if (found_.errors.empty()) return false;
    LoggedError& thrown = found_.errors.back();
    if (!thrown.text.ends_with(':') && !line_matches("\nwhat():|\nvalue error,", lower))
      return false;
    thrown = error_of(Form::Exception, thrown.text + " " + text);
    return true;
  }

  void drop_steering_exception() {
    if (found_.errors.empty()) return;
    LoggedError& handled = found_.errors.back();
    if (line_matches(kSteering, lower_case(handled.text.substr(0, handled.text.find(':')))))
      found_.errors.pop_back();
  }

  /// True: the line is a part of a traceback or a stack, and not its error.
  bool take_traceback(const LogLine& line, const std::string& text, const std::string& lower) {
    constexpr std::size_t kWritersMax = 256;
    if (lower.starts_with("\nexception ignored")) ignores_traceback_ = true;
    if (lower.starts_with("\nduring handling of the above")) drop_steering_exception();
    if (line_matches("\nduring handling of|\nthe above exception", lower)) ordinary_ = 0;
    const bool is_frame = line_matches("\nfile \"*\", line ", lower);
    const bool follows_frame = std::exchange(follows_frame_, is_frame);
    if (is_frame || lower.contains("traceback (most recent call")) {
      if (tracebacks_.size() < kWritersMax) tracebacks_.insert(line.writer);
      found_.are_fatal = found_.are_fatal || line_matches(kDeath, lower);
      return true;
    }
    const bool is_indented = text.size() < line.text.size();
    const bool is_code = is_indented ? tracebacks_.contains(line.writer) : follows_frame;
    const bool is_call = text.find('(') < text.find(':');
    if (is_code && (is_call || !is_exception(text, !is_indented))) return true;
    return line_matches(kNeverError, lower) ||
           (line_matches(kStack, lower) && !line_matches(kErrors, lower) &&
            !line_matches(kCrash, lower));
  }

  static std::optional<Form> form_of(const LogLine& line, const std::string& text,
                                     const std::string& lower, bool ends_traceback) {
    if (line.level == Level::Info || line.level == Level::Warning || line_matches(kHarmless, lower))
      return std::nullopt;
    const bool is_thrown = is_exception(text, ends_traceback) || line_matches(kCrash, lower);
    if (!is_thrown && line_matches(kGoesOn, lower)) return std::nullopt;
    if (lower.starts_with("\nexception in thread \"")) return Form::Exception;  // Java's
    if (line_matches(kConsequence, lower)) return Form::Consequence;
    if (is_thrown) return Form::Exception;
    if (line_matches(kExit, lower)) return Form::Consequence;
    if (line.level == Level::Error || line_matches(kErrors, lower)) return Form::Error;
    if (line_matches(kDeath, lower)) return Form::Consequence;
    return line_matches(kComplaints, lower) ? std::optional(Form::Complaint) : std::nullopt;
  }

  [[nodiscard]] LoggedError error_of(Form form, const std::string& text) const {
    LoggedError error{form, core::without_confidences(text), std::nullopt};
    error.rank = core::rank_of_error(lower_case(error.text), own_);
    if (error.rank.value_or(0) > 0 && !is_start())
      error.rank = core::rank_of_error(lower_case(core::searchable_part(source_, error.text)), {});
    return error;
  }

  /// The engine has survived the errors before this one.
  [[nodiscard]] bool begins_anew(const LoggedError& error, bool is_crash, bool is_death) const {
    const bool is_thrown = error.form == Form::Exception;
    if (found_.are_fatal) return served_ > 0 && is_thrown;
    if (is_thrown && !is_crash && ordinary_ >= kApartAfterLines) return true;
    if (found_.entries_after < kApartAfter) return false;
    // During a start, the other workers go on for a while after one has failed.
    if (is_death && (is_thrown || !is_start())) return true;
    const auto is_stronger = [&](const LoggedError& one) { return one.form > error.form; };
    return error.form >= Form::Error && std::ranges::none_of(found_.errors, is_stronger);
  }

  void add(LoggedError error, const std::string& lower) {
    const bool is_crash = line_matches(kCrash, lower) && !lower.contains("panic serving");
    const bool is_death = is_crash || line_matches(kDeath, lower);
    if (begins_anew(error, is_crash, is_death)) forget();
    const bool breaks_gpu =
        error.rank && core::diagnose_error(source_, error.text, {}).kind == core::kFatalGpuKind;
    found_.are_fatal = found_.are_fatal || is_death || breaks_gpu;
    ordinary_ = served_ = 0;
    if (error.form >= Form::Error || is_death) found_.entries_after = 0;
    found_.errors.push_back(std::move(error));
  }

  void take_ordinary(const LogLine& line, const std::string& lower) {
    if (line.level == Level::Info && !line_matches(kShutdown, lower)) ++found_.entries_after;
    const bool goes_on = line_matches(kGoesOn, lower) || line_matches(kListens, lower);
    const bool is_progress = line.is_stamped || !found_.are_fatal;  // a dump may be long
    if ((goes_on && !found_.are_fatal) || (is_progress && ++ordinary_ >= kSurvivedAfter)) forget();
  }

  core::Diagnosis::Source source_;
  const core::Texts& own_;
  bool none_served_;
  LogErrors found_;
  std::size_t ordinary_ = 0;          // lines since the last error
  std::size_t served_ = 0;            // requests since then
  std::set<std::string> tracebacks_;  // the writers that are within one
  bool ignores_traceback_ = false;    // Python has said that it ignores the next one
  bool follows_frame_ = false;
  std::optional<std::string>
      thrown_by_;  // the prefix of the previous line, if that is an exception
  std::optional<Echo> echo_;
};

}  // namespace
}  // namespace log_errors

LogErrors errors_in_log(const std::vector<std::string>& lines, core::Diagnosis::Source source,
                        const core::Texts& own, bool none_served) {
  log_errors::Reader reader(source, own, none_served);
  for (const std::string& raw : lines) {
    for (const LogLine& line : parse_log_line(raw)) reader.take(line);
  }
  return std::move(reader).finish();
}

bool shows_serving(const std::vector<std::string>& lines) {
  return std::ranges::any_of(lines, [](const std::string& line) {
    const std::string lower = lower_case(beginning(line, LogLine::kTextBytesMax));
    return core::line_matches(log_errors::kListens, lower) ||
           core::line_matches(log_errors::kGetsRequests, lower);
  });
}

}  // namespace fettle::actions
