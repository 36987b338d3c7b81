// The clients and the servers of `./dev bench gateway`, in one thread that never sleeps while it
// measures. A latency ends at the kernel's timestamp of arrival, so this program's delay in reading
// is no part of it. tests/bench/README.md has the method.
//
//   fettle-stream-load STAND_IN_PORT SERVER_PORT…
//
// It prints `ready`, and passes probes to the stand-in. After the line
// `PORT STREAMS EVENTS_A_SECOND MILLISECONDS REQUESTS STEPS` on stdin it opens the streams, prints
// `begin` and `end` around the measured time, sends the short requests, ends the streams and prints
// its figures as JSON. STEPS is 1 if all streams get their events together, and else 0. It exits
// with 1 if an event is missing, repeated or out of order.

#include <sys/epoll.h>
#include <unistd.h>

#include <deque>
#include <utility>
#include <vector>

#include "tests/bench/gateway/wire.h"

namespace fettle::stream_load {
namespace {

constexpr std::size_t kPromptBytes = 4096;  // the median of chat traffic
constexpr std::size_t kOpeningMax = 32;
constexpr Ns kWarmUp = kSecond;
constexpr Ns kRequestGap = kSecond / 1000;
constexpr Ns kRequestsTimeMax = 5 * kSecond;
constexpr Ns kPatience = 60 * kSecond;  // for each phase

std::string request_of(std::size_t stream) {
  std::string prompt = "load-stream " + std::to_string(stream) + " ";
  while (prompt.size() < kPromptBytes) prompt += "lorem ipsum ";
  const std::string body = R"({"model":"bench-model","messages":[{"role":"user","content":")" +
                           prompt + R"("}],"stream":true})";
  return "POST /v1/chat/completions HTTP/1.1\r\nhost: 127.0.0.1\r\naccept: application/json\r\n"
         "user-agent: fettle-stream-load\r\ncontent-type: application/json\r\ncontent-length: " +
         std::to_string(body.size()) + "\r\n\r\n" + body;
}

/// As vLLM writes it.
std::string event_of(std::size_t stream, std::string_view delta, std::string_view finish = "null") {
  const std::string id = std::to_string(stream);
  std::string event = R"(data: {"id":"chatcmpl-)";
  event.append(32 - id.size(), '0').append(id);
  event += R"(","object":"chat.completion.chunk","created":1766300000,"model":"bench-model",)"
           R"("choices":[{"index":0,"delta":{)";
  event.append(delta).append(R"(},"logprobs":null,"finish_reason":)").append(finish);
  return event.append(R"(,"token_ids":null}]})").append("\n\n");
}

/// The gateway holds such a token until the next one. The streams have theirs at different times.
bool is_symbol(std::size_t stream, std::size_t token) {
  constexpr std::size_t kEvery = 6;
  return token > 0 && (stream + token) % kEvery == 0;
}

std::string content_of(std::size_t stream, std::size_t token) {
  return R"("content":")" + (is_symbol(stream, token) ? "," : " w" + std::to_string(token)) + '"';
}

std::string quantiles_of(std::vector<Ns> times) {
  require(!times.empty(), "nothing was measured");
  std::ranges::sort(times);
  return R"({"p50":)" + std::to_string(times[times.size() / 2]) + R"(,"p99":)" +
         std::to_string(times[times.size() * 99 / 100]) + "}";
}

struct Plan {
  int port = 0;
  std::size_t streams = 0;
  Ns rate = 0;  // events a second in each stream
  Ns milliseconds = 0;
  std::size_t requests = 0;
  bool steps = false;
};

/// Both ends of one response.
struct Stream {
  int server = -1;  // -1: its request has not arrived
  Ns asked = 0;     // when the client wrote the request
  Ns way_in = 0;    // until it reached the server
  Ns latency = 0;   // of the last token
  std::size_t sent = 0;
  std::size_t received = 0;
  std::deque<Ns> under_way;  // when each token was written
  bool done = false;         // `[DONE]` has arrived
};

struct Socket {
  enum class Is : std::uint8_t { Closed, Orders, Listener, Server, Client, Probe, StandIn };
  Is is = Is::Closed;
  int other = -1;  // between a Probe and its StandIn
  std::size_t stream = 0;
  Message message;
};

class Load {
 public:
  Load(int stand_in, const std::vector<int>& ports)
      : stand_in_(stand_in), epoll_(checked(epoll_create1(0), "epoll_create1")) {
    for (const int port : ports) add(open_socket(port, true), Socket::Is::Listener);
    add(STDIN_FILENO, Socket::Is::Orders);
  }

  void run() {
    std::cout << "ready\n" << std::flush;
    while (plan_.streams == 0) poll(-1);
    streams_.resize(plan_.streams + plan_.requests);
    gap_ = kSecond / (plan_.rate * static_cast<Ns>(plan_.streams));
    due_ = now();
    for (std::size_t i = 0; i < plan_.streams; ++i) {
      ask(add(open_socket(plan_.port, false), Socket::Is::Client), i);
      until("the streams open", [&] { return i < arrived_ + kOpeningMax; });
    }
    until("the streams open", [&] { return arrived_ == plan_.streams; });
    due_ = now();  // what the opening delayed is not made up for
    pass(kWarmUp);
    const std::string events = measure_events();
    const std::string requests = measure_requests();
    ending_ = true;
    until("the streams end", [&] { return ended_ == streams_.size(); });
    std::cout << '{' << events << R"(,"request_ns":)" << requests << "}\n" << std::flush;
  }

 private:
  std::string measure_events() {
    latencies_.reserve(static_cast<std::size_t>(plan_.milliseconds * 1'100'000 / gap_));
    std::cout << "begin\n" << std::flush;
    const Ns from = now();
    busy_ = 0;
    measuring_ = true;
    pass(plan_.milliseconds * 1'000'000);
    measuring_ = false;
    std::cout << "end\n" << std::flush;
    return R"("ns":)" + std::to_string(now() - from) + R"(,"busy_ns":)" + std::to_string(busy_) +
           R"(,"events":)" + std::to_string(events_) + R"(,"coalesced":)" +
           std::to_string(coalesced_) + R"(,"event_ns":)" + quantiles_of(latencies_);
  }

  /// One after another on one connection, while the streams run.
  std::string measure_requests() {
    std::vector<Ns> times;
    const int fd = add(open_socket(plan_.port, false), Socket::Is::Client);
    due_ = now();
    const Ns end = now() + kRequestsTimeMax;
    for (std::size_t i = plan_.streams; i < streams_.size() && now() < end; ++i) {
      ask(fd, i);
      until("a short request ends", [&] { return ended_ > times.size(); });
      times.push_back(streams_[i].way_in + streams_[i].latency);
      pass(kRequestGap);
    }
    streams_.resize(plan_.streams + times.size());
    return quantiles_of(times);
  }

  void pass(Ns time) {
    const Ns end = now() + time;
    while (now() < end) turn();
  }

  void until(std::string_view what, const auto& holds) {
    const Ns end = now() + kPatience;
    while (!holds()) {
      if (now() > end) require(false, "not in time: " + std::string(what));
      turn();
    }
  }

  /// The streams take turns at even gaps. After a delay it catches up at twice the rate, not at
  /// once. Within a step there are no gaps.
  void turn() {
    const Ns from = now();
    const bool writes =
        plan_.steps ? next_ > 0 || from >= due_ : from >= due_ && from >= wrote_ + (gap_ / 2);
    if (writes) {
      due_ += gap_;
      wrote_ = from;
      if (streams_[next_].server >= 0) write_token(next_, ending_);
      next_ = (next_ + 1) % plan_.streams;
    }
    if (poll(0) || writes) busy_ += now() - from;
  }

  void write_token(std::size_t index, bool last) {
    Stream& stream = streams_[index];
    std::string bytes;
    if (stream.sent == 0) bytes = chunk_of(event_of(index, R"("role":"assistant","content":"")"));
    const std::string delta = content_of(index, stream.sent++);
    bytes += chunk_of(event_of(index, delta, last ? R"("stop")" : "null"));
    if (last) bytes += chunk_of("data: [DONE]\n\n") + chunk_of("");
    stream.under_way.push_back(now());
    require(send_all(stream.server, bytes), "the proxy closed a stream at the server");
    if (last) stream.server = -1;
  }

  void ask(int fd, std::size_t index) {
    const std::string request = request_of(index);
    at(fd).stream = index;
    streams_[index].asked = now();
    require(send_all(fd, request), "the proxy closed a client's connection");
  }

  bool poll(int timeout_ms) {
    std::array<epoll_event, 8> ready{};
    const int count = epoll_wait(epoll_, ready.data(), static_cast<int>(ready.size()), timeout_ms);
    for (int i = 0; i < count; ++i) on_ready(ready.at(static_cast<std::size_t>(i)).data.fd);
    return count > 0;
  }

  void on_ready(int fd) {
    const Socket::Is is = at(fd).is;
    if (is == Socket::Is::Orders) {
      std::cin >> plan_.port >> plan_.streams >> plan_.rate >> plan_.milliseconds >>
          plan_.requests >> plan_.steps;
      require(std::cin.good() && plan_.streams > 0 && plan_.rate > 0, "stdin ended or has no plan");
    } else if (is == Socket::Is::Listener) {
      add(checked(accept(fd, nullptr, nullptr), "accept"), Socket::Is::Server);
    } else if (is != Socket::Is::Closed) {
      on_received(fd, receive(fd));
    }
  }

  void on_received(int fd, const Received& got) {
    const Socket::Is is = at(fd).is;
    if (got.ended) {
      require(is != Socket::Is::Client || streams_[at(fd).stream].done, "a stream was cut");
      if (at(fd).other >= 0) remove(at(fd).other);
      remove(fd);
    } else if (is == Socket::Is::Client) {
      on_response(at(fd), got);
    } else if (is == Socket::Is::Server) {
      on_request(fd, got);
    } else {
      send_all(at(fd).other, got.bytes);  // a prober that has left is noticed by its own socket
    }
  }

  void on_request(int fd, const Received& got) {
    at(fd).message.take(got.bytes);
    if (!at(fd).message.whole) return;
    const Message request = std::exchange(at(fd).message, {});
    const std::size_t index = number_after(request.body, "load-stream ");
    if (index == kNone) {
      const int other = add(open_socket(stand_in_, false), Socket::Is::StandIn);
      at(other).other = fd;
      at(fd) = {.is = Socket::Is::Probe, .other = other};
      send_all(other, request.head + "connection: close\r\n\r\n" + request.body);
      return;
    }
    Stream& stream = streams_.at(index);
    require(stream.way_in == 0, "the proxy sent a request twice");
    stream.server = fd;
    stream.way_in = got.at - stream.asked;
    ++arrived_;
    const bool is_short = index >= plan_.streams;
    // A short response leaves in one piece, so that its time is that of one way in and one way out.
    constexpr std::string_view kHead =
        "HTTP/1.1 200 OK\r\nserver: uvicorn\r\ncontent-type: text/event-stream; charset=utf-8\r\n"
        "transfer-encoding: chunked\r\n\r\n";
    send(fd, kHead.data(), kHead.size(), MSG_NOSIGNAL | (is_short ? MSG_MORE : 0));
    if (is_short) write_token(index, true);
  }

  void on_response(Socket& client, const Received& got) {
    Message& response = client.message;
    Stream& stream = streams_[client.stream];
    response.take(got.bytes);
    if (!response.head.empty() && !response.head.starts_with("HTTP/1.1 200")) {
      require(false, "the proxy refused a request: " + response.head + response.body);
    }
    const std::size_t before = latencies_.size();
    for (std::size_t end = response.body.find("\n\n"); end != kNone;
         end = response.body.find("\n\n")) {
      on_event(client.stream, std::string_view(response.body).substr(0, end), got.at);
      response.body.erase(0, end + 2);
    }
    if (latencies_.size() > before) coalesced_ += latencies_.size() - before - 1;
    if (!response.whole) return;
    require(stream.done && stream.server < 0 && stream.under_way.empty(), "a stream lacks events");
    response = {};
    ++ended_;
  }

  void on_event(std::size_t index, std::string_view event, Ns arrived) {
    Stream& stream = streams_[index];
    require(!stream.done, "an event came after [DONE]");
    stream.done = event == "data: [DONE]";
    if (stream.done || event.contains(R"("role":"assistant")")) return;
    if (number_after(event, "chatcmpl-") != index || stream.under_way.empty() ||
        !event.contains(content_of(index, stream.received))) {
      require(false, "an event is not the next of its stream: " + std::string(event));
    }
    const bool may_wait = is_symbol(index, stream.received++);
    stream.latency = arrived - stream.under_way.front();
    stream.under_way.pop_front();
    if (measuring_) ++events_;
    if (measuring_ && !may_wait) latencies_.push_back(stream.latency);
  }

  Socket& at(int fd) { return sockets_.at(static_cast<std::size_t>(fd)); }

  int add(int fd, Socket::Is is) {
    sockets_.resize(std::max(sockets_.size(), static_cast<std::size_t>(fd) + 1));
    at(fd).is = is;
    epoll_event event{.events = EPOLLIN, .data = {.fd = fd}};
    checked(epoll_ctl(epoll_, EPOLL_CTL_ADD, fd, &event), "epoll_ctl");
    return fd;
  }

  void remove(int fd) {
    close(fd);
    at(fd) = {};
  }

  int stand_in_;
  int epoll_;
  Plan plan_;
  std::deque<Socket> sockets_;   // by descriptor
  std::vector<Stream> streams_;  // the long ones, then the short requests
  std::size_t arrived_ = 0;      // requests at the servers
  std::size_t ended_ = 0;        // responses at the clients
  std::size_t next_ = 0;
  Ns gap_ = 0;
  Ns due_ = 0;
  Ns wrote_ = 0;
  bool ending_ = false;
  bool measuring_ = false;
  Ns busy_ = 0;
  std::size_t events_ = 0;
  std::size_t coalesced_ = 0;  // words that were read together with an earlier one
  std::vector<Ns> latencies_;  // of words
};

}  // namespace
}  // namespace fettle::stream_load

int main(int argc, char** argv) {
  fettle::stream_load::require(argc >= 3, "usage: fettle-stream-load STAND_IN_PORT SERVER_PORT…");
  std::vector<int> ports;
  for (int i = 2; i < argc; ++i) ports.push_back(std::stoi(argv[i]));
  fettle::stream_load::Load(std::stoi(argv[1]), ports).run();
}
