// An upgrade closes the control connections. So an order whose kept connection ends is sent once
// more on a new one; each order may be repeated.
#include "directors/gateway/control_client.h"

#include <utility>

#include "base/text.h"
#include "gateway/protocol/json_lines.h"
#include "io/loop/deadline.h"

namespace fettle::directors {

std::string gateway_socket_of(const DirectorContext& context) {
  const bool is_set = context.gateway_socket != nullptr && !context.gateway_socket->empty();
  return is_set ? *context.gateway_socket : gateway::kDefaultSocket;
}

ControlClient::ControlClient(const DirectorContext& context)
    : context_(context), deadline_(context.loop), again_(context.loop) {}

void ControlClient::ask(const gateway::Order& order, core::Duration timeout, Done done) {
  const std::string socket = gateway_socket_of(context_);
  if (std::exchange(socket_, socket) != socket || busy()) stream_.reset();
  again_.stop();
  done_ = std::move(done);
  open_ = std::make_shared<bool>();
  line_ = gateway::to_line(order);
  received_.clear();
  awaits_bytes_ = true;
  io::start_deadline(deadline_, timeout, [this] {
    finish(fail(Code::Timeout, socket_ + ": the gateway did not respond in time"));
  });
  reused_ = stream_ != nullptr;
  reused_ ? stream_->write(line_) : connect();
}

void ControlClient::command(const gateway::Order& order, core::Duration timeout,
                            std::function<void(Status)> done) {
  ask(order, timeout, [done = std::move(done)](const Result<gateway::Reply>& reply) {
    if (!reply) return done(std::unexpected(reply.error()));
    if (reply->error.empty()) return done({});
    done(fail(reply->not_found ? Code::NotFound : Code::Refused,
              "the gateway: " + printable(reply->error)));
  });
}

void ControlClient::connect() {
  reused_ = false;
  received_.clear();
  stream_ = std::make_unique<io::Stream>(context_.loop);
  stream_->connect_unix(
      socket_,
      {.on_open = [this] { stream_->write(line_); },
       .on_data = [this](std::string_view bytes) { take(bytes); },
       .on_end = [this](io::End end, const std::string& text) { ended(end, text); }},
      io::kNoDeadline);
}

void ControlClient::take(std::string_view bytes) {
  if (!awaits_bytes_) return stream_.reset();  // nobody asked
  const std::size_t end = bytes.find('\n');
  received_ += bytes.substr(0, end);
  if (received_.size() > kReplyBytesMax) {
    return finish(fail(Code::Corrupt, socket_ + ": the gateway's reply is larger than 32 MiB"));
  }
  if (end == std::string_view::npos) return;
  awaits_bytes_ = false;
  if (end + 1 < bytes.size()) stream_.reset();
  if (received_.size() <= kParsedOnLoopBytesMax) return parsed(gateway::parse_reply(received_));
  auto reply = std::make_shared<Result<gateway::Reply>>();
  const bool queued = context_.files.submit(
      context_.loop,
      [reply, line = std::exchange(received_, {})] { *reply = gateway::parse_reply(line); },
      [this, reply, open = std::weak_ptr(open_)] {
        if (!open.expired()) parsed(std::move(*reply));
      });
  if (!queued) finish(fail(Code::Timeout, "this member is too busy to read the gateway's reply"));
}

void ControlClient::parsed(Result<gateway::Reply> reply) {
  if (reply && (!reply->process.empty() || !reply->error.empty())) return finish(std::move(reply));
  const std::string why = reply ? "it names no process" : reply.error().what;
  finish(fail(Code::Corrupt, socket_ + ": the reply is not one of fettle-gateway: " + why));
}

void ControlClient::ended(io::End end, const std::string& text) {
  constexpr core::Duration kPause = std::chrono::milliseconds(10);
  const std::unique_ptr<io::Stream> old = std::move(stream_);
  if (!awaits_bytes_) return;
  if (reused_ || end == io::End::Full) return again_.start(kPause, [this] { connect(); });
  if (end != io::End::Refused) return finish(fail(Code::Unreachable, socket_ + ": " + text));
  finish(fail(Code::Unreachable,
              "the gateway is down: nothing listens at " + socket_ +
                  ". To start it: systemctl enable --now fettle-gateway",
              ErrorCause::NotRunning));
}

void ControlClient::finish(Result<gateway::Reply> reply) {
  deadline_.stop();
  again_.stop();
  open_.reset();
  awaits_bytes_ = false;
  if (!reply) stream_.reset();
  const Done done = std::exchange(done_, nullptr);
  done(std::move(reply));
}

}  // namespace fettle::directors
