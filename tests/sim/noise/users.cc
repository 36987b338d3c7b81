// Happy path: a request comes → a server has it → its answer begins → it ends → a line of the log.
// Failures: the server is full (429), an error (500), the client gives up.
#include "tests/sim/noise/users.h"

#include <algorithm>
#include <array>
#include <cstdio>

namespace fettle::sim::noise {
namespace {

constexpr double kAnswerBytes = 2000;  // of a usual one
constexpr std::uint64_t kErrorBytes = 150;
// Of vLLM's chat completions.
constexpr std::uint64_t kHeaderBytes = 170;
constexpr std::uint64_t kEventBytes = 230;   // a token of a stream
constexpr std::uint64_t kCommentBytes = 20;  // that keeps a stream alive
constexpr std::uint64_t kEnvelopeBytes = 550;
constexpr std::uint64_t kTokenBytes = 4;

}  // namespace

Users::Users(Clockwork& clock, std::unique_ptr<Demand> demand, bool least_connections,
             Servers& servers, Log log)
    : clock_(clock),
      demand_(std::move(demand)),
      least_connections_(least_connections),
      servers_(servers),
      log_(std::move(log)),
      counts_(servers.size()),
      running_(servers.size()),
      diverted_(servers.size()) {}

void Users::start() {
  demand_->start();
  next();
}

void Users::next() {
  clock_.after(demand_->gap(), [this] {
    if (clock_.now() >= paused_until_) send();
    next();
  });
}

std::size_t Users::choose() {
  std::size_t first = turn_++ % servers_.size();
  while (diverted_[first]) first = turn_++ % servers_.size();  // the limits leave one
  if (!least_connections_) return first;
  std::size_t best = first;
  for (std::size_t i = 0; i < servers_.size(); ++i) {
    const std::size_t one = (first + i) % servers_.size();
    if (!diverted_[one] && running_[one] < running_[best]) best = one;
  }
  return best;
}

void Users::send() {
  const std::size_t server = choose();
  const Request request{.server = server, .ask = demand_->draw(), .began = clock_.now()};
  if (servers_[server]->fault() != Fault::None) ++misled_;
  if (request.ask.models) return ask_for_models(server, request.ask.client);
  if (request.ask.fails) return ended(request, End::Failed);
  const std::uint64_t ticket = ++ticket_;
  if (requests_.empty()) busy_since_ = clock_.now();
  requests_.emplace(ticket, request);
  ++running_[server];
  if (!servers_[server]->ask(*this, ticket, request.ask.work)) {
    requests_.erase(ticket);
    --running_[server];
    ++refused_;
    return ended(request, End::Full);
  }
  clock_.after(request.ask.patience, [this, ticket] { leave(ticket); });
}

/// A question that is answered beside the engine's work.
void Users::ask_for_models(std::size_t server, std::uint64_t client) {
  const Instant takes = servers_[server]->health_takes();
  const auto number = static_cast<std::uint32_t>(server << 16U | client);
  clock_.after(takes, [this, number, ms = std::uint32_t(takes / milliseconds(1))] {
    std::array<char, 200> line{};
    const int size = std::snprintf(
        line.data(), line.size(),
        "10.0.1.%u:40000 [01/Jan/2026:00:00:00.000] fe_chat be_chat/s%u 0/0/0/%u/%u 200 310 - - "
        "---- 1/1/1/1/0 0/0 \"GET /v1/models HTTP/1.1\"",
        number & 0xffffU, number >> 16U, ms, ms);
    ++counts_[number >> 16U].answers;
    log_({line.data(), static_cast<std::size_t>(size)});
  });
}

void Users::answer_begins(std::uint64_t ticket) {
  const auto found = requests_.find(ticket);
  if (found == requests_.end() || !found->second.ask.stream) return;
  found->second.answered = clock_.now();
  if (!found->second.by_tokens()) answered_ = clock_.now();
  ++counts_[found->second.server].answers;
}

void Users::answer_grows(std::uint64_t ticket) {
  Request& request = requests_.at(ticket);
  if (!request.ask.stream) return;
  ++request.tokens;
  answered_ = request.heard = clock_.now();
}

void Users::answer_ends(std::uint64_t ticket, bool ok) {
  const auto found = requests_.extract(ticket);
  if (found.empty()) return;
  const Request& request = found.mapped();
  --running_[request.server];
  if (ok) answered_ = clock_.now();
  if (ok && request.answered == Instant{0}) ++counts_[request.server].answers;
  ended(request, ok ? End::Whole : End::Failed);
}

void Users::leave(std::uint64_t ticket) {
  const auto found = requests_.find(ticket);
  if (found == requests_.end()) return;
  const Request request = found->second;
  if (const Instant due = request.heard + request.ask.pause;
      request.tokens > 0 && due > clock_.now()) {
    return clock_.at(due, [this, ticket] { leave(ticket); });
  }
  requests_.erase(found);
  --running_[request.server];
  ++given_up_;
  ++counts_[request.server].given_up;
  servers_[request.server]->give_up(*this, ticket);
  ended(request, End::Left);
}

std::uint64_t Users::bytes_so_far(const Request& request) const {
  if (request.answered == Instant{0}) return 0;
  const Server& server = *servers_[request.server];
  const Instant comments = server.fault() == Fault::KeepAlive
                               ? clock_.now() - std::max(server.failed_at(), request.began)
                               : Instant{0};
  if (request.by_tokens()) {
    return kHeaderBytes + kEventBytes * request.tokens +
           kCommentBytes * std::uint64_t(comments / std::chrono::seconds(1));
  }
  return std::uint64_t(1 + (clock_.now() - request.answered) / milliseconds(10));
}

std::uint64_t Users::bytes_of(const Request& request, End end) {
  if (request.by_tokens() && request.answered != Instant{0}) {
    return kHeaderBytes + kEventBytes * request.tokens;
  }
  if (end != End::Whole) return kErrorBytes;
  if (!request.by_tokens()) return static_cast<std::uint64_t>(kAnswerBytes * request.ask.work.size);
  return kHeaderBytes + kEnvelopeBytes + kTokenBytes * request.ask.work.output_tokens;
}

void Users::ended(const Request& request, End end) {
  struct Words {
    int status;
    const char* how;
  };
  const bool begun = request.answered != Instant{0};
  const Words words = end == End::Whole    ? Words{200, "----"}
                      : end == End::Failed ? Words{500, "----"}
                      : end == End::Full   ? Words{429, "----"}
                      : begun              ? Words{200, "CD--"}
                                           : Words{-1, "CH--"};
  if (end == End::Failed || end == End::Full) ++counts_[request.server].refusals;
  if (end == End::Failed) ++counts_[request.server].errors;
  const auto took = static_cast<long long>((clock_.now() - request.began) / milliseconds(1));
  const long long first = begun              ? (request.answered - request.began) / milliseconds(1)
                          : end == End::Left ? -1
                                             : took;
  const auto bytes = static_cast<unsigned long>(bytes_of(request, end));
  waited_ += clock_.now() - request.began;
  std::array<char, 250> line{};
  const int size = std::snprintf(
      line.data(), line.size(),
      "10.0.1.%lu:40000 [01/Jan/2026:00:00:00.000] fe_chat be_chat/s%zu 0/0/0/%lld/%lld %d %lu - - "
      "%s 1/1/1/1/0 0/0 \"POST /v1/chat/completions HTTP/1.1\"",
      static_cast<unsigned long>(request.ask.client), request.server, first, took, words.status,
      bytes, words.how);
  log_({line.data(), static_cast<std::size_t>(size)});
}

core::DirectorLook Users::look(bool requests) const {
  core::DirectorLook look{.process = "1"};
  for (std::size_t i = 0; i < servers_.size(); ++i) {
    look.servers.emplace("s" + std::to_string(i),
                         core::ServerLook{.view = {.diverted = diverted_[i]},
                                          .weight = 1,
                                          .running = running_[i],
                                          .counts = counts_[i]});
    look.unanswered += counts_[i].errors;
  }
  if (!requests) return look;
  look.requests.emplace();
  look.requests->running.reserve(requests_.size());
  for (const auto& [ticket, request] : requests_) {
    look.requests->running.push_back({.id = ticket,
                                      .server = "s" + std::to_string(request.server),
                                      .answered = bytes_so_far(request),
                                      .speaks = true});
  }
  return look;
}

}  // namespace fettle::sim::noise
