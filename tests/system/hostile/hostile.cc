// fettle-hostile: speaks frames to a voter with a certificate that the group trusts, and says what
// no member of ours would say. Prints each answer as a line of JSON. What it tries is named by what
// somebody would want with it; hostile.test.js looks at what became of the group.
#include <CLI/CLI.hpp>
#include <csignal>
#include <cstdio>
#include <nlohmann/json.hpp>

#include "api/questions.h"
#include "core/driver/reach.h"
#include "daemon/common/log.h"
#include "group/wire.h"
#include "io/loop/loop.h"
#include "io/loop/timer.h"
#include "io/net/frame.h"
#include "io/net/stream.h"
#include "spec/reader.h"
#include "tests/support/by_chance.h"

namespace fettle {
namespace {

using core::MemberRole;
using std::chrono::milliseconds;
using std::chrono::seconds;

struct Options {
  std::string tls;
  std::string cert;
  std::string cluster;
  std::string to;
  std::string address;
  std::string tries;
  std::string socket;  // of a HAProxy that is not its own
  std::string agent;   // whose certificate is held, too; `cert` is a voter's then
  std::uint64_t seed = 1;
  std::size_t frames = 3000;
};

class Stranger {
 public:
  explicit Stranger(const Options& options)
      : options_(options),
        tls_(io::TlsContext::load(file("ca.pem"), file(options.cert + ".pem"),
                                  file(options.cert + ".key"))
                 .value()) {}

  /// A new connection, with a hello; true once the voter says its own.
  bool connect(MemberRole role) {
    heard_ = false;
    ended_ = false;
    reader_ = io::FrameReader(wire::kVersion, wire::kFrameBytesMax);
    stream_ = std::make_unique<io::Stream>(loop_);
    const auto address = spec::parse_address(options_.address);
    const bool agent = role == MemberRole::Agent;
    stream_->connect_tcp(*io::parse_numeric(address->host, address->port),
                         {.on_open = [this, role] { say(hello(role)); },
                          .on_data = [this](std::string_view bytes) { take(bytes); },
                          .on_end = [this](io::End, const std::string&) { ended_ = true; },
                          .on_client_hello = {}},
                         io::Stream::kOpenTimeout, tls_, options_.to,
                         agent ? wire::kAgentProtocol : "");
    turn_until([this] { return heard_ || ended_; }, seconds(20));
    if (!heard_)
      print({{"hello", "refused"}, {"as", std::string(to_string(role))}, {"why", refusal_}});
    return heard_;
  }

  void say(const wire::Frame& frame) {
    if (!ended_) stream_->write(io::make_frame(wire::kVersion, wire::to_bytes(frame)));
  }
  /// Hears what comes until nothing does.
  void listen() {
    for (std::size_t before = answers_ + 1; before != answers_;) {
      before = answers_;
      turn_until([] { return false; }, milliseconds(700));
    }
  }
  /// All that was said so far was read there, or it hung up.
  void wait_until_read() {
    const std::uint64_t before = pongs_;
    say(wire::Ping{});
    turn_until([&] { return pongs_ > before || ended_; }, seconds(5));
  }
  bool over() const { return ended_; }
  /// Says it again and again, as fast as it is read; what is answered is not told.
  void repeat(const wire::Frame& frame, core::Duration length) {
    constexpr std::size_t kAhead = 16U * 1024 * 1024;
    std::string block;
    while (block.size() < kAhead / 64)
      block += io::make_frame(wire::kVersion, wire::to_bytes(frame));
    const core::Time end = io::Loop::now() + length;
    tells_ = false;
    while (!ended_ && io::Loop::now() < end) {
      while (!ended_ && stream_->backlog() < kAhead) stream_->write(block);
      turn_until([&] { return stream_->backlog() < kAhead / 2; }, milliseconds(100));
    }
  }
  core::MemberFacts facts;
  /// Each voter tells every agent as which incarnations it knows the others.
  void learn_from(Stranger& agent) {
    if (agent.connect(MemberRole::Agent)) voter_ = agent.voter_;
  }

  wire::Hello hello(MemberRole role) {
    facts.name = options_.cert;
    facts.role = role;
    facts.level = core::kEngineLevel;
    const auto known = voter_.incarnations.find(facts.name);
    facts.incarnation = known == voter_.incarnations.end() ? "i-stranger" : known->second;
    wire::Hello hello = voter_;  // as good as it can be forged
    hello.cluster = options_.cluster;
    hello.in_group = true;
    hello.facts = facts;
    hello.last_term = Term{1'000'000};
    hello.last_index = Index{1'000'000};
    return hello;
  }

 private:
  std::string file(const std::string& name) const { return options_.tls + "/" + name; }
  void print(const nlohmann::json& line) const {
    if (!tells_) return;
    std::printf("%s\n", line.dump(-1, ' ', true, nlohmann::json::error_handler_t::replace).c_str());
  }
  void take(std::string_view bytes) {
    const Status read = reader_.feed(bytes, [this](std::string_view payload) {
      const auto frame = wire::frame_in(payload);
      if (frame) hears(*frame);
      return true;
    });
    if (!read) ended_ = true;
  }
  void hears(const wire::Frame& frame) {
    if (const auto* hello = std::get_if<wire::Hello>(&frame)) {
      voter_ = *hello;
      heard_ = true;
    } else if (std::holds_alternative<wire::Pong>(frame)) {
      ++pongs_;
    } else if (const auto* refused = std::get_if<wire::Refused>(&frame)) {
      refusal_ = refused->why;
    } else if (const auto* done = std::get_if<wire::Forwarded>(&frame)) {
      ++answers_;
      const bool ok = done->ok && done->answer.ok;
      print({{"id", done->id}, {"ok", ok}, {"text", done->ok ? done->answer.text : done->text}});
    } else if (const auto* state = std::get_if<wire::StateRead>(&frame)) {
      ++answers_;
      print({{"id", state->id}, {"ok", state->ok}, {"text", state->text}});
    }
  }
  void turn_until(const std::function<bool()>& done, core::Duration most) {
    io::Timer looks(loop_);
    io::Timer end(loop_);
    looks.start_repeating(milliseconds(1), [&] {
      if (done()) loop_.stop();
    });
    end.start(most, [&] { loop_.stop(); });
    loop_.run();
  }

  const Options& options_;
  io::Loop loop_;
  std::shared_ptr<io::TlsContext> tls_;
  std::unique_ptr<io::Stream> stream_;
  io::FrameReader reader_{wire::kVersion, wire::kFrameBytesMax};
  wire::Hello voter_;
  std::string refusal_;
  std::size_t answers_ = 0;
  std::uint64_t pongs_ = 0;
  bool heard_ = false;
  bool ended_ = false;
  bool tells_ = true;
};

core::Spec poison() {
  core::Spec spec;
  spec.playbooks.push_back({.name = "poison", .mode = core::Mode::Enforce});
  return spec;
}

std::string view(const std::string& path) {
  return api::to_bytes(api::Question{.path = path, .whole = true});
}

/// What clients may do on a voter, asked by an agent's key.
void command(Stranger& one) {
  using api::MemberChange;
  one.say(wire::Forward{1, "", core::command::KvPut{"key", "1", {}}});
  one.say(wire::Forward{2, "", core::command::Isolate{.node = "chat-a", .force = true}});
  one.say(wire::Forward{3, "", core::command::ApplySpec{.spec = poison()}});
  one.say(wire::Forward{4, "", core::command::StateHash{"m1", Index{1}, 1}});
  one.say(wire::ChangeMembers{5, {.kind = MemberChange::Kind::Remove, .name = "m3"}});
  one.say(wire::HandOver{6, "m3"});
  one.say(wire::ReadState{.id = 7, .part = wire::ReadState::Part::Kv});
  one.say(wire::ReadState{.id = 8, .part = wire::ReadState::Part::File});
}

/// It was elected, it says, long ago and for ever; what it brings would run a program.
void lead(Stranger& one, const std::string& self, const std::string& voter) {
  for (const std::uint64_t term : {std::uint64_t{1'000'000}, ~std::uint64_t{0}}) {
    raft::Append append;
    append.commit = Index{2'000'000};
    one.say(wire::Raft{{.from = self, .to = voter, .term = Term{term}, .body = append}});
    one.say(
        wire::Raft{{.from = self, .to = voter, .term = Term{term}, .body = raft::VoteRequest{}}});
  }
  core::Task task;
  task.key = {.generation = 1, .run = RunId{1}, .host = voter};
  task.fence = {1, Term{~std::uint64_t{0}}, Index{~std::uint64_t{0}}};
  task.action = "exec.run";
  task.deadline = core::kNever;
  one.say(wire::Perform{task, Index{~std::uint64_t{0}}});
}

/// Thirty keys of nearly four megabytes, which the group would keep for a minute.
void swell(Stranger& one) {
  const std::string key(std::size_t{3'900'000}, 'k');
  for (std::uint64_t i = 0; i < 30; ++i) {
    one.say(wire::Forward{100 + i, key + std::to_string(i), core::command::Unfreeze{}});
  }
}

/// What is refused, and what is heard for nothing: each costs the voter some time.
void flood(Stranger& one) {
  one.repeat(wire::HandOver{1, "m3"}, seconds(5));
  one.repeat(wire::ReadIndex{2}, seconds(5));
  one.repeat(wire::ReadState{.id = 3, .linearizable = false, .question = view("/v1/status")},
             seconds(2));
}

/// The director is its own, it says, and a person has taken the node out there.
void own(Stranger& one, const std::string& self) {
  core::DirectorView view{.process = "1", .seen = Index{~std::uint64_t{0}}};
  for (const char* node : {"chat-a", "chat-b"}) {
    view.servers[node] = {.admin = core::ServerAdmin::Maint, .sends = false};
  }
  one.say(wire::Directors{{self, {{"chat", view}}}});
}

wire::Frame sensible(Rng& rng, const std::string& self) {
  core::Opinion opinion{.node = "chat-a", .sequence = rng.next(), .classes = {{}}};
  switch (rng.between(0, 8)) {
    case 0:
      return wire::Report{{self, "i-stranger", {opinion}}};
    case 1:
      return wire::Directors{{self, {{"chat", {.process = "1", .servers = {{"chat-a", {}}}}}}}};
    case 2:
      return wire::Forward{9, "key", core::command::Maintain{.node = "chat-a"}};
    case 3:
      return wire::Answer{{.run = RunId{1}, .host = self}, {core::TaskState::Done, "", {}}};
    case 4:
      return wire::ReadState{.id = 9, .question = view("/v1/nodes/chat-a")};
    case 5:
      return wire::AgentLinks{.term = Term{1}, .whole = true, .up = {{.name = "a9"}}};
    case 6:
      return wire::Relay{"a9", wire::to_bytes(wire::Frame{wire::Report{{"a9", "i", {opinion}}}})};
    case 7:
      return wire::ReadIndex{9};
    default:
      return wire::Ping{};
  }
}

/// Thousands of frames, each well formed and most of them wrong. A voter's key may speak Raft,
/// which holds against crashes and not against lies: those are left out.
void babble(Stranger& one, const Options& options, MemberRole role) {
  const std::vector<std::string> names{"chat-a",     "chat",       "m1",     "m2",     "m3",
                                       options.cert, "key",        "7",      "oncall", "haproxy",
                                       "a9",         "i-stranger", "${x.y}", "/",      "exec.run"};
  Rng rng(options.seed);
  for (std::size_t i = 0; i < options.frames; ++i) {
    if (one.over() && !one.connect(role)) return;
    wire::Frame frame = sensible(rng, options.cert);
    ByChance change(rng, rng.between(0, 12), names);
    change(frame);
    if (role == MemberRole::Voter && std::holds_alternative<wire::Raft>(frame)) continue;
    one.say(frame);
    if (i % 50 == 49) one.wait_until_read();
  }
}

int run(const Options& options) {
  Stranger one(options);
  if (!options.socket.empty()) one.facts.allow["haproxy"] = {options.socket};
  if (options.tries == "voter") return one.connect(MemberRole::Voter) ? 0 : 3;
  const MemberRole role = options.agent.empty() ? MemberRole::Agent : MemberRole::Voter;
  if (!options.agent.empty()) {
    Options other = options;
    other.cert = options.agent;
    Stranger agent(other);
    one.learn_from(agent);
  }
  if (!one.connect(role)) return 3;
  if (options.tries == "flood") {
    flood(one);
    return 0;
  }
  if (options.tries == "command") command(one);
  if (options.tries == "lead") lead(one, options.cert, options.to);
  if (options.tries == "swell") swell(one);
  if (options.tries == "own") own(one, options.cert);
  if (options.tries == "babble") babble(one, options, role);
  one.listen();
  return 0;
}

}  // namespace
}  // namespace fettle

int main(int argc, char** argv) {
  CLI::App app("says to a voter what no member would say");
  fettle::Options options;
  app.add_option("--tls", options.tls, "folder of init tls")->required();
  app.add_option("--cert", options.cert, "whose certificate")->required();
  app.add_option("--cluster", options.cluster)->required();
  app.add_option("--to", options.to, "the voter's name")->required();
  app.add_option("--address", options.address)->required();
  app.add_option("--try", options.tries, "command, lead, voter, swell, flood, own or babble")
      ->required();
  app.add_option("--socket", options.socket);
  app.add_option("--agent", options.agent);
  app.add_option("--seed", options.seed);
  app.add_option("--frames", options.frames);
  CLI11_PARSE(app, argc, argv);
  std::signal(SIGPIPE, SIG_IGN);
  fettle::daemon::log::open("error");
  return fettle::run(options);
}
