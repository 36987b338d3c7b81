#include "core/model/words.h"

#include <array>
#include <cstddef>

namespace fettle::core {
namespace {

template <std::size_t N, typename E>
std::string_view word(const std::array<std::string_view, N>& words, E value) {
  const auto i = static_cast<std::size_t>(value);
  return i < N ? words[i] : std::string_view("unknown");
}

constexpr std::array<std::string_view, 5> kClasses{"reachability", "service", "progress", "quality",
                                                   "hardware"};
constexpr std::array<std::string_view, 4> kServerAdmins{"ready", "drain", "maint", "mixed"};

template <typename E, std::size_t N>
std::optional<E> from_word(const std::array<std::string_view, N>& words, std::string_view text) {
  for (std::size_t i = 0; i < N; ++i) {
    if (words[i] == text) return static_cast<E>(i);
  }
  return std::nullopt;
}

}  // namespace

std::string_view to_string(Outcome outcome) {
  constexpr std::array<std::string_view, 20> kWords{
      "pass",        "refused",     "reset",  "timeout",      "bad_status", "bad_body", "slow",
      "wrong_model", "no_progress", "warned", "cannot_probe", "crawls",     "nonsense", "full",
      "nothing",     "asleep",      "exited", "gpu_lost",     "gpu_fault",  "differs"};
  return word(kWords, outcome);
}

std::string_view in_plain_words(Outcome cause, std::uint32_t level) {
  const bool old = level < kGateVocabulary;
  switch (cause) {
    case Outcome::Pass:
    case Outcome::CannotProbe:
    case Outcome::Nothing:
      break;
    case Outcome::Refused:
      return "connection refused";
    case Outcome::Reset:
      return "connection reset";
    case Outcome::Timeout:
      return old ? "no answer in time" : "no response in time";
    case Outcome::BadStatus:
      return old ? "answers with an error" : "responds with an error";
    case Outcome::BadBody:
      return old ? "gives a wrong answer" : "gives a wrong response";
    case Outcome::Slow:
      return old ? "answers slowly" : "responds slowly";
    case Outcome::WrongModel:
      return "serves another model";
    case Outcome::NoProgress:
      return old ? "takes requests and answers none" : "takes requests and responds to none";
    case Outcome::Warned:
      return old ? "answers, but its probe warns" : "responds, but its probe warns";
    case Outcome::Crawls:
      return old ? "answers ten times slower than its peers"
                 : "responds ten times slower than its peers";
    case Outcome::Nonsense:
      return "writes nonsense";
    case Outcome::Full:
      return "is full, and takes no request";
    case Outcome::Asleep:
      return "was put to sleep or paused";
    case Outcome::Exited:
      return "its process has ended";
    case Outcome::GpuLost:
      return "has lost a GPU";
    case Outcome::GpuFault:
      return "has a faulty GPU";
    case Outcome::Differs:
      return "computes other results than it should";
  }
  return old ? "does not answer" : "does not respond";
}

std::string_view to_string(Verdict verdict) {
  constexpr std::array<std::string_view, 4> kWords{"unknown", "healthy", "degraded", "down"};
  return word(kWords, verdict);
}

std::string_view to_string(FaultClass fault_class) { return word(kClasses, fault_class); }

std::string_view to_string(From from) {
  constexpr std::array<std::string_view, 4> kWords{"each", "turn", "host", "director"};
  return word(kWords, from);
}

std::string_view to_string(Affects affects) {
  constexpr std::array<std::string_view, 3> kWords{"none", "degraded", "down"};
  return word(kWords, affects);
}

std::string_view to_string(Agreement agreement) {
  constexpr std::array<std::string_view, 4> kWords{"off", "warn", "enforce", "observe"};
  return word(kWords, agreement);
}

std::string_view to_string(NodeRole role) {
  constexpr std::array<std::string_view, 3> kWords{"active", "standby", "leaving"};
  return word(kWords, role);
}

std::string_view to_string(Fault fault) {
  constexpr std::array<std::string_view, 6> kWords{"unit.stop", "unit.kill",  "unit.freeze",
                                                   "port.drop", "port.delay", "load"};
  return word(kWords, fault);
}

std::string_view to_string(DrillState state) {
  constexpr std::array<std::string_view, 6> kWords{"breaking", "broken", "ending",
                                                   "passed",   "failed", "stopped"};
  return word(kWords, state);
}

std::string_view to_string(Admin admin) {
  constexpr std::array<std::string_view, 4> kWords{"in_service", "draining", "isolated",
                                                   "maintenance"};
  return word(kWords, admin);
}

std::string_view to_string(AuthType type) {
  constexpr std::array<std::string_view, 4> kWords{"none", "bearer", "basic", "header"};
  return word(kWords, type);
}

std::string_view to_string(BuiltIn built_in) {
  if (built_in == BuiltIn::Off) return "false";
  return built_in == BuiltIn::Isolate ? "isolate" : "restart";
}

std::string_view to_string(Mode mode) {
  constexpr std::array<std::string_view, 3> kWords{"observe", "approve", "enforce"};
  return word(kWords, mode);
}

std::string_view to_string(Trigger trigger) {
  constexpr std::array<std::string_view, 8> kWords{"healthy", "degraded", "down",     "manual",
                                                   "started", "log",      "schedule", "when"};
  return word(kWords, trigger);
}

std::string_view to_string(Round round) {
  static constexpr std::array<std::string_view, 4> kWords{"whole", "check", "stop", "start"};
  return kWords.at(static_cast<std::size_t>(round));
}

std::string_view to_string(Failback failback) {
  switch (failback) {
    case Failback::Swap:
      return "swap";
    case Failback::Return:
      return "return";
    case Failback::Manual:
      break;
  }
  return "manual";
}

std::string_view to_string(Strategy strategy) {
  constexpr std::array<std::string_view, 3> kWords{"rolling", "blue_green", "weighted"};
  return word(kWords, strategy);
}

std::string_view to_string(RolloutState state) {
  constexpr std::array<std::string_view, 6> kWords{"changing",  "watching",   "going_back",
                                                   "succeeded", "taken_back", "failed"};
  return word(kWords, state);
}

std::string_view to_string(RolloutOrder order) {
  constexpr std::array<std::string_view, 4> kWords{"start", "pause", "resume", "abort"};
  return word(kWords, order);
}

std::string_view to_string(Awaits awaits) {
  constexpr std::array<std::string_view, 3> kWords{"nothing", "approval", "resume"};
  return word(kWords, awaits);
}

std::string_view to_string(OnFailure on_failure) {
  constexpr std::array<std::string_view, 5> kWords{"continue", "rollback", "escalate", "abort",
                                                   "pause"};
  return word(kWords, on_failure);
}

std::string_view to_string(MemberRole role) {
  constexpr std::array<std::string_view, 2> kWords{"voter", "agent"};
  return word(kWords, role);
}

std::string_view to_string(RunState state) {
  constexpr std::array<std::string_view, 6> kWords{"running", "waiting",     "succeeded",
                                                   "failed",  "rolled_back", "cancelled"};
  return word(kWords, state);
}

std::string_view to_string(StepState state) {
  constexpr std::array<std::string_view, 8> kWords{"pending", "waiting", "running", "succeeded",
                                                   "failed",  "skipped", "would",   "cancelled"};
  return word(kWords, state);
}

std::string_view to_string(TaskState state) {
  constexpr std::array<std::string_view, 8> kWords{
      "open", "done", "failed", "in_doubt", "refused", "expired", "cancelled", "unreachable"};
  return word(kWords, state);
}

std::string_view to_string(ServerAdmin admin) { return word(kServerAdmins, admin); }

std::optional<ServerAdmin> server_admin_from(std::string_view text) {
  return from_word<ServerAdmin>(kServerAdmins, text);
}

bool is_name(std::string_view text) {
  constexpr std::size_t kNameMax = 63;
  constexpr std::string_view kMay =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
  return !text.empty() && text.size() <= kNameMax &&
         text.find_first_not_of(kMay) == std::string_view::npos;
}

std::string_view to_string(AlertStatus status) {
  constexpr std::array<std::string_view, 2> kWords{"firing", "resolved"};
  return word(kWords, status);
}

std::string_view to_string(Severity severity) {
  constexpr std::array<std::string_view, 3> kWords{"info", "warning", "critical"};
  return word(kWords, severity);
}

}  // namespace fettle::core
