// The gateway's rules under virtual time, with servers and clients that a test plays by hand.
#pragma once

#include <gtest/gtest.h>

#include <deque>
#include <nlohmann/json.hpp>

#include "gateway/rules/intake.h"

namespace fettle::gateway::rig {

using Json = nlohmann::json;

inline std::string token_event(const std::string& id, const Json& delta, const Json& finish = {}) {
  const Json choice{{"index", 0}, {"delta", delta}, {"finish_reason", finish}};
  return "data: " + Json{{"id", id}, {"model", "m"}, {"choices", {choice}}}.dump() + "\n\n";
}

inline std::string chat(const std::string& question, bool stream = true) {
  const Json message{{"role", "user"}, {"content", question}};
  return Json{{"model", "m"}, {"stream", stream}, {"messages", {message}}}.dump();
}

/// One request as a server has it.
struct Call {
  std::string server;
  std::string target;
  std::string body;
  ServerEvents* events = nullptr;  // null: the gateway has closed it
  bool connected = false;
  bool held = false;

  [[nodiscard]] bool is_open() const { return events != nullptr; }
  /// What a continuation is to go on from.
  [[nodiscard]] std::string prefix() const {
    const Json last = Json::parse(body)["messages"].back();
    return last["role"] == "assistant" ? last["content"].get<std::string>() : "";
  }
  void write(const std::string& bytes) const {
    if (is_open()) events->body(bytes);
  }
  void begin_stream() const {
    events->head({.status = 200, .headers = {{"Content-Type", "text/event-stream"}}});
    write(token_event(server, {{"role", "assistant"}, {"content", ""}}));
  }
  void token(const std::string& text) const { write(token_event(server, {{"content", text}})); }
  void end_stream() const {
    write(token_event(server, Json::object(), "stop") + "data: [DONE]\n\n");
    if (is_open()) events->end();
  }
  void respond(std::uint16_t status, const std::string& text) const {
    events->head({.status = status, .length = text.size()});
    write(text);
    if (is_open()) events->end();
  }
};

inline std::string with(const std::string& body, const Json& keys) {
  Json all = Json::parse(body);
  all.update(keys);
  return all.dump();
}

class Client final : public ClientPort {
 public:
  void head(const ResponseHead& got) override {
    EXPECT_EQ(status, 0);
    status = got.status;
  }
  void body(std::string_view more) override {
    EXPECT_TRUE(status != 0 && !ended);
    bytes += more;
  }
  void end() override { EXPECT_FALSE(std::exchange(ended, true)); }
  void abort() override { end(), aborted = true; }
  void cut() override { abort(); }
  [[nodiscard]] bool is_behind() const override { return behind; }
  void hold_upload(bool held) override { upload_held = held; }

  [[nodiscard]] std::vector<Json> objects() const {
    std::vector<Json> all;
    std::istringstream lines(bytes);
    for (std::string line; std::getline(lines, line);) {
      if (line.contains('{')) all.push_back(Json::parse(line.substr(line.find('{'))));
    }
    return all;
  }
  [[nodiscard]] std::string text() const {
    std::string all;
    for (Json one : objects()) {
      const Json content = one["choices"][0]["delta"]["content"];
      if (content.is_string()) all += content.get<std::string>();
    }
    return all;
  }
  [[nodiscard]] std::string error() const {
    for (const Json& one : objects()) {
      if (one.contains("error")) return one["error"].value("code", "");
    }
    return "";
  }
  [[nodiscard]] bool is_whole() const { return ended && bytes.ends_with("data: [DONE]\n\n"); }

  std::unique_ptr<Intake> intake;
  std::uint16_t status = 0;
  std::string bytes;
  bool ended = false, aborted = false, behind = false, upload_held = false;
};

class Rig final : public Outside {
 public:
  enum class Health : std::uint8_t { Good, Failing, Refuses, Silent, Shortage, Gone };

  explicit Rig(const std::vector<std::string>& servers = {"a", "b", "c"}) {
    config.continuation.proven["m"]["chat"] = {"text"};
    for (const std::string& name : servers) config.servers.push_back({name, name, 80});
    order(Configure{config});
  }

  Reply order(const Order& order) {
    Reply reply = services->carry_out(order);
    settle();
    return reply;
  }
  ServiceStatus survey() {
    ServiceStatus status = *order(Survey{.service = "s"}).status;
    std::uint64_t next = 0;
    (*services->find("s"))->list_attempts(next, clients.size(), status.running.emplace());
    return status;
  }
  void hang(const std::vector<std::string>& servers) {
    order(Suspicions{.service = "s", .stalled = servers});
  }
  void set(const std::string& server, Admin admin) { order(SetServer{"s", server, admin}); }

  Client& ask(const std::string& body, const std::string& path = "/v1/chat/completions",
              const std::string& method = "POST", const Headers& headers = {}) {
    Client& client = clients.emplace_back();
    const RequestHead head{
        .method = method, .target = path, .headers = headers, .length = body.size()};
    client.intake = std::make_unique<Intake>(*services, config.listen, head, client);
    for (std::size_t at = 0; at < body.size(); at += kBacklogBytes) {
      client.intake->body(std::string_view(body).substr(at, kBacklogBytes));
    }
    client.intake->complete();
    settle();
    return client;
  }
  /// The same, while only that server takes requests.
  Client& ask_at(const std::string& server, const std::string& body) {
    for (const ServerConfig& one : config.servers) {
      if (one.name != server) set(one.name, Admin::Drain);
    }
    Client& client = ask(body);
    for (const ServerConfig& one : config.servers) set(one.name, Admin::Ready);
    return client;
  }

  std::vector<Call*> open_at(const std::string& server) {
    std::vector<Call*> found;
    for (Call& call : calls) {
      if (call.server == server && call.is_open()) found.push_back(&call);
    }
    return found;
  }
  void kill(const std::string& server) {
    health[server] = Health::Refuses;
    for (const Call* call : open_at(server)) {
      if (call->is_open()) call->events->broken({});
    }
    settle();
  }
  void pass(Duration length) {
    for (const Time until = time + length; time < until;) {
      time = time + kTick;
      services->tick();
      settle();
    }
  }
  /// Runs what the loop would before it waits, and lets connections and checks come about.
  void settle() {
    while (!tasks_.empty()) {
      for (const auto& task : std::exchange(tasks_, {})) task();
    }
  }

  [[nodiscard]] Time now() const override { return time; }
  void later(std::function<void()> task) override { tasks_.push_back(std::move(task)); }
  void in_next_turn(std::function<void()> task) override {
    turns_by_hand ? next_turn.push_back(std::move(task)) : later(std::move(task));
  }
  std::unique_ptr<ServerPort> open(const ServerConfig& server, const RequestHead& head,
                                   std::optional<std::uint64_t> /*length*/, bool fresh,
                                   ServerEvents& events) override {
    const bool is_check = head.target == config.health_path;
    Call& call = (is_check ? checks_ : calls).emplace_back(server.name, head.target, "", &events);
    call.connected = reuses && !fresh;
    if (!call.connected) later([this, &call, is_check] { connect(call, is_check); });
    return std::make_unique<Port>(call);
  }
  void report(const Report& report) override {
    if (const auto* rescue = std::get_if<RescueReport>(&report)) rescues.push_back(*rescue);
    if (const auto* attempt = std::get_if<AttemptReport>(&report)) attempts.push_back(*attempt);
  }
  std::string keyed_hash(std::string_view bytes) override { return std::string(bytes); }

 private:
  class Port final : public ServerPort {
   public:
    explicit Port(Call& call) : call_(call) {}
    ~Port() override { call_.events = nullptr; }
    Port(const Port&) = delete;
    Port& operator=(const Port&) = delete;
    [[nodiscard]] bool is_connected() const override { return call_.connected; }
    void send(std::string_view body, bool /*last*/) override { call_.body += body; }
    [[nodiscard]] std::size_t backlog() const override { return 0; }
    void hold_response(bool held) override { call_.held = held; }

   private:
    Call& call_;
  };

  void connect(Call& call, bool is_check) {
    if (!call.is_open() || health[call.server] == Health::Gone) return;
    if (health[call.server] == Health::Refuses)
      return call.events->broken({Break::Cause::Refused, "refused"});
    if (health[call.server] == Health::Shortage) {
      return call.events->broken({Break::Cause::Shortage, "too many open files"});
    }
    call.connected = true;
    call.events->connected();
    if (!is_check || health[call.server] == Health::Silent) return;
    call.respond(health[call.server] == Health::Good ? 200 : 503, "");
  }

  std::vector<std::function<void()>> tasks_;
  std::deque<Call> checks_;

 public:
  ServiceConfig config{.name = "s", .listen = "127.0.0.1:80"};
  Time time{1};
  bool reuses = false;         // a first attempt finds an idle connection
  bool turns_by_hand = false;  // the test runs `next_turn`
  std::vector<std::function<void()>> next_turn;
  std::map<std::string, Health> health;
  std::deque<Call> calls;
  std::vector<AttemptReport> attempts;
  std::vector<RescueReport> rescues;
  std::unique_ptr<Services> services = std::make_unique<Services>(*this);
  std::deque<Client> clients;
};

/// A stream at server `a` that has written " one".
inline Client& begun(Rig& gateway, const std::string& question = "q") {
  Client& client = gateway.ask_at("a", chat(question));
  gateway.calls.back().begin_stream();
  gateway.calls.back().token(" one");
  return client;
}

inline void finish(const Call& call) {
  call.begin_stream();
  call.token(" two");
  call.end_stream();
}

}  // namespace fettle::gateway::rig
