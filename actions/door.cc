// Happy path of a program: on the allow-list → its file is safe → start → its end. Failures: not on
// the list or not safe (refused), no such program, another exit code, a signal; killed at its
// deadline, or its end is not known (in doubt).
#include "actions/door.h"

#include <algorithm>
#include <cstring>
#include <optional>
#include <utility>

#include "actions/unit_visits.h"
#include "base/text.h"
#include "core/act/confidences.h"
#include "core/model/unit_name.h"
#include "io/host/accounts.h"
#include "io/loop/files.h"
#include "io/loop/one_answer.h"

namespace fettle::actions {
namespace {

/// One line that a log, a JSON and a terminal take: control characters become blanks, what is no
/// UTF-8 becomes '?'.
std::string one_line(const std::string& bytes) {
  std::string line;
  for (std::size_t at = 0; at < bytes.size();) {
    const std::size_t size = character_size(std::string_view(bytes).substr(at));
    const auto byte = static_cast<unsigned char>(bytes[at]);
    if (size == 0) {
      line += '?';
    } else if (byte < 0x20U || byte == 0x7fU) {
      if (!line.empty() && line.back() != ' ') line += ' ';
    } else {
      line.append(bytes, at, size);
    }
    at += std::max<std::size_t>(size, 1);
  }
  while (line.ends_with(' ')) line.pop_back();
  return line;
}

std::string shown_output(const std::string& output) {
  return core::without_confidences(one_line(output));
}

std::string with_output(const std::string& what, const std::string& output) {
  const std::string said = shown_output(output);
  return said.empty() ? what : what + ": " + said;
}

core::TaskResult result_of(const io::ProcessEnd& end) {
  using How = io::ProcessEnd::How;
  const std::string value = std::to_string(end.value);
  switch (end.how) {
    case How::Exited:
      return {end.value == 0 ? core::TaskState::Done : core::TaskState::Failed,
              with_output("exit code " + value, end.output),
              {}};
    case How::Signalled:
      return {core::TaskState::Failed, with_output("killed by signal " + value, end.output), {}};
    case How::NotStarted:
      return {core::TaskState::Failed, std::string("not started: ") + std::strerror(end.value), {}};
    case How::Lost:
      break;
  }
  return {core::TaskState::InDoubt, with_output("its keeper was killed", end.output), {}};
}

/// By its words alone; nothing: it may run if its file is safe.
std::optional<std::string> why_not(const core::AllowList& allow, const RunProgram& request) {
  const auto lacks = [](const std::string& word, const std::string& value) {
    return "this host's allow-list (allow." + word + ") does not hold " + value;
  };
  if (!request.user.empty() && !core::allows(allow, "users", request.user))
    return lacks("users", request.user);
  for (const auto& [name, value] : request.variables) {
    if (name.contains('=') || !core::allows(allow, "env", name)) return lacks("env", name);
  }
  const std::vector<std::string>& argv = request.argv;
  if (argv.empty()) return "there is no command";
  std::size_t bytes = 0;
  for (const std::string& word : argv) {
    bytes += word.size() + 1;
    if (word.find('\0') != std::string::npos) return "a word of the command holds a NUL";
  }
  if (bytes > core::kCommandBytesMax) return "the command is larger than 32 KiB";
  const std::string& program = argv.front();
  if (!core::is_plain_path(program))
    return program + " is not a valid path: it must be absolute, without '..'";
  if (!core::allows(allow, "exec", program)) {
    return lacks("exec", program);
  }
  return std::nullopt;
}

std::optional<core::Address> host_and_port(const std::optional<io::SockAddress>& address) {
  return address ? core::parse_address(io::to_string(*address)) : std::nullopt;
}

/// It reads files, and may ask a directory server.
Result<io::ProcessCommand> command_for(const RunProgram& request) {
  const std::string name =
      request.user.empty() && request.unprivileged && geteuid() == 0 ? "nobody" : request.user;
  const auto user = io::find_account(name.empty() ? std::to_string(geteuid()) : name);
  io::ProcessCommand command{request.argv, request.environment};
  command.tells_streams_apart = request.tells_streams_apart;
  if (!name.empty()) {
    FETTLE_CHECK(io::account_to_run({name, request.argv}));
    if (user && user->uid != geteuid()) command.identity = io::identity_of(*user);
  } else if (const std::string changer = io::who_could_change(request.argv.front());
             !changer.empty()) {
    return fail(Code::Refused, "not safe to run as root: " + changer);
  }
  core::Texts variables = request.variables;
  if (user) variables.insert({{"HOME", user->home}, {"USER", user->name}});
  if (user && user->uid != 0) variables.emplace("XDG_RUNTIME_DIR", user->runtime_folder());
  for (const auto& [key, value] : variables) {
    std::erase_if(command.environment,
                  [&](const std::string& one) { return one.starts_with(key + "="); });
    command.environment.push_back(key + "=" + value);
  }
  return command;
}

class Program final : public Door::Visit {
 public:
  Program(io::Loop& loop, io::Worker& files, io::Processes& processes, RunProgram request)
      : loop_(loop),
        files_(files),
        processes_(processes),
        request_(std::move(request)),
        answer_(loop) {}

  void begin(const core::AllowList& allow, Door::Done done) {
    answer_.begin(request_.within, std::move(done), [this] { return stop(); });
    if (const auto why = why_not(allow, request_)) {
      return answer_.answer({core::TaskState::Refused, *why, {}});
    }
    auto command = std::make_shared<Result<io::ProcessCommand>>();
    const bool queued = files_.submit(
        loop_, [command, request = request_] { *command = command_for(request); },
        answer_.if_open([this, command] { start(*command); }));
    if (!queued) answer_.answer(core::not_now("this host is too busy"));
  }

 private:
  void start(const Result<io::ProcessCommand>& command) {
    if (!command) return answer_.answer({core::TaskState::Refused, command.error().what, {}});
    auto started = processes_.start(*command, [this](const io::ProcessEnd& end) { ended(end); });
    if (!started) {
      const std::string why = "not started: " + started.error().what;
      return answer_.answer({core::TaskState::Failed, why, {}});
    }
    process_.emplace(std::move(*started));
  }
  void ended(const io::ProcessEnd& end) {
    core::TaskResult result = result_of(end);
    if (request_.returns_output && end.how == io::ProcessEnd::How::Exited) {
      result.output[core::kOutputText] = shown_output(end.output);
      result.output[core::kOutputCode] = std::int64_t{end.value};
      if (end.only_stderr) result.output[core::kOnlyStderr] = true;
    }
    if (end.left_children)
      result.text +=
          "; the processes that it left running were killed. To start a server, use "
          "`restart_command`";
    answer_.answer(std::move(result));
  }
  /// Its time is over.
  core::TaskResult stop() {
    if (!process_) return core::not_now("its time was over before it began");
    const std::string said = process_->output();
    process_.reset();
    return {core::TaskState::InDoubt, with_output("killed at its deadline", said), {}};
  }

  io::Loop& loop_;
  io::Worker& files_;
  io::Processes& processes_;
  RunProgram request_;
  io::OneAnswer<core::TaskResult> answer_;
  std::optional<io::Process> process_;
};

}  // namespace

Door::Door(io::Loop& loop, io::Worker& files, const core::AllowList& allow)
    : loop_(loop), files_(files), allow_(allow), processes_(loop) {}

std::unique_ptr<Door::Visit> Door::ask(Request request, Done done) {
  return std::visit([&](auto& one) { return begin(std::move(one), std::move(done)); }, request);
}

std::unique_ptr<Runtime> Door::runtime_of(const std::string& unit,
                                          const std::optional<core::Address>& address) {
  switch (core::unit_kind(unit)) {
    case core::UnitKind::Container:
      return container_runtime(loop_, files_, container_socket_, core::container_of(unit),
                               kept_events_);
    case core::UnitKind::ByCommand:
      return command_runtime(loop_, files_, processes_, unit, address.value_or(core::Address{}));
    case core::UnitKind::Up:
      return up_runtime(loop_, files_);
    default:
      return systemd_runtime(loop_, files_, unit);
  }
}

std::unique_ptr<Door::Visit> Door::begin(RunProgram request, Done done) {
  auto visit = std::make_unique<Program>(loop_, files_, processes_, std::move(request));
  visit->begin(allow_, std::move(done));
  return visit;
}

std::unique_ptr<Door::Visit> Door::begin(OrderUnit request, Done done) {
  auto runtime = runtime_of(request.order.unit, host_and_port(request.address));
  return order_unit(loop_, files_, allow_, std::move(runtime), std::move(request), std::move(done));
}

std::unique_ptr<Door::Visit> Door::begin(ExplainUnit request, Done done) {
  auto runtime = runtime_of(request.unit, host_and_port(request.address));
  return explain_unit(loop_, files_, processes_, allow_, std::move(runtime), std::move(request),
                      std::move(done));
}

std::unique_ptr<Door::Visit> Door::begin(const BreakNode& request, Done done) {
  return break_node(loop_, processes_, allow_, runtime_of(request.order.unit), request,
                    std::move(done));
}

std::unique_ptr<Door::Visit> Door::begin(const EndChild& request, Done done) {
  return end_child(loop_, allow_, runtime_of(request.unit, request.address), request,
                   std::move(done));
}

}  // namespace fettle::actions
