// HAProxy by its runtime API (Management Guide 9.3): each call is one connection and one line of
// commands; the answer is text until HAProxy closes. A connection is never kept: it would tell
// nothing of a reload, and keep the old process alive. `set server` has no status code: an empty
// answer is success, anything else is HAProxy's own words of why not.
// Failures: no socket, an answer too large or cut, no answer in time, HAProxy refuses.
#include <algorithm>
#include <charconv>
#include <filesystem>
#include <random>
#include <utility>

#include "base/text.h"
#include "directors/director.h"
#include "directors/haproxy_answers.h"
#include "directors/haproxy_log.h"
#include "io/host/proc_files.h"
#include "io/loop/deadline.h"
#include "io/loop/timer.h"
#include "io/net/stream.h"

namespace fettle::directors {
namespace {

/// What is beyond it is not read: 2,000 servers, or 2,000 running requests, fit.
constexpr std::size_t kAnswerBytesMax = 4U * 1024 * 1024;
/// Of a line for several servers. It must fit HAProxy's `tune.bufsize`: 16 KiB, at times only 8.
constexpr std::size_t kJointLineBytesMax = 4096;

/// Without the brackets that an IPv6 address stands in.
std::string host_of(std::string text) {
  const bool bracketed = text.starts_with('[') && text.ends_with(']');
  return bracketed ? text.substr(1, text.size() - 2) : text;
}

/// A word that can stand in a command line and name nothing but itself.
bool is_plain(const std::string& word) {
  return !word.empty() && word.find_first_of(" ;/\\\r\n\t") == std::string::npos;
}

std::string state_words(ServerAdmin admin) { return " state " + std::string(to_string(admin)); }

/// `process` is `PID@START`.
pid_t pid_in(const std::string& process) { return static_cast<pid_t>(io::leading_number(process)); }

/// After a reload HAProxy's master has a new worker, and older ones that still end their answers.
/// `process`: the worker that answers at the socket, `PID@START`.
bool has_older_worker(const std::string& process) {
  const pid_t pid = pid_in(process);
  const pid_t master = io::parent_of(pid);  // 0 if it runs in a namespace of its own
  if (io::short_name_of(master) != "haproxy") return false;  // there is no master
  return std::ranges::any_of(io::children_of(master), [pid](pid_t other) {
    return other != pid && io::short_name_of(other) == "haproxy";
  });
}

class Haproxy final : public Director {
 public:
  Haproxy(std::string socket, std::vector<std::string> backends, std::string requests,
          const DirectorContext& context)
      : socket_(std::move(socket)),
        backends_(std::move(backends)),
        requests_(std::move(requests)),
        salt_(std::random_device{}()),
        loop_(context.loop),
        resolver_(context.resolver),
        timer_(context.loop),
        again_(context.loop) {}
  ~Haproxy() override { *alive_ = false; }

  void survey(bool requests, core::Duration timeout,
              std::function<void(Result<Survey>)> done) override {
    ask([this, requests] { return haproxy::question(backends_, requests); }, timeout,
        [this, requests, done = std::move(done)](const Result<Answer>& answer) {
          if (!answer) return done(std::unexpected(answer.error()));
          auto look = haproxy::read_look(answer->text, backends_, answer->cut, requests);
          if (look) {
            look->older_runs = socket_.starts_with('/') && has_older_worker(look->process);
            keep_warnings(*look);
            return done(std::move(*look));
          }
          const auto& [code, why, cause] = look.error();
          if (code != Code::Corrupt || answer->cut) return done(fail(code, socket_ + ": " + why));
          const std::string begins = haproxy::printable(answer->text).substr(0, 60);
          done(fail(code, socket_ + ": HAProxy's socket responds with garbage: '" + begins + "'"));
        });
  }

  /// The share comes first: a server that returns gets no more than that, or does not return.
  void set(const std::string& server, const ServerWish& wish, core::Duration timeout,
           std::function<void(Status)> done) override {
    const std::string state = state_words(wish.admin);
    if (wish.share == 0) return order(server, state, timeout, std::move(done));
    const core::Time end = io::Loop::now() + timeout;
    order(server, " weight " + std::to_string(wish.share) + "%", timeout,
          [this, server, state, end, done = std::move(done)](const Status& given) {
            if (!given) return done(given);
            order(server, state, std::max<core::Duration>(end - io::Loop::now(), kPauseMin), done);
          });
  }

  void set_weight(const std::string& server, std::optional<std::uint32_t> weight,
                  core::Duration timeout, std::function<void(Status)> done) override {
    order(server, " weight " + (weight ? std::to_string(*weight) : "100%"), timeout,
          std::move(done));
  }

  void end_requests(const std::string& server, core::Duration timeout,
                    const std::function<void(Status)>& done) override {
    if (!is_plain(server)) return command(nullptr, timeout, done);
    std::vector<std::string> commands;
    for (const std::string& backend : backends_) {
      commands.push_back("shutdown sessions server " + backend + "/" + server);
    }
    command([line = joined(commands, ";")] { return line; }, timeout, done);
  }

  std::size_t room_for(const std::vector<JointOrder>& orders) const override {
    std::string line;
    std::size_t count = 0;
    for (const JointOrder& one : orders) {
      add_commands(line, one.server, state_words(one.admin));
      if (!is_plain(one.server) || line.size() > kJointLineBytesMax) break;
      ++count;
    }
    return count;
  }

  void set_all(const std::vector<JointOrder>& orders, core::Duration timeout,
               const std::function<void(Status)>& done) override {
    const auto line_now = [this, orders] {
      std::string line;
      for (const JointOrder& one : orders) {
        if (one.is_due()) add_commands(line, one.server, state_words(one.admin));
      }
      return line;
    };
    command(line_now, timeout, done);
  }

  Result<std::optional<RequestLog>> request_log(const std::string& process) const override {
    if (requests_.empty()) return std::nullopt;
    const pid_t pid = pid_in(process);
    const auto user = socket_.starts_with('/') ? io::user_of(pid) : std::nullopt;
    std::error_code unknown;
    const std::string root =
        std::filesystem::read_symlink("/proc/" + std::to_string(pid) + "/root", unknown);
    if (!user || unknown) {
      return fail(Code::NotFound, requests_ + ": HAProxy does not run beside this member");
    }
    // Anywhere else a spec could have a socket put, or an old one replaced, that is not HAProxy's.
    const std::string home = root == "/" ? socket_.substr(0, socket_.rfind('/')) : root;
    const bool ours = root == "/" && requests_.substr(0, requests_.rfind('/')) == "/run/fettle";
    if (!ours && !requests_.starts_with(home + "/")) {
      return fail(Code::Invalid, requests_ + ": it must lie in " + home +
                                     (root == "/" ? " or in /run/fettle" : ", HAProxy's `chroot`"));
    }
    return RequestLog{requests_, *user};
  }

  std::optional<core::EndedRequest> read_request(std::string_view line) const override {
    auto request = haproxy::read_log_line(line, salt_);
    const bool ours = request && std::ranges::find(backends_, request->backend) != backends_.end();
    return ours ? std::move(request) : std::nullopt;
  }

 private:
  std::string has_no(const std::string& server) const override {
    return "HAProxy has no server " + server + " in " + joined(backends_);
  }

  /// Most polls do not list the requests. A warning about that list holds until the next list, or
  /// until another process answers.
  void keep_warnings(Survey& survey) {
    if (survey.requests || survey.process != warned_of_) warnings_ = survey.warnings;
    warned_of_ = survey.process;
    if (!warnings_.empty()) survey.warnings = warnings_;
  }

  static constexpr core::Duration kPauseMin = std::chrono::milliseconds(5);
  static constexpr core::Duration kPauseMax = std::chrono::milliseconds(160);

  struct Answer {
    std::string text;
    bool cut = false;  // HAProxy had more to say than is read
  };
  using Answered = std::function<void(Result<Answer>)>;
  /// It is called when the connection is open, which may be many tries later.
  using MakeLine = std::function<std::string()>;

  /// The same to the server in each of its backends.
  void add_commands(std::string& line, const std::string& server, const std::string& what) const {
    for (const std::string& backend : backends_) {
      if (!line.empty()) line += ";";
      line += "set server " + backend + "/" + server + what;
    }
  }

  void order(const std::string& server, const std::string& what, core::Duration timeout,
             std::function<void(Status)> done) {
    if (!is_plain(server)) return command(nullptr, timeout, std::move(done));
    std::string line;
    add_commands(line, server, what);
    command([line] { return line; }, timeout, std::move(done));
  }

  void command(MakeLine line, core::Duration timeout, std::function<void(Status)> done) {
    ask(std::move(line), timeout, [done = std::move(done)](const Result<Answer>& answer) {
      if (!answer) return done(std::unexpected(answer.error()));
      const std::string said = haproxy::printable(answer->text);
      if (!said.empty()) return done(fail(Code::Refused, "HAProxy: " + said));
      done({});
    });
  }

  /// Null: the line would have had a name that can't stand in one.
  void ask(MakeLine line, core::Duration timeout, Answered done) {
    done_ = std::move(done);
    answer_ = {};
    timer_.start(timeout,
                 [this] { finish(fail(Code::Timeout, socket_ + ": no response in time")); });
    if (line == nullptr) {
      timer_.start(core::Duration{0},
                   [this] { finish(fail(Code::Invalid, "no such server name")); });
      return;
    }
    line_ = std::move(line);
    pause_ = kPauseMin;
    connect();
  }

  void connect() {
    ++asked_;
    stream_ = std::make_unique<io::Stream>(loop_);
    io::StreamEvents events{
        .on_open = [this] { stream_->write(line_() + "\n"); },
        .on_data = [this](std::string_view bytes) { take(bytes); },
        .on_end = [this](io::End end, const std::string& text) { ended(end, text); },
    };
    if (socket_.starts_with('/'))
      return stream_->connect_unix(socket_, std::move(events), io::kNoDeadline);
    const std::size_t colon = socket_.rfind(':');
    std::uint16_t port = 0;
    std::from_chars(socket_.data() + colon + 1, socket_.data() + socket_.size(), port);
    resolver_.resolve(
        host_of(socket_.substr(0, colon)), port,
        [this, events = std::move(events), asked = asked_,
         alive = alive_](const Result<io::SockAddress>& address) mutable {
          if (!*alive || asked != asked_) return;  // its time was over
          if (!address) {
            return finish(fail(Code::Unreachable, socket_ + ": " + address.error().what));
          }
          stream_->connect_tcp(*address, std::move(events), io::kNoDeadline);
        });
  }

  void take(std::string_view bytes) {
    has_answered_ = true;
    const std::size_t room = kAnswerBytesMax - answer_.text.size();
    answer_.text += bytes.substr(0, room);
    if (bytes.size() <= room) return;
    answer_.cut = true;
    finish(std::move(answer_));
  }

  void ended(io::End end, const std::string& text) {
    // Half of a fleet died, and all is asked of HAProxy at once.
    if (end == io::End::Full) {
      again_.start(pause_, [this] { connect(); });
      pause_ = std::min<core::Duration>(pause_ * 2, kPauseMax);
      return;
    }
    // A socket that has never answered may only be misspelled.
    if (end == io::End::Refused && has_answered_) {
      return finish(fail(Code::Unreachable, "HAProxy is down: " + socket_ + ": " + text,
                         ErrorCause::NotRunning));
    }
    if (end != io::End::Eof) return finish(fail(Code::Unreachable, socket_ + ": " + text));
    finish(std::move(answer_));
  }

  void finish(Result<Answer> answer) {
    ++asked_;
    timer_.stop();
    again_.stop();
    const std::unique_ptr<io::Stream> old = std::move(stream_);
    const Answered done = std::exchange(done_, nullptr);
    done(std::move(answer));
  }

  std::string socket_;
  std::vector<std::string> backends_;
  std::string requests_;
  std::vector<std::string> warnings_;
  std::string warned_of_;  // the process
  std::uint64_t salt_;
  io::Loop& loop_;
  io::Resolver& resolver_;
  io::Timer timer_;
  io::Timer again_;
  MakeLine line_;
  core::Duration pause_{0};
  std::uint64_t asked_ = 0;  // tells a name that was looked up for a connection from a late one
  std::unique_ptr<io::Stream> stream_;
  Answer answer_;
  bool has_answered_ = false;
  Answered done_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace

Result<std::unique_ptr<Director>> make_haproxy(const core::Options& options,
                                               const DirectorContext& context) {
  const std::string socket = core::text_option(options, "socket");
  const auto backends = core::list_option(options, "backend");
  if (socket.empty() || backends.empty())
    return fail(Code::Invalid, "haproxy needs socket and backend");
  for (const std::string& backend : backends) {
    if (is_plain(backend)) continue;
    return fail(Code::Invalid, "'" + backend + "' is not a valid backend name");
  }
  return std::make_unique<Haproxy>(socket, backends, core::text_option(options, "requests"),
                                   context);
}

}  // namespace fettle::directors
