// The probe `grpc` against nghttp2's own server side, and against its answers cut, changed and in
// single bytes.
#include <nghttp2/nghttp2.h>

#include <cstring>

#include "base/rng.h"
#include "probes/grpc_health.h"
#include "tests/probes/asking.h"

namespace fettle::probes::grpc_test {
namespace {

using core::Outcome;

struct Reply {
  std::string message = std::string("\0\0\0\0\2\x08\1", 7);  // SERVING
  std::string grpc_status = "0";                             // empty: none
  std::string status = "200";
  bool says_goodbye = false;
};

nghttp2_nv header(const char* name, const std::string& value) {
  const auto bytes = [](const char* text) {
    return const_cast<std::uint8_t*>(reinterpret_cast<const std::uint8_t*>(text));
  };
  return {bytes(name), bytes(value.c_str()), std::strlen(name), value.size(), NGHTTP2_NV_FLAG_NONE};
}

/// One connection of a gRPC server that gives the same answer to every call.
class Server {
 public:
  Server(Reply reply, std::string& said) : reply_(std::move(reply)), said_(said) {}

  void serve(BadServer::Peer& peer) {
    nghttp2_session_callbacks* callbacks = nullptr;
    nghttp2_session_callbacks_new(&callbacks);
    nghttp2_session_callbacks_set_on_frame_recv_callback(
        callbacks, [](nghttp2_session*, const nghttp2_frame* frame, void* self) {
          const bool request = frame->hd.type == NGHTTP2_DATA || frame->hd.type == NGHTTP2_HEADERS;
          const bool whole = (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
          if (request && whole) static_cast<Server*>(self)->answer(frame->hd.stream_id);
          return 0;
        });
    nghttp2_session_server_new(&session_, callbacks, this);
    nghttp2_session_callbacks_del(callbacks);
    nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, nullptr, 0);
    std::array<std::uint8_t, 4096> part{};
    while (flush(peer)) {
      const ssize_t size = peer.read(part.data(), part.size());
      if (size <= 0 || nghttp2_session_mem_recv(session_, part.data(), std::size_t(size)) < 0)
        break;
    }
    nghttp2_session_del(session_);
  }

 private:
  void answer(std::int32_t id) {
    const std::string type = "application/grpc";
    const std::vector<nghttp2_nv> head{header(":status", reply_.status),
                                       header("content-type", type)};
    left_ = reply_.message;
    const nghttp2_data_provider body{
        {.ptr = this},
        [](nghttp2_session* session, std::int32_t stream, std::uint8_t* into, std::size_t size,
           std::uint32_t* flags, nghttp2_data_source* source, void*) -> ssize_t {
          auto* self = static_cast<Server*>(source->ptr);
          const std::size_t part = std::min(size, self->left_.size());
          std::memcpy(into, self->left_.data(), part);
          self->left_.erase(0, part);
          if (!self->left_.empty()) return static_cast<ssize_t>(part);
          *flags |= NGHTTP2_DATA_FLAG_EOF;
          if (self->reply_.grpc_status.empty()) return static_cast<ssize_t>(part);
          *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
          const nghttp2_nv trailer = header("grpc-status", self->reply_.grpc_status);
          nghttp2_submit_trailer(session, stream, &trailer, 1);
          return static_cast<ssize_t>(part);
        }};
    nghttp2_submit_response(session_, id, head.data(), head.size(), &body);
    if (reply_.says_goodbye) nghttp2_submit_goaway(session_, 0, id, NGHTTP2_NO_ERROR, nullptr, 0);
  }
  bool flush(BadServer::Peer& peer) {
    const std::uint8_t* part = nullptr;
    for (ssize_t size = 1; size > 0;) {
      size = nghttp2_session_mem_send(session_, &part);
      const std::string_view bytes(reinterpret_cast<const char*>(part),
                                   size > 0 ? std::size_t(size) : 0);
      said_ += bytes;
      if (!peer.say(bytes)) return false;
    }
    return true;
  }

  Reply reply_;
  std::string& said_;
  std::string left_;
  nghttp2_session* session_ = nullptr;
};

class Grpc : public Asking {
 protected:
  /// One look at a server that answers like this.
  Look answered(const Reply& reply) {
    BadServer server([&](BadServer::Peer& peer, int) { Server(reply, said_).serve(peer); });
    return look(server, "grpc", {{"service", std::string("chat")}});
  }
  /// One look at a server that says these bytes in such parts, and closes.
  Look said(const std::string& bytes, std::size_t part) {
    BadServer server([&](BadServer::Peer& peer, int) {
      for (std::size_t at = 0; at < bytes.size(); at += part) {
        if (!peer.say(std::string_view(bytes).substr(at, part))) return;
      }
      shutdown(peer.fd(), SHUT_WR);
      peer.hold();  // a close now would take back what the client has not read yet
    });
    return look(server, "grpc");
  }

  std::string said_;
};

TEST_F(Grpc, AServerThatServesPassesOnAKeptConnection) {
  BadServer server([&](BadServer::Peer& peer, int) { Server({}, said_).serve(peer); });
  auto probe =
      make({.name = "live", .kind = "grpc"}, {"chat-a", {"127.0.0.1", server.port()}}, context_);
  for (int i = 0; i < 3; ++i) {
    const Look seen = look(**probe);
    EXPECT_EQ(seen.outcome, Outcome::Pass) << seen.detail;
  }
  EXPECT_EQ(server.connections(), 1);
}

TEST_F(Grpc, AServerThatSaysGoodbyeIsAskedOnANewConnection) {
  const Reply goodbye{.says_goodbye = true};
  BadServer server([&](BadServer::Peer& peer, int) { Server(goodbye, said_).serve(peer); });
  auto probe =
      make({.name = "live", .kind = "grpc"}, {"chat-a", {"127.0.0.1", server.port()}}, context_);
  EXPECT_EQ(look(**probe).outcome, Outcome::Pass);
  EXPECT_EQ(look(**probe).outcome, Outcome::Pass);
  EXPECT_EQ(server.connections(), 2);
}

TEST_F(Grpc, WhatTheServerSaysOfItselfDecides) {
  const Look sick = answered({.message = std::string("\0\0\0\0\2\x08\2", 7)});
  EXPECT_EQ(sick.outcome, Outcome::BadStatus);
  EXPECT_EQ(sick.detail, "NOT_SERVING");
  for (const char* status : {"2", "13", "14", "x"}) {
    EXPECT_EQ(answered({.message = "", .grpc_status = status}).outcome, Outcome::BadStatus);
  }
  EXPECT_EQ(answered({.status = "503"}).outcome, Outcome::BadStatus);
  EXPECT_EQ(answered({.grpc_status = ""}).outcome, Outcome::BadBody) << "it is no gRPC";
  EXPECT_EQ(answered({.message = std::string("\0\0\0\0\2\x08\xff", 7)}).outcome, Outcome::BadBody);
}

TEST_F(Grpc, WhatIsAboutTheQuestionIsNoWordAboutTheNode) {
  for (const char* status : {"5", "7", "8", "12", "16"}) {
    EXPECT_EQ(answered({.message = "", .grpc_status = status}).outcome, Outcome::CannotProbe);
  }
  EXPECT_EQ(answered({.status = "404"}).outcome, Outcome::CannotProbe);
  EXPECT_EQ(answered({.message = std::string("\0\0\0\0\2\x08\3", 7)}).outcome, Outcome::CannotProbe)
      << "SERVICE_UNKNOWN";
  EXPECT_EQ(answered({.message = std::string(5, '\0')}).outcome, Outcome::CannotProbe)
      << "it does not know itself";
}

TEST_F(Grpc, AnAnswerThatIsCutAnywhereIsOneFailure) {
  ASSERT_EQ(answered({}).outcome, Outcome::Pass);
  const std::string whole = std::exchange(said_, "");
  EXPECT_EQ(said(whole, 1).outcome, Outcome::Pass) << "in single bytes";
  for (std::size_t size = 0; size < whole.size(); ++size) {
    const Look seen = said(whole.substr(0, size), whole.size());
    EXPECT_NE(seen.outcome, Outcome::Pass) << size;
    EXPECT_NE(seen.outcome, Outcome::CannotProbe) << size;
  }
}

TEST_F(Grpc, AnyBytesGetOneOutcome) {
  ASSERT_EQ(answered({}).outcome, Outcome::Pass);
  const std::string whole = std::exchange(said_, "");
  Rng rng(11);
  for (int i = 0; i < 100; ++i) {
    std::string bytes = whole;
    for (std::uint64_t changes = rng.between(1, 3); changes > 0; --changes) {
      bytes[rng.between(0, bytes.size() - 1)] = static_cast<char>(rng.next());
    }
    said(bytes, bytes.size());  // heard_once() counts the answers
  }
}

TEST_F(Grpc, NoPeerHoldsALookOrTakesMuchOfOurMemory) {
  const std::string settings("\0\0\0\4\0\0\0\0\0", 9);
  const std::string ping("\0\0\x08\6\0\0\0\0\0abcdefgh", 17);
  // Headers that never end: a HEADERS frame without END_HEADERS, and CONTINUATION for ever.
  const std::string headers("\0\0\1\1\0\0\0\0\1\x88", 10);
  const std::string more("\0\0\4\x09\0\0\0\0\1\0\1a\0", 13);
  const std::string data = std::string("\0\x40\0\0\0\0\0\0\1", 9) + std::string(16384, 'x');
  const std::string begun("\0\0\1\1\4\0\0\0\1\x88", 10);
  for (const auto& [head, part] :
       std::vector<std::pair<std::string, std::string>>{{settings, ping},
                                                        {settings, settings},
                                                        {settings + headers, more},
                                                        {settings + begun, data},
                                                        {"HTTP/1.1 200 OK\r\n", "X-One: more\r\n"},
                                                        {"", std::string(4096, '\xff')}}) {
    BadServer server([&](BadServer::Peer& peer, int) {
      if (!peer.say(head)) return;
      // In small writes, a busy machine would reach the probe's timeout before its bound.
      std::string many;
      while (many.size() < 65536) many += part;
      while (peer.say(many)) {
      }
    });
    const Look seen = look(server, "grpc");
    EXPECT_EQ(seen.outcome, Outcome::BadBody) << seen.detail;
    EXPECT_LT(server.said(), std::size_t{24} << 20U);
  }
}

TEST(GrpcHealth, TakesAnyBytes) {
  EXPECT_EQ(health_question("chat"), "\x0a\4chat");
  EXPECT_EQ(health_question(std::string(300, 'x')).substr(0, 3), "\x0a\xac\2");
  EXPECT_EQ(health_answer("\x12\3new\x08\1"), Serving::Serving) << "a field of a later version";
  for (const char* cut :
       {"\x08", "\x12\x09x", "\x08\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\1", "\x0b"}) {
    EXPECT_EQ(health_answer(cut), std::nullopt);
  }
  Rng rng(3);
  int read = 0;
  for (int i = 0; i < 100'000; ++i) {
    std::string bytes(rng.between(0, 12), '\0');
    for (char& byte : bytes) byte = static_cast<char>(rng.between(0, 24));
    read += health_answer(bytes).has_value() ? 1 : 0;
  }
  EXPECT_GT(read, 1000);
}

}  // namespace
}  // namespace fettle::probes::grpc_test
