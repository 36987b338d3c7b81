// HttpReader: reads the requests or the responses of one connection, with llhttp. It bounds all but
// the body, refuses what two readers could take differently, and drops the headers that concern
// only this connection. No I/O.
#pragma once

#include <llhttp.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "gateway/rules/ports.h"

namespace fettle::gateway {

struct MessageHead {
  std::string method;  // of a request
  std::uint16_t status = 0;
  std::string text;  // the target, or the reason
  Headers headers;
  std::string host;
  std::optional<std::uint64_t> length;  // as its header says
  bool chunked = false;
  bool is_http_1_0 = false;
  bool keep_alive = false;
  bool expects_continue = false;
  bool websocket = false;  // it asks for that upgrade, or grants it
};

class HttpReader final : public Pinned {
 public:
  /// None of these may destroy the reader. Interim responses are skipped.
  class Events : public Pinned {
   public:
    virtual void on_head(MessageHead head) = 0;
    virtual void on_body(std::string_view bytes) = 0;
    virtual void on_end() = 0;
  };
  struct Failure {
    std::uint16_t status = 0;  // that a client should get
    const char* why = "";      // it quotes nothing of the message
  };
  enum class Of : std::uint8_t { Requests, Responses };

  HttpReader(Of of, Events& events);

  /// Reads up to the end of one message, and returns how many bytes that took.
  std::size_t read(std::string_view bytes);
  /// The peer has closed the connection, which may end a response.
  void closed() { llhttp_finish(&parser_); }
  /// The next response is one to HEAD, or not.
  void expect_no_body(bool none) { no_body_ = none; }
  /// The next response may open a WebSocket, or not. Such a message ends with its head.
  void allow_websocket(bool allowed) { allows_websocket_ = allowed; }
  /// Of the head that is being read, or else of the last one.
  [[nodiscard]] std::size_t head_bytes() const {
    return head_bytes_ > 0 ? head_bytes_ : last_head_bytes_;
  }
  /// From then on nothing is read.
  [[nodiscard]] const std::optional<Failure>& failure() const { return failure_; }

 private:
  static const llhttp_settings_t& settings();
  void check_line_end(std::string_view line);
  std::size_t execute(std::string_view bytes);
  int refuse(std::uint16_t status, const char* why);
  int append(std::string& into, std::string_view bytes);
  int value(std::string_view bytes);
  int end_header();
  int end_request_head();
  int end_head();
  int body(std::string_view bytes);
  int check_chunk_end(std::string_view next);
  int end_message();
  [[nodiscard]] bool is_interim() const;

  llhttp_t parser_{};
  Events& events_;
  MessageHead head_;
  Header header_;
  bool in_head_ = true;  // else headers are trailers
  bool no_body_ = false;
  bool allows_websocket_ = false;
  bool has_ended_ = false;     // a message, in the present read()
  bool after_return_ = false;  // the newest byte of the head is a CR
  std::size_t head_bytes_ = 0;
  std::size_t last_head_bytes_ = 0;
  std::size_t overhead_ = 0;    // bytes since the last one of a body
  std::string_view chunk_end_;  // what must come next
  std::string_view input_;      // of the present execute()
  char before_input_ = 0;
  std::optional<Failure> failure_;
};

}  // namespace fettle::gateway
