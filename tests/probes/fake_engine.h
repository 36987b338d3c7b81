// FakeEngine: an engine's HTTP server on the test's own loop. It responds as a capture or the test
// says, and keeps the requests that it got.
#pragma once

#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdlib>
#include <fstream>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "io/loop/timer.h"
#include "io/net/listener.h"
#include "probes/engine_json.h"

namespace fettle::probes {

class FakeEngine {
 public:
  static constexpr int kSilence = 0, kHangUp = -1;

  struct Response {
    int status = 404;  // or kSilence, or kHangUp
    std::string body;
    core::Duration after{0};
    std::size_t missing = 0;  // bytes of its body that come only with send_missing()
  };
  struct Request {
    std::string line;  // `GET /health`, or `POST /v1/completions stream` for a stream
    std::string body;
  };
  using Responder = std::function<Response(const Request&)>;

  explicit FakeEngine(io::Loop& loop) : loop_(loop) {
    constexpr int kFirst = 20000, kPorts = 12000;  // below the kernel's own
    for (int i = 0; i < kPorts && listener_ == nullptr; ++i) {
      port_ = static_cast<std::uint16_t>(kFirst + (getpid() + i) % kPorts);
      auto listener = std::make_unique<io::Listener>(loop);
      const auto greet = [this](uv_stream_t* from, bool local) { accept(from, local); };
      if (listener->listen_tcp(*io::parse_numeric("127.0.0.1", port_), greet)) {
        listener_ = std::move(listener);
      }
    }
  }
  std::uint16_t port() const { return port_; }
  void stop_listening() { listener_.reset(); }

  /// Adds engines/ENGINE/STATE.http: `>>> REQUEST`, a line with the status, the body. Of two
  /// responses to one request the newer counts. With FETTLE_NEWEST=1, llama.cpp and Ollama
  /// respond as their newest releases do.
  void replay(const std::string& engine, const std::string& state) {
    const char* newest = std::getenv("FETTLE_NEWEST");
    const bool is_newest = newest != nullptr && std::string_view(newest) == "1" &&
                           (engine == "llamacpp" || engine == "ollama");
    const std::string folder = is_newest ? engine + "_newest" : engine;
    std::ifstream in(FETTLE_SOURCE_DIR "/tests/probes/engines/" + folder + "/" + state + ".http");
    EXPECT_TRUE(in) << folder << " has no file for " << state;
    constexpr std::string_view kRequest = ">>> ";
    std::map<std::string, Response> recorded;
    Response* response = nullptr;
    for (std::string line; std::getline(in, line);) {
      if (line.starts_with(kRequest)) {
        response = &recorded[line.substr(kRequest.size())];
        std::getline(in, line);
        *response = {std::stoi(line)};
      } else if (response != nullptr) {
        response->body += line + "\n";
      }
    }
    for (const auto& [line, one] : recorded) {
      routes_[line] = [fixed = one](const Request&) { return fixed; };
    }
  }
  /// For the request, as a stream or not.
  void on(const std::string& line, const Responder& responder) {
    routes_[line] = routes_[line + " stream"] = responder;
  }
  void on(const std::string& line, const Response& response) {
    on(line, [response](const Request&) { return response; });
  }
  Response response_to(const Request& request) const {
    auto route = routes_.find(request.line);
    if (route == routes_.end()) route = routes_.find(without_query(request.line));
    return route == routes_.end() ? Response{} : route->second(request);
  }

  /// The lines of the requests that make an engine compute, since the last call.
  std::vector<std::string> take_questions() {
    std::vector<std::string> lines;
    for (const Request& request : std::exchange(requests, {})) {
      const bool question = request.line.starts_with("POST") && request.line != "POST /api/show";
      if (question || request.line.starts_with("GET /metrics")) lines.push_back(request.line);
    }
    return lines;
  }
  nlohmann::json last_body() const { return parse_json(requests.back().body); }
  /// Sends one missing byte of each response, and returns how many clients still listened.
  int send_missing() {
    int listening = 0;
    for (const auto& client : clients_) {
      if (client->missing == 0) continue;
      --client->missing;
      client->stream.write("\n");
      ++listening;
    }
    return listening;
  }

  std::vector<Request> requests;
  int left_early = 0;  // clients that hung up while they waited for a response
  /// Later than any capture, so a recorded model of Ollama is held past its expiry: it is in use.
  std::string date = "Fri, 01 Jan 2100 00:00:00 GMT";

 private:
  struct Client {
    explicit Client(io::Loop& loop) : stream(loop), delay(loop) {}
    std::string heard;
    bool waits = false;
    std::size_t missing = 0;
    io::Stream stream;
    io::Timer delay;
  };

  static std::string without_query(const std::string& line) {
    if (line.find('?') == std::string::npos) return line;
    return line.substr(0, line.find('?')) + (line.ends_with(" stream") ? " stream" : "");
  }

  void accept(uv_stream_t* from, bool local) {
    Client* client = clients_.emplace_back(std::make_unique<Client>(loop_)).get();
    const auto heard = [this, client](std::string_view bytes) {
      client->heard += bytes;
      respond_once_whole(*client);
    };
    const auto ended = [this, client](io::End, const std::string&) {
      client->delay.stop();
      client->missing = 0;
      if (client->waits) ++left_early;
    };
    client->stream.accept(from, local, {.on_open = [] {}, .on_data = heard, .on_end = ended});
  }

  void respond_once_whole(Client& client) {
    constexpr std::string_view kLength = "Content-Length: ", kEnd = "\r\n\r\n";
    const std::size_t head = client.heard.find(kEnd);
    if (head == std::string::npos) return;
    const std::size_t length = client.heard.find(kLength);
    const std::size_t size =
        length < head ? std::stoul(client.heard.substr(length + kLength.size())) : 0;
    if (client.heard.size() < head + kEnd.size() + size) return;
    Request request{client.heard.substr(0, client.heard.find(" HTTP/")),
                    client.heard.substr(head + kEnd.size())};
    if (request.body.find("\"stream\":true") != std::string::npos) request.line += " stream";
    client.heard.clear();
    requests.push_back(request);
    const Response response = response_to(request);
    client.waits = true;
    if (response.status == kSilence) return;
    client.delay.start(response.after, [this, &client, response] {
      client.waits = false;
      if (response.status == kHangUp) return client.stream.reset();
      client.missing = response.missing;
      client.stream.write(
          "HTTP/1.1 " + std::to_string(response.status) + " As It Is\r\nDate: " + date +
          "\r\nContent-Length: " + std::to_string(response.body.size() + response.missing) +
          "\r\n\r\n" + response.body);
    });
  }

  io::Loop& loop_;
  std::map<std::string, Responder> routes_;
  std::unique_ptr<io::Listener> listener_;
  std::uint16_t port_ = 0;
  std::vector<std::unique_ptr<Client>> clients_;
};

}  // namespace fettle::probes
