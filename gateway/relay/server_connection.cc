#include "gateway/relay/server_connection.h"

#include <utility>

#include "gateway/relay/http_writer.h"

namespace fettle::gateway {
namespace {

constexpr Break::Cause kUnreachable = Break::Cause::Unreachable;
/// What a connection takes beside its buffers, and what OpenSSL adds.
constexpr std::size_t kServerConnectionBytes = 2 * kKiB;
constexpr std::size_t kTlsBytes = 64 * kKiB;

Break::Cause cause_of(const Error& error) {
  return error.code == Code::Busy ? Break::Cause::Shortage : kUnreachable;
}

Break::Cause cause_of(io::End how) {
  switch (how) {
    case io::End::Shortage:
    case io::End::Full:  // for TCP, the kernel's own tables are
      return Break::Cause::Shortage;
    case io::End::Refused:
      return Break::Cause::Refused;
    case io::End::Local:  // no route or no permission: its peers may still be reached
    case io::End::Timeout:
    case io::End::Unreachable:
    case io::End::Tls:
    case io::End::Untrusted:
      return kUnreachable;
    case io::End::Eof:
    case io::End::Reset:
    case io::End::Overflow:
      break;
  }
  return Break::Cause::Closed;
}

}  // namespace

ServerConnection::ServerConnection(io::Loop& loop, Output& output, Budgets& budgets)
    : output_(output),
      descriptors_(budgets.descriptors),
      kept_(budgets.memory),
      stream_(loop),
      resolving_(loop),
      reader_(HttpReader::Of::Responses, *this) {
  stream_.read_despite_failed_writes();  // a server may refuse a request before it has read it
}

void ServerConnection::fail_soon(const Error& error) {
  resolving_.start(Duration{0}, [this, error] { fail(error.what, cause_of(error)); });
}

void ServerConnection::connect(const ServerConfig& server, io::Resolver& resolver,
                               Result<std::shared_ptr<io::TlsContext>> tls) {
  if (!tls) return fail_soon(tls.error());
  if (!descriptors_.make_room()) {
    return fail_soon(fettle::fail(Code::Busy, "the gateway has too many open files").error());
  }
  share_.emplace(descriptors_, DescriptorBudget::Use::Server);
  has_tls_ = *tls != nullptr;
  count_memory();
  if (const auto known = resolver.known(server.host, server.port)) return connect_to(*known, *tls);
  resolving_.start(kConnectWithin,
                   [this] { fail("its name was not resolved in time", kUnreachable); });
  resolver.resolve(
      server.host, server.port,
      [this, alive = std::weak_ptr(alive_), context = *tls](const Result<io::SockAddress>& found) {
        if (alive.expired() || spent_) return;
        resolving_.stop();
        if (!found) return fail(found.error().what, cause_of(found.error()));
        connect_to(*found, context);
      });
}

void ServerConnection::connect_to(const io::SockAddress& address,
                                  std::shared_ptr<io::TlsContext> tls) {
  io::StreamEvents events{
      .on_open = [this] { events_->connected(); },
      .on_data = [this](std::string_view bytes) { received(bytes); },
      .on_end = [this](io::End how, const std::string& text) { closed(how, text); },
      .on_written = [this] { written(); }};
  stream_.connect_tcp(address, std::move(events), kConnectWithin, std::move(tls));
}

void ServerConnection::begin(const RequestHead& head, const std::string& host,
                             std::optional<std::uint64_t> length, ServerEvents& events) {
  events_ = &events;
  chunked_ = !length;
  sent_ = responded_ = keep_alive_ = false;
  reader_.expect_no_body(head.method == "HEAD");
  reader_.allow_websocket(head.websocket);
  write_request(head, host, length, head_);
}

void ServerConnection::send(std::string_view body, bool last) {
  sent_ = last;
  std::string out = std::exchange(head_, {});
  if (body.size() > kBacklogBytes) {
    if (chunked_) write_chunk_size(body.size(), out);
    write(out);
    write(body);
    out = chunked_ ? "\r\n" : "";
  } else if (chunked_) {
    write_chunk(body, out);
  } else {
    out += body;
  }
  if (chunked_ && last) out += kLastChunk;
  write(out);
  if (!spent_) count_memory();
}

void ServerConnection::send_whole(std::string_view body) {
  if (body.size() <= kBacklogBytes || chunked_) return send(body, true);
  send("", true);
  if (spent_) return;
  lent_ = body;
  write_lent();
}

void ServerConnection::write_lent() {
  while (!lent_.empty() && unsent_.empty() && stream_.backlog() < kBacklogBytes) {
    const std::string_view part = lent_.substr(0, kBacklogBytes);
    lent_.remove_prefix(part.size());
    stream_.write(part);
  }
}

void ServerConnection::write(std::string_view bytes) {
  while (!bytes.empty() && !spent_) {
    const std::string_view part = bytes.substr(0, kBacklogBytes);
    bytes.remove_prefix(part.size());
    if (unsent_.empty() && stream_.backlog() < kBacklogBytes) {
      stream_.write(part);
    } else {
      unsent_bytes_ += unsent_.emplace_back(part).size();
    }
  }
}

void ServerConnection::written() {
  for (; !unsent_.empty() && stream_.backlog() < kBacklogBytes; unsent_.pop_front()) {
    stream_.write(unsent_.front());
    unsent_bytes_ -= unsent_.front().size();
  }
  write_lent();
  count_memory();
  if (events_ != nullptr && backlog() <= kBacklogBytes) events_->caught_up();
}

void ServerConnection::count_memory() {
  kept_.set(kServerConnectionBytes + (has_tls_ ? kTlsBytes : 0) + backlog() - lent_.size());
}

bool ServerConnection::release(bool wanted) {
  events_ = nullptr;
  if (wanted && is_open() && sent_ && responded_ && keep_alive_ && backlog() == 0) {
    stream_.hold_reading(false);
    return true;
  }
  resolving_.stop();
  drop();
  return false;
}

void ServerConnection::drop() {
  spent_ = true;
  stream_.reset();
  share_.reset();
  unsent_.clear();
  unsent_bytes_ = 0;
  lent_ = {};
  kept_.set(0);
}

void ServerConnection::received(std::string_view bytes) {
  if (events_ == nullptr || responded_) return fail("it sent bytes that nobody asked for");
  output_.gather([&] {
    if (!is_tunnel_) bytes.remove_prefix(reader_.read(bytes));
    if (is_tunnel_) return on_body(std::exchange(bytes, {}));
    if (reader_.failure()) fail(std::string("its response is invalid: ") + reader_.failure()->why);
  });
  if (!bytes.empty()) fail("it sent more than one response");
}

void ServerConnection::closed(io::End how, const std::string& text) {
  spent_ = true;
  if (how == io::End::Eof) reader_.closed();
  fail(text, cause_of(how));
}

void ServerConnection::fail(const std::string& why, Break::Cause cause) {
  drop();
  ServerEvents* events = std::exchange(events_, nullptr);
  if (events != nullptr && !responded_) events->broken({cause, why});
}

void ServerConnection::on_head(MessageHead head) {
  keep_alive_ = head.keep_alive;
  is_tunnel_ = head.status == status::kSwitching;
  if (events_ == nullptr) return;
  events_->head({.status = head.status,
                 .reason = std::move(head.text),
                 .headers = std::move(head.headers),
                 .length = head.length});
}

void ServerConnection::on_body(std::string_view bytes) {
  if (events_ != nullptr) events_->body(bytes);
}

void ServerConnection::on_end() {
  if (is_tunnel_) return;
  responded_ = true;
  if (events_ != nullptr) events_->end();
}

}  // namespace fettle::gateway
