// Happy path: resolve → connect → ask → read to the end.
// Failures: a server that refuses or is silent gets no further question; its answers so far count.
#include "cli/setup/ask.h"

#include <list>

#include "io/http_client.h"
#include "io/resolver.h"

namespace fettle::cli::setup {
namespace {

constexpr core::Duration kAnswerWithin = std::chrono::seconds(5);
constexpr std::size_t kAnswerBytesMax = 4U * 1024 * 1024;
constexpr std::size_t kAtOnceMax = 32;

/// The questions to one server, one after the other.
class Interview {
 public:
  Interview(io::Loop& loop, core::Address address, std::function<void(Reached)> done)
      : address_(std::move(address)), connection_(loop), done_(std::move(done)) {
    connection_.set_keep(false);
    connection_.set_body_max(kAnswerBytesMax);
  }

  void begin(io::Resolver& resolver) {
    resolver.resolve(address_.host, address_.port, [this](const Result<io::SockAddress>& at) {
      if (!at) return done_({});
      at_ = *at;
      ask(0);
    });
  }

 private:
  void ask(std::size_t question) {
    if (question == kQuestions.size()) return finish();
    connection_.request({.tcp = at_}, {.path = kQuestions[question], .host = to_string(address_)},
                        kAnswerWithin,
                        [this, question](io::HttpResult result) { take(question, result); });
  }

  void take(std::size_t question, io::HttpResult& result) {
    if (auto* answer = std::get_if<io::HttpAnswer>(&result)) {
      answers_[kQuestions[question]] = {answer->status, std::move(answer->body)};
    } else if (answers_.empty() || std::get<io::HttpFailure>(result).timeout) {
      return finish();
    }
    ask(question + 1);
  }

  void finish() {
    done_({identify(std::exchange(answers_, {})),
           core::parse_address(io::to_string(at_)).value_or(core::Address{})});
  }

  core::Address address_;
  io::SockAddress at_;
  io::HttpConnection connection_;
  Answers answers_;
  std::function<void(Reached)> done_;
};

}  // namespace

Result<std::string> ask_haproxy(const std::string& socket, const std::string& command) {
  io::Loop loop;
  io::Resolver resolver(loop);
  io::Stream stream(loop);
  io::Timer limit(loop);
  std::string answer;
  std::optional<Status> ended;
  const auto end = [&](Status how) {
    if (!ended) ended = std::move(how);
    loop.stop();
  };
  io::StreamEvents events;
  events.on_open = [&] { stream.write(command + "\n"); };
  events.on_data = [&](std::string_view bytes) {
    if (answer.size() > kAnswerBytesMax) return end(fail(Code::Io, "the answer is too long"));
    answer += bytes;
  };
  events.on_end = [&](io::End how, const std::string& text) {
    end(how == io::End::Eof ? Status{} : fail(Code::Unreachable, text));
  };
  limit.start(kAnswerWithin, [&] { end(fail(Code::Timeout, "no answer in time")); });
  if (const auto tcp = core::parse_address(socket)) {
    resolver.resolve(tcp->host, tcp->port, [&](const Result<io::SockAddress>& at) {
      if (!at) return end(std::unexpected(at.error()));
      stream.connect_tcp(*at, events);
    });
  } else {
    stream.connect_unix(socket, events);
  }
  loop.run();
  FETTLE_CHECK(ended.value_or(Status{}));
  return answer;
}

std::map<core::Address, Reached> ask_servers(const std::set<core::Address>& servers) {
  std::map<core::Address, Reached> reached;
  if (servers.empty()) return reached;
  io::Loop loop;
  io::Resolver resolver(loop);
  std::list<Interview> interviews;
  auto next = servers.begin();
  std::function<void()> begin_next = [&] {
    if (next == servers.end()) return;
    const core::Address address = *next++;
    interviews.emplace_back(loop, address, [&, address](Reached one) {
      reached[address] = std::move(one);
      if (reached.size() == servers.size()) loop.stop();
      begin_next();
    });
    interviews.back().begin(resolver);
  };
  for (std::size_t i = 0; i < kAtOnceMax; ++i) begin_next();
  loop.run();
  return reached;
}

}  // namespace fettle::cli::setup
