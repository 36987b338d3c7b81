// ServerConnection: one connection to a server. It carries one request at a time.
#pragma once

#include <list>
#include <memory>
#include <optional>
#include <string>

#include "gateway/relay/budgets.h"
#include "gateway/relay/http_reader.h"
#include "gateway/relay/output.h"
#include "io/loop/timer.h"
#include "io/net/resolver.h"
#include "io/net/stream.h"

namespace fettle::gateway {

class ServerConnection final : private HttpReader::Events {
 public:
  ServerConnection(io::Loop& loop, Output& output, Budgets& budgets);

  /// Before connect().
  void choose_source(io::Stream::SourceFor source) { stream_.choose_source(std::move(source)); }
  /// `tls`: null for plain HTTP. The events of the first request get the result.
  void connect(const ServerConfig& server, io::Resolver& resolver,
               Result<std::shared_ptr<io::TlsContext>> tls);
  void begin(const RequestHead& head, const std::string& host, std::optional<std::uint64_t> length,
             ServerEvents& events);
  void send(std::string_view body, bool last);
  /// As ServerPort::send_whole().
  void send_whole(std::string_view body);
  /// No event follows. False: it is closed, since it cannot carry another request or is not
  /// `wanted`. That close is a reset, which leaves no port in TIME_WAIT.
  bool release(bool wanted);

  [[nodiscard]] bool is_open() const { return !spent_ && stream_.open(); }
  [[nodiscard]] std::size_t backlog() const {
    return stream_.backlog() + unsent_bytes_ + lent_.size();
  }
  [[nodiscard]] Time made() const { return made_; }
  void hold_response(bool held) { stream_.hold_reading(held); }
  void redirect(ServerEvents& events) { events_ = &events; }

 private:
  void on_head(MessageHead head) override;
  void on_body(std::string_view bytes) override;
  void on_end() override;
  void connect_to(const io::SockAddress& address, std::shared_ptr<io::TlsContext> tls);
  void fail_soon(const Error& error);
  void write(std::string_view bytes);
  void write_lent();
  void written();
  void count_memory();
  void drop();
  void received(std::string_view bytes);
  void closed(io::End how, const std::string& text);
  void fail(const std::string& why, Break::Cause cause = Break::Cause::Closed);

  Output& output_;
  DescriptorBudget& descriptors_;
  std::optional<DescriptorBudget::Share> share_;
  Kept kept_;
  Time made_ = io::Loop::now();
  io::Stream stream_;
  io::Timer resolving_;
  HttpReader reader_;
  ServerEvents* events_ = nullptr;
  std::string head_;  // until it is sent
  /// What the stream has no room for yet, in parts, so that each is freed as it leaves.
  std::list<std::string> unsent_;
  std::size_t unsent_bytes_ = 0;
  std::string_view lent_;  // the same of a body that its owner keeps
  bool has_tls_ = false;
  bool chunked_ = false;
  bool sent_ = false;
  bool responded_ = false;
  bool keep_alive_ = false;
  bool is_tunnel_ = false;  // all further bytes are the body
  bool spent_ = false;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace fettle::gateway
