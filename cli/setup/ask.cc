// Happy path: resolve → connect → ask → read to the end.
// Failures: a server that refuses or is silent gets no further question; its answers so far count.
#include "cli/setup/ask.h"

#include <list>

#include "cli/client/unverified_tls.h"
#include "cli/setup/tls_client.h"
#include "io/clients/http_client.h"
#include "io/net/resolver.h"

namespace fettle::cli::setup {
namespace {

constexpr core::Duration kAnswerWithin = std::chrono::seconds(5);
constexpr std::size_t kAnswerBytesMax = 4U * 1024 * 1024;
constexpr std::size_t kAtOnceMax = 32;

NoResponse no_response_of(const io::HttpFailure& failure) {
  if (failure.end == io::End::Refused) return NoResponse::Refused;
  if (failure.end == io::End::Tls) return NoResponse::NotTls;
  const bool closed = failure.end == io::End::Reset || failure.end == io::End::Eof;
  return closed ? NoResponse::HangsUp : NoResponse::Silent;
}

/// The questions to one server, one after the other.
class Interview {
 public:
  Interview(io::Loop& loop, TlsClient& client, const Servers::value_type& server,
            std::string api_key, const spec::Engines& engines, std::function<void(Reached)> done)
      : address_(server.first),
        options_(server.second),
        api_key_(std::move(api_key)),
        engines_(engines),
        questions_(questions(engines)),
        client_(client),
        connection_(loop),
        done_(std::move(done)) {
    connection_.set_keep(false);
    connection_.set_body_max(kAnswerBytesMax);
    if (options_.tls) tls_ = Tls{.ca = options_.ca_file, .server_name = options_.server_name};
  }

  void begin(io::Resolver& resolver) {
    resolver.resolve(address_.host, address_.port, [this](const Result<io::SockAddress>& at) {
      if (!at) return done_({.identity = {.tls = tls_}});
      at_ = *at;
      options_.tls ? verify() : ask(0);
    });
  }

 private:
  /// Each is tried at most once, in this order.
  enum class Way : std::uint8_t { Plain, Verified, Unverified };

  const std::string& server_name() const {
    return options_.server_name.empty() ? address_.host : options_.server_name;
  }
  std::string ca() const { return options_.ca_file.empty() ? kSystemCa : options_.ca_file; }

  void verify() {
    const auto context = client_.verifying(ca(), server_name());
    context ? use(Way::Verified, *context) : skip_verifying(context.error().what);
  }

  void skip_verifying(const std::string& problem) {
    problem_ = problem;
    const auto context = unverified_tls(server_name());
    context ? use(Way::Unverified, *context) : finish();
  }

  void use(Way way, std::shared_ptr<io::TlsContext> context) {
    way_ = way;
    context_ = std::move(context);
    ask(0);
  }

  void ask(std::size_t question) {
    while (question < questions_.size() && !is_asked(questions_[question], answers_, engines_))
      ++question;
    if (question == questions_.size()) return finish();
    io::HttpRequest request{.path = questions_[question], .host = to_string(address_)};
    if (!api_key_.empty() && way_ != Way::Unverified) {
      request.headers["Authorization"] = "Bearer " + api_key_;
    }
    connection_.request({.tcp = at_, .tls = context_}, std::move(request), kAnswerWithin,
                        [this, question](io::HttpResult result) { take(question, result); });
  }

  void take(std::size_t question, io::HttpResult& result) {
    if (auto* got = std::get_if<io::HttpAnswer>(&result)) {
      Answer answer{got->status, std::move(got->body)};
      if (question == 0 && way_ == Way::Plain && asks_for_tls(answer)) return verify();
      if (question == 0 && way_ != Way::Plain) speaks_tls();
      answers_[questions_[question]] = std::move(answer);
    } else if (answers_.empty()) {
      return try_next_way(std::get<io::HttpFailure>(result));
    } else if (std::get<io::HttpFailure>(result).end == io::End::Refused) {
      has_ended_ = true;
      return finish();
    } else if (std::get<io::HttpFailure>(result).timeout) {
      is_cut_short_ = true;
      return finish();
    }
    ask(question + 1);
  }

  /// A TLS server hangs up on plain HTTP, or sends an alert.
  void try_next_way(const io::HttpFailure& failure) {
    no_response_ = no_response_of(failure);
    const bool hung_up = failure.garbage || failure.end == io::End::Reset;
    if (way_ == Way::Plain && hung_up) return verify();
    const bool untrusted = failure.end == io::End::Untrusted;
    if (untrusted && way_ == Way::Verified) return skip_verifying(failure.text);
    if (untrusted) {
      speaks_tls();
      tls_->needs_client_cert = true;
    }
    finish();
  }

  void speaks_tls() {
    tls_ = Tls{.ca = way_ == Way::Verified ? ca() : options_.ca_file,
               .server_name = options_.server_name,
               .problem = problem_};
  }

  void finish() {
    Identity identity = identify(std::exchange(answers_, {}), engines_);
    // The paths that were not asked may have shown more.
    if (has_ended_ || (is_cut_short_ && identity.engine.empty() && identity.health_path.empty()))
      identity.starting = true;
    identity.tls = tls_;
    identity.no_response = no_response_;
    const std::string accepted = io::to_string(io::each_of(at_).front());
    done_({std::move(identity), core::parse_address(accepted).value_or(core::Address{})});
  }

  core::Address address_;
  ServerOptions options_;
  std::string api_key_;
  const spec::Engines& engines_;
  Words questions_;
  bool is_cut_short_ = false;
  bool has_ended_ = false;  // its port closed between two questions
  TlsClient& client_;
  io::SockAddress at_;
  Way way_ = Way::Plain;
  std::shared_ptr<io::TlsContext> context_;
  std::string problem_;  // of the attempt to verify
  std::optional<Tls> tls_;
  NoResponse no_response_ = NoResponse::Silent;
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
    if (answer.size() > kAnswerBytesMax) return end(fail(Code::Io, "the response is too long"));
    answer += bytes;
  };
  events.on_end = [&](io::End how, const std::string& text) {
    end(how == io::End::Eof ? Status{} : fail(Code::Unreachable, text));
  };
  limit.start(kAnswerWithin, [&] { end(fail(Code::Timeout, "no response in time")); });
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

std::map<core::Address, Reached> ask_servers(const Servers& servers, const std::string& api_key,
                                             const spec::Engines& engines) {
  std::map<core::Address, Reached> reached;
  if (servers.empty()) return reached;
  io::Loop loop;
  io::Resolver resolver(loop);
  TlsClient tls;
  std::list<Interview> interviews;
  auto next = servers.begin();
  std::function<void()> begin_next = [&] {
    if (next == servers.end()) return;
    const Servers::value_type& server = *next++;
    interviews.emplace_back(loop, tls, server, api_key, engines,
                            [&, address = server.first](Reached one) {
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
