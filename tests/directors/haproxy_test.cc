// A real HAProxy between a client and two engines that this test plays by hand: what it tells of
// them, and what core::RequestJudge makes of that.
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "actions/action.h"
#include "core/detect/requests/request_judge.h"
#include "directors/director.h"
#include "directors/shared.h"
#include "tests/actions/programs.h"

namespace fettle::directors::haproxy_test {
namespace {

using core::Evidence;
using core::Outcome;
using core::ServerAdmin;
using std::chrono::milliseconds;
using std::chrono::seconds;

/// One end of a connection, with blocking calls that give up after kPatience.
class Wire {
 public:
  explicit Wire(int socket) : socket_(socket) {
    const timeval patience{.tv_sec = kPatience.count(), .tv_usec = 0};
    setsockopt(socket_, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
  }
  Wire(Wire&& other) noexcept : socket_(std::exchange(other.socket_, -1)) {}
  Wire(const Wire&) = delete;
  ~Wire() {
    if (socket_ >= 0) close(socket_);
  }
  void say(const std::string& text) const {
    EXPECT_EQ(send(socket_, text.data(), text.size(), MSG_NOSIGNAL), std::ssize(text));
  }
  /// What comes, until it holds `end` or there is no more.
  std::string hear(const std::string& end) const {
    std::string heard;
    char part[1024];
    while (heard.find(end) == std::string::npos) {
      const ssize_t count = recv(socket_, part, sizeof part, 0);
      if (count <= 0) break;
      heard.append(part, static_cast<std::size_t>(count));
    }
    return heard;
  }
  int socket() const { return socket_; }

 private:
  int socket_;
};

/// A port that accepts, as a stopped process's still does; what becomes of a request is up to the
/// test.
class Engine {
 public:
  Engine() : listener_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in address{.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t size = sizeof address;
    auto* raw = reinterpret_cast<sockaddr*>(&address);
    EXPECT_EQ(bind(listener_.socket(), raw, size), 0);
    EXPECT_EQ(listen(listener_.socket(), 16), 0);
    getsockname(listener_.socket(), raw, &size);
    port_ = ntohs(address.sin_port);
  }
  std::uint16_t port() const { return port_; }
  /// The next request, once all of it is here.
  Wire request() const {
    Wire wire(accept(listener_.socket(), nullptr, nullptr));
    EXPECT_NE(wire.hear("\r\n\r\n"), "");
    return wire;
  }

 private:
  Wire listener_;
  std::uint16_t port_ = 0;
};

constexpr const char* kWhole = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok";
constexpr const char* kBegun = "HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\ntoken";

class Haproxy : public testing::Test {
 protected:
  void SetUp() override {
    const auto server = [](const char* name, std::uint16_t port) {
      return "  server " + std::string(name) + " 127.0.0.1:" + std::to_string(port);
    };
    std::ofstream(folder.path("haproxy.cfg"))
        << "global\n  stats socket " << folder.path("admin.sock") << " level admin\n"
        << "defaults\n  mode http\n  retries 0\n  timeout connect 5s\n  timeout client 1m\n"
        << "  timeout server 1m\n"
        << "frontend front\n  bind unix@" << folder.path("front.sock") << "\n"
        << "  default_backend be_chat\n"
        << "backend be_chat\n  use-server a if { path /a }\n  use-server b if { path /b }\n"
        << server("a", a.value().port()) << "\n"
        << server("b", b.port()) << " weight 50\n"
        << server("off", b.port()) << " disabled\n";
    start();
    judge.watch({.servers = {{"chat-a", "a"}, {"chat-b", "b"}}}, now);
  }
  void TearDown() override { stop(); }

  void start() {
    const std::string file = folder.path("haproxy.cfg");
    process = fork();
    if (process == 0) {
      execlp("haproxy", "haproxy", "-db", "-q", "-f", file.c_str(), nullptr);
      _exit(127);
    }
    const auto up = [&] { return director_up(); };
    ASSERT_TRUE(turn_until(loop, up)) << "HAProxy does not answer";
  }
  void stop() const {
    kill(process, SIGKILL);
    waitpid(process, nullptr, 0);
  }
  bool director_up() {
    if (!asked && !answers) {
      asked = true;
      director->survey(false, seconds(1), [this](const Result<Survey>& survey) {
        asked = false;
        answers = survey.has_value();
      });
    }
    return answers;
  }

  Wire client(const std::string& request) const {
    Wire wire(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
    sockaddr_un address{.sun_family = AF_UNIX};
    folder.path("front.sock").copy(address.sun_path, sizeof address.sun_path - 1);
    EXPECT_EQ(connect(wire.socket(), reinterpret_cast<sockaddr*>(&address), sizeof address), 0);
    wire.say(request + " HTTP/1.1\r\nHost: chat\r\nContent-Length: 0\r\n\r\n");
    return wire;
  }

  Survey look() {
    std::optional<Survey> found;
    director->survey(true, kPatience, [&](Result<Survey> survey) {
      EXPECT_TRUE(survey.has_value());
      found = survey.value_or(Survey{});
    });
    turn_until(loop, [&] { return found.has_value(); });
    return found.value_or(Survey{});
  }
  /// What the next looks make of `node`, each a second of the judge's time after the one before.
  Evidence evidence(const std::string& node = "chat-a") {
    now = now + seconds(1);
    return judge.polled(look(), false, now).at(node).evidence;
  }
  void probed(const char* probe, Outcome outcome) {
    const core::Sample sample{.node = "chat-a", .probe = probe, .outcome = outcome, .at = now};
    judge.record().probed(sample, outcome);
    judge.probed("a", sample, outcome);
  }
  /// Looks until the evidence is as expected: HAProxy takes a moment to see what its wires say.
  bool comes_to(Evidence expected) {
    for (int i = 0; i < 25; ++i) {
      if (evidence() == expected) return true;
      usleep(10'000);
    }
    return false;
  }
  void set(const std::string& server, ServerAdmin wanted, std::uint32_t share = 0) {
    std::optional<Status> done;
    director->set(server, {wanted, share}, kPatience, [&](const Status& status) { done = status; });
    turn_until(loop, [&] { return done.has_value(); });
    EXPECT_TRUE(done.value_or(Status{}).has_value());
  }

  Programs folder;
  std::optional<Engine> a{std::in_place};
  Engine b;
  pid_t process = 0;
  io::Loop loop;
  io::Resolver resolver{loop};
  io::Worker files{"files"};
  std::unique_ptr<Director> director =
      *make("haproxy", {{"socket", folder.path("admin.sock")}, {"backend", std::string("be_chat")}},
            {loop, resolver, files});
  core::RequestJudge judge;
  core::Time now{1};
  bool asked = false;
  bool answers = false;
};

TEST_F(Haproxy, AnAnswerThatMovesSpeaksForASlowNode) {
  const Wire user = client("POST /a");
  const Wire engine = a->request();
  probed("live", Outcome::Timeout);
  EXPECT_EQ(evidence(), Evidence::None);
  engine.say("HTTP/1.1 200 OK\r\nContent-Length: 1000\r\n\r\ntoken");
  user.hear("token");
  EXPECT_EQ(evidence(), Evidence::None) << "a header is no service";
  engine.say(std::string(200, 't').c_str());
  EXPECT_TRUE(comes_to(Evidence::Answers));
}

TEST_F(Haproxy, ARequestThatEndedWholeSpeaksForASlowNode) {
  probed("live", Outcome::Timeout);
  evidence();
  const Wire user = client("POST /a");
  const Wire engine = a->request();
  EXPECT_EQ(evidence(), Evidence::None);
  engine.say(kWhole);
  user.hear("ok");
  EXPECT_TRUE(comes_to(Evidence::Answers));
}

TEST_F(Haproxy, AnAnswerThatBreaksOffIsAFailure) {
  probed("live", Outcome::Timeout);
  evidence();
  const Wire user = client("POST /a");
  {
    const Wire engine = a->request();
    EXPECT_EQ(evidence(), Evidence::None);
  }
  EXPECT_TRUE(user.hear("\r\n\r\n").starts_with("HTTP/1.1 502"));
  EXPECT_EQ(evidence(), Evidence::Fails);
  EXPECT_EQ(evidence(), Evidence::Fails);
}

TEST_F(Haproxy, EndsTheRequestsOfOneServer) {
  const auto ends = [&](const std::string& server) {
    std::optional<Status> done;
    director->end_requests(server, kPatience, [&](const Status& status) { done = status; });
    turn_until(loop, [&] { return done.has_value(); });
    return done && done->has_value();
  };
  const Wire waiting = client("POST /a");
  const Wire silent = a->request();
  const Wire other = client("POST /b");
  const Wire peer = b.request();
  set("a", ServerAdmin::Maint);
  EXPECT_FALSE(ends("nobody"));
  EXPECT_FALSE(ends("a;shutdown sessions server be_chat/b"));
  EXPECT_TRUE(ends("a"));
  EXPECT_TRUE(waiting.hear("\r\n\r\n").starts_with("HTTP/1.1 502"));
  peer.say(kWhole);
  EXPECT_TRUE(other.hear("ok").starts_with("HTTP/1.1 200"));
  EXPECT_EQ(look().servers.at("b").counts.not_answered, 0U);
}

TEST_F(Haproxy, AConnectionThatIsRefusedIsAFailure) {
  a.reset();
  probed("port", Outcome::Refused);
  EXPECT_EQ(evidence(), Evidence::None);
  EXPECT_TRUE(client("POST /a").hear("\r\n\r\n").starts_with("HTTP/1.1 503"));
  EXPECT_EQ(evidence(), Evidence::Fails);
}

TEST_F(Haproxy, ARequestWaitsLongerThanItsPeersTake) {
  const Wire user = client("POST /a");
  probed("live", Outcome::Timeout);
  EXPECT_EQ(evidence(), Evidence::None);
  EXPECT_EQ(evidence(), Evidence::None) << "nobody else answers, so nothing can be compared";
  const Wire other = client("POST /b");
  const Wire engine = b.request();
  evidence();
  engine.say(kWhole);
  other.hear("ok");
  EXPECT_TRUE(comes_to(Evidence::Waits));
}

TEST_F(Haproxy, AClientThatDoesNotReadPacesItsResponse) {
  const Wire user = client("POST /a");
  const Wire engine = a->request();
  engine.say("HTTP/1.1 200 OK\r\nContent-Length: 1000000000\r\n\r\ntoken");
  user.hear("token");
  const Survey reading = look();
  EXPECT_EQ(reading.warnings, std::vector<std::string>{});
  EXPECT_FALSE(reading.requests.value().running.at(0).client_paced);
  const std::string tokens(1U << 20U, 'x');
  bool paced = false;
  for (int i = 0; i < 200 && !paced; ++i) {
    send(engine.socket(), tokens.data(), tokens.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
    usleep(10'000);
    paced = look().requests.value().running.at(0).client_paced;
  }
  EXPECT_TRUE(paced);
}

TEST_F(Haproxy, MaintLetsARunningAnswerEndAndReadyIsUpAtOnce) {
  const Wire user = client("POST /a");
  const Wire engine = a->request();
  set("a", ServerAdmin::Maint);
  EXPECT_EQ(look().servers.at("a").view.admin, ServerAdmin::Maint);
  EXPECT_FALSE(look().servers.at("a").view.sends);
  engine.say(kWhole);
  EXPECT_TRUE(user.hear("ok").ends_with("ok"));
  set("a", ServerAdmin::Ready);
  EXPECT_TRUE(look().servers.at("a").view.sends);
}

TEST_F(Haproxy, AServerGetsAShareOfItsRequests) {
  set("b", ServerAdmin::Ready, 10);
  const core::ServerLook b_now = look().servers.at("b");
  EXPECT_EQ(b_now.weight, 5U);
  EXPECT_EQ(b_now.view.weight, 50U);
  EXPECT_TRUE(b_now.has_share(10));
  set("b", ServerAdmin::Ready, 100);
  EXPECT_EQ(look().servers.at("b").weight, 50U);
}

TEST_F(Haproxy, ItTellsHowManyRequestsWereLostWhoeverLostThem) {
  const Wire user = client("POST /a");
  a->request().say(kWhole);
  user.hear("ok");
  set("a", ServerAdmin::Maint);
  set("b", ServerAdmin::Maint);
  client("POST /a").hear("503");
  const Survey survey = look();
  EXPECT_EQ(survey.asked, 2U);
  EXPECT_EQ(survey.unanswered, 1U) << "no server could take it";
}

TEST_F(Haproxy, WhatItsFileDisabledIsToldFromWhatSomebodySetLater) {
  EXPECT_TRUE(look().servers.at("off").view.disabled);
  set("a", ServerAdmin::Maint);
  EXPECT_FALSE(look().servers.at("a").view.disabled);
}

TEST_F(Haproxy, HundredsOfOrdersAtOnceAreAllDone) {
  std::vector<std::unique_ptr<Director>> directors;
  std::vector<Status> done;
  for (int i = 0; i < 600; ++i) {
    directors.push_back(*make(
        "haproxy", {{"socket", folder.path("admin.sock")}, {"backend", std::string("be_chat")}},
        {loop, resolver, files}));
    directors.back()->set("a", {ServerAdmin::Maint}, kPatience,
                          [&](const Status& status) { done.push_back(status); });
  }
  EXPECT_TRUE(turn_until(loop, [&] { return done.size() == directors.size(); }));
  for (const Status& status : done) EXPECT_TRUE(status) << status.error().what;
}

/// Changes that wait for their turn, and behave as a traffic act does.
class HaproxyJoint : public Haproxy {
 protected:
  struct Change {
    std::shared_ptr<void> wanted = std::make_shared<bool>(true);
    SharedDirectors::Turn turn;
    std::unique_ptr<Director> director;
    std::optional<Status> told;
  };

  Change& take_out(const std::string& server, core::Duration within = kPatience) {
    Change& change = changes.emplace_back();
    const auto sending = [this, &change](SharedDirectors::Turn turn) {
      if (turn == nullptr || turn != last_turn.lock()) ++connections;
      last_turn = turn;
      change.turn = std::move(turn);
    };
    const auto sent = [&change](const Status& status) {
      change.told = status;
      change.turn.reset();
    };
    const JointOrder order{server, ServerAdmin::Maint, io::Loop::now() + within, change.wanted};
    const auto alone = [=, this, &change](SharedDirectors::Turn turn) {
      if (!order.is_due()) return;
      sending(std::move(turn));
      change.director = *make(key.first, key.second, {loop, resolver, files});
      change.director->set(server, {order.admin}, within, sent);
    };
    shared.await_turn(key, "socket", alone, SharedDirectors::Joint{order, sending, sent});
    return change;
  }
  void take_out_a(std::size_t times) {
    for (std::size_t i = 0; i < times; ++i) take_out("a");
  }
  bool confirmed(std::size_t count) {
    const auto is_confirmed = [](const Change& one) { return one.told && one.told->has_value(); };
    return turn_until(
        loop, [&] { return std::cmp_equal(std::ranges::count_if(changes, is_confirmed), count); });
  }

  static constexpr std::size_t kAlone = SharedDirectors::kChangesAtOnce;  // these need not wait
  SharedDirectors::Key key{
      "haproxy", {{"socket", folder.path("admin.sock")}, {"backend", std::string("be_chat")}}};
  std::deque<Change> changes;
  std::weak_ptr<void> last_turn;
  std::size_t connections = 0;
  SharedDirectors shared{{loop, resolver, files}};
};

TEST_F(HaproxyJoint, AThousandChangesTakeFewConnections) {
  take_out_a(999);
  take_out("b");
  EXPECT_TRUE(confirmed(1000));
  EXPECT_LE(connections, kAlone + 9);
  EXPECT_EQ(look().servers.at("b").view.admin, ServerAdmin::Maint);
}

TEST_F(HaproxyJoint, ALineIsBounded) {
  const auto named = [](std::size_t bytes) {
    return JointOrder{.server = std::string(bytes, 'x')};
  };
  const std::size_t room = 4096 - 1 - 2 * std::string("set server be_chat/ state ready").size();
  EXPECT_EQ(director->room_for({named(1), named(room - 1)}), 2U);
  EXPECT_EQ(director->room_for({named(1), named(room)}), 1U);
  EXPECT_EQ(director->room_for({named(1), {.server = "a;help"}, named(1)}), 1U);
}

TEST_F(HaproxyJoint, AnUnknownServerAmongThemFailsAlone) {
  take_out_a(kAlone + 3);
  const Change& unknown = take_out("nobody");
  take_out("b");
  EXPECT_TRUE(confirmed(kAlone + 4));
  ASSERT_TRUE(turn_until(loop, [&] { return unknown.told.has_value(); }));
  ASSERT_FALSE(unknown.told->has_value());
  EXPECT_EQ(unknown.told->error().what, "HAProxy: No such server.");
  EXPECT_EQ(look().servers.at("b").view.admin, ServerAdmin::Maint);
}

TEST_F(HaproxyJoint, AChangeThatIsCancelledOrLateIsNotSent) {
  take_out_a(kAlone + 1);
  take_out("b").wanted.reset();
  take_out("b", seconds(0));
  take_out_a(1);
  EXPECT_TRUE(confirmed(kAlone + 2));
  EXPECT_EQ(look().servers.at("b").view.admin, ServerAdmin::Ready);
}

TEST_F(HaproxyJoint, AChangeThatIsCancelledWhileItConnectsIsNotSent) {
  const auto kept = std::make_shared<bool>(true);
  auto cancelled = std::make_shared<bool>(true);
  const core::Time until = io::Loop::now() + kPatience;
  bool done = false;
  director->set_all(
      {{"a", ServerAdmin::Maint, until, kept}, {"b", ServerAdmin::Maint, until, cancelled}},
      kPatience, [&](const Status& status) { done = status.has_value(); });
  cancelled.reset();
  EXPECT_TRUE(turn_until(loop, [&] { return done; }));
  EXPECT_EQ(look().servers.at("a").view.admin, ServerAdmin::Maint);
  EXPECT_EQ(look().servers.at("b").view.admin, ServerAdmin::Ready);
}

TEST_F(Haproxy, ActsThatGoTogetherAreNotedAndADestroyedOneIsNotSent) {
  const std::string socket = folder.path("admin.sock");
  core::AllowList allow;
  allow[kinds().front().allow] = {socket};
  actions::Door door{loop, files, allow};
  actions::ActionContext context{loop, allow, door, resolver, files};
  std::vector<std::unique_ptr<actions::Action>> acts;
  int noted = 0, confirmed = 0, done = 0;
  bool b_noted = false;
  context.on_change = [&](const DirectorKey&, const ServerChange& change) {
    if (change.server == "a") ++(change.confirmed ? confirmed : noted);
    if (b_noted) acts.at(9).reset();  // its line is not written yet
    b_noted = b_noted || change.server == "b";
  };
  // The first has a look of its own; the others share the next one.
  for (const char* server : {"off", "a", "a", "a", "a", "a", "a", "a", "a", "b", "a"}) {
    core::Task task;
    task.input = {{"director", std::string("haproxy")},
                  {"socket", socket},
                  {"backend", std::string("be_chat")},
                  {"server", std::string(server)}};
    acts.push_back(*actions::make("traffic.isolate", context));
    acts.back()->start(task, kPatience, [&](const core::TaskResult& result) {
      EXPECT_EQ(result.state, core::TaskState::Done) << result.text;
      ++done;
    });
  }
  EXPECT_TRUE(turn_until(loop, [&] { return done == 10; }));
  EXPECT_EQ(noted, 9);
  EXPECT_EQ(confirmed, 9);
  EXPECT_EQ(look().servers.at("b").view.admin, ServerAdmin::Ready);
}

TEST_F(Haproxy, ARestartIsAnotherProcessAndForgetsWhatWasSet) {
  set("a", ServerAdmin::Maint);
  const std::string before = look().process;
  stop();
  answers = false;
  start();
  EXPECT_NE(look().process, before);
  EXPECT_EQ(look().servers.at("a").view.admin, ServerAdmin::Ready);
}

}  // namespace
}  // namespace fettle::directors::haproxy_test
