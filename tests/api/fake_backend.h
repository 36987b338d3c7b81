// FakeBackend: a Backend that writes down what it was asked and answers what the test said, always
// on the loop's next turn. ApiServer: a Server with it on a loop of its own thread.
#pragma once

#include <unistd.h>

#include <functional>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "api/backend.h"
#include "api/questions.h"
#include "api/routes/reads.h"
#include "api/server/server.h"
#include "api/traffic/traffic_history.h"
#include "base/check.h"
#include "io/loop/loop.h"
#include "io/loop/service.h"

namespace fettle::api {

class FakeBackend : public Backend {
 public:
  explicit FakeBackend(io::Loop& loop) : loop_(loop) {}

  void read(Question question, bool linearizable, ReadDone done) override {
    reads.push_back(linearizable);
    later([this, question = *question_in(to_bytes(question)), linearizable,
           done = std::move(done)] {
      if (linearizable && !has_leader) return done(fail(Code::NotLeader, "no leader is known"));
      Reading reading{.snapshot = snapshot, .secrets = true};
      if (const auto parts = parts_for(question)) {
        reading.snapshot.state = std::make_shared<core::State>(copy_of(*snapshot.state, *parts));
      }
      done(render(question, reading));
    });
  }
  void read_kv(KvQuery query, bool linearizable,
               std::function<void(Result<KvRead>)> done) override {
    reads.push_back(linearizable);
    later([this, query = std::move(query), linearizable, done = std::move(done)] {
      if (linearizable && !has_leader) return done(fail(Code::NotLeader, "no leader is known"));
      KvRead read{.revision = kv.revision, .stale_ms = snapshot.stale_ms};
      for (const auto& [key, value] : kv.values) {
        if (query.prefix ? key.starts_with(query.key) : key == query.key) read.values[key] = value;
      }
      done(read);
    });
  }
  void write(core::Command command, std::string key, core::Caller caller,
             std::function<void(Result<core::ClientAnswer>)> done) override {
    commands.push_back(std::move(command));
    callers.push_back(std::move(caller));
    keys.push_back(std::move(key));
    if (hold_writes) return held.push_back(std::move(done));
    later([this, done = std::move(done)] {
      if (write_fails) return done(std::unexpected(*write_fails));
      done(answer);
    });
  }
  core::Time log_time() const override { return core::Time{42}; }
  std::vector<std::string> watched() const override { return {"chat-a"}; }
  std::vector<core::ProbeLooks> looks(const std::string& node) const override {
    if (node != "chat-a") return {};
    return {{.probe = "live",
             .looks = {{core::Outcome::Pass, 3}, {core::Outcome::Timeout, 5000}},
             .detail = "no answer in time",
             .cause = core::ProbeCause{.status = 200}}};
  }
  std::map<std::string, RequestsHeard> requests_heard() const override { return heard; }
  const TrafficBook& traffic() const override { return book; }
  void requests(RequestQuery query,
                std::function<void(Result<std::vector<std::string>>)> done) override {
    queries.push_back(std::move(query));
    later([this, done = std::move(done)] { done(records); });
  }
  void parse(std::vector<core::SourceFile> files, std::function<void(ParseOutcome)> done) override {
    parsed.push_back(std::move(files));
    later([this, done = std::move(done)] { done(outcome); });
  }
  void change_members(MemberChange change, std::function<void(Result<std::string>)> done) override {
    changes.push_back(std::move(change));
    later([done = std::move(done)] { done("changed"); });
  }
  std::vector<HostRequest> added_hosts;
  void add_host(HostRequest request, std::function<void(Result<std::string>)> done) override {
    added_hosts.push_back(std::move(request));
    later([done = std::move(done)] { done("{}"); });
  }
  void transfer(std::string to, std::function<void(Result<std::string>)> done) override {
    transfers.push_back(std::move(to));
    later([done = std::move(done)] { done("handed over"); });
  }
  void test_receiver(std::string receiver, std::string who,
                     std::function<void(Result<std::string>)> done) override {
    later([receiver = std::move(receiver), who = std::move(who), done = std::move(done)] {
      if (receiver != "oncall") return done(fail(Code::Io, "connection refused"));
      done("a test by " + who);
    });
  }
  void snapshot_file(std::function<void(Result<std::string>)> done) override {
    later([done = std::move(done)] { done(std::string("bytes\0", 6)); });
  }
  void metrics(std::function<void(Result<Metrics>)> done) override {
    later([this, done = std::move(done)] { done(numbers); });
  }
  std::string ca_pin() const override { return ""; }
  std::string api_address() const override { return ""; }
  Result<io::KeyAndCertificate> authority() const override { return fail(Code::Refused, "no CA"); }
  bool was_ready() const override { return has_caught_up; }
  bool ready() override { return has_leader; }

  Snapshot snapshot{std::make_shared<core::State>(), {}, 0};
  std::map<std::string, RequestsHeard> heard;
  TrafficBook book{.member = "gpu1"};
  std::vector<std::string> records;
  std::vector<RequestQuery> queries;
  core::KvStore kv;
  Metrics numbers;
  ParseOutcome outcome;
  core::ClientAnswer answer{.text = "done"};
  std::optional<Error> write_fails;
  bool has_leader = true;
  bool has_caught_up = true;
  bool hold_writes = false;

  std::vector<bool> reads;
  std::vector<MemberChange> changes;
  std::vector<std::string> transfers;
  std::vector<core::Command> commands;
  std::vector<std::string> keys;
  std::vector<core::Caller> callers;
  std::vector<std::vector<core::SourceFile>> parsed;
  std::vector<std::function<void(Result<core::ClientAnswer>)>> held;

 private:
  void later(std::function<void()> fn) { FETTLE_ASSERT(loop_.post(std::move(fn))); }
  io::Loop& loop_;
};

/// The server listens while this lives; its parts are touched only through on_loop().
class ApiServer {
 public:
  explicit ApiServer(std::chrono::seconds client_timeout = std::chrono::seconds(10),
                     std::string host = "127.0.0.1")
      : folder_(make_folder()), host_(std::move(host)), socket(folder_ + "/fettle.sock") {
    io::raise_descriptor_limit(4 * Server::kTcpConnectionsMax);
    std::promise<void> up;
    thread_ = std::thread([this, client_timeout, &up] { serve(client_timeout, up); });
    up.get_future().wait();
  }
  ~ApiServer() {
    loop_.stop();
    thread_.join();
    unlink(socket.c_str());
    rmdir(folder_.c_str());
  }
  ApiServer(const ApiServer&) = delete;
  ApiServer& operator=(const ApiServer&) = delete;

  /// Runs `fn` on the loop's thread and waits for it.
  void on_loop(const std::function<void(FakeBackend&, Server&)>& fn) {
    std::promise<void> done;
    FETTLE_ASSERT(loop_.post([this, &fn, &done] {
      fn(*backend_, *server_);
      done.set_value();
    }));
    done.get_future().wait();
  }
  void publish(const std::vector<core::Event>& events) {
    on_loop([&](FakeBackend&, Server& server) { server.publish(events); });
  }

 private:
  static std::string make_folder() {
    std::string pattern = "/tmp/fettle-api-XXXXXX";
    FETTLE_ASSERT(mkdtemp(pattern.data()) != nullptr);
    return pattern;
  }
  void serve(std::chrono::seconds client_timeout, std::promise<void>& up) {
    FakeBackend backend(loop_);
    std::unique_ptr<Server> server;
    constexpr int kFirst = 25000;
    constexpr int kPorts = 1000;
    for (int i = 0; i < kPorts && server == nullptr; ++i) {
      port = static_cast<std::uint16_t>(kFirst + (getpid() * 7 + i) % kPorts);
      auto started = Server::start(
          loop_, backend,
          {.tcp = core::Address{host_, port}, .socket = socket, .client_timeout = client_timeout});
      if (started) server = std::move(*started);
    }
    FETTLE_ASSERT(server != nullptr);
    backend_ = &backend;
    server_ = server.get();
    up.set_value();
    loop_.run();
    server.reset();
  }

  std::string folder_;
  std::string host_;
  /// It outlives the thread, whose end it is asked for. ~Loop asserts that uv_loop_close() found no
  /// handle left: the server closed everything.
  io::Loop loop_;
  std::thread thread_;
  FakeBackend* backend_ = nullptr;
  Server* server_ = nullptr;

 public:
  std::string socket;
  std::uint16_t port = 0;
};

}  // namespace fettle::api
