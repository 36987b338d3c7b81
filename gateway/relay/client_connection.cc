#include "gateway/relay/client_connection.h"

#include <utility>

#include "core/model/ip_range.h"
#include "gateway/relay/http_writer.h"

namespace fettle::gateway {
namespace {

/// After its response, what a client still sends is dropped for this long. A close with unread
/// bytes would be a reset, which can destroy the response.
constexpr Duration kLingerFor = std::chrono::seconds(5);

/// What a connection takes beside its buffers, and what its request and attempt add.
constexpr std::size_t kClientConnectionBytes = 2 * kKiB;
constexpr std::size_t kRequestBytes = 6 * kKiB;

Refusal upload_too_large() {
  return {status::kTooLarge, "too_large", "The body of the request is above 1 GiB."};
}

/// A proxy on this host knows the client better. Its own entry is the last.
std::string client_behind(const std::string& peer, const Headers& headers) {
  const std::string_view list = value_of(headers, "x-forwarded-for");
  if (list.empty() || !core::is_loopback(peer)) return peer;
  return std::string(list.substr(list.find_last_of(", ") + 1));
}

}  // namespace

ClientConnection::ClientConnection(ClientSide& side, std::string listener,
                                   DescriptorBudget::Use use)
    : side_(side),
      listener_(std::move(listener)),
      share_(side.descriptors, use),
      kept_(side.services.kept()),
      stream_(side.loop),
      reader_(HttpReader::Of::Requests, *this),
      reads_since_(io::Loop::now()),
      written_at_(reads_since_) {}

ClientConnection::~ClientConnection() {
  side_.timed.erase(this);
  side_.idle.erase({idle_since_, this});
}

void ClientConnection::accept(uv_stream_t* listener) {
  stream_.set_backlog_max(2 * kEventBytesMax);
  stream_.accept(listener, false,
                 {.on_data = [this](std::string_view bytes) { received(bytes); },
                  .on_end = [this](io::End /*how*/, const std::string& /*text*/) { close(); },
                  .on_written = [this] { written(); }});
  address_ = stream_.peer_ip();
  reached_ = stream_.local_ip();
  count_memory();
  begin_timing();
}

void ClientConnection::begin_reading(Reads what) {
  if (reads_ == Reads::Nothing) side_.idle.erase({idle_since_, this});
  reads_ = what;
  reads_since_ = received_at_ = io::Loop::now();
  if (what == Reads::Nothing) side_.idle.emplace(idle_since_ = reads_since_, this);
  begin_timing();
}

void ClientConnection::begin_timing() {
  if (closed_ || std::exchange(timed_, true)) return;
  written_at_ = io::Loop::now();
  side_.timed.insert(this);
}

void ClientConnection::received(std::string_view bytes) {
  received_at_ = io::Loop::now();
  if (reads_ == Reads::Tunnel) return tunnel_->from_client(bytes);
  const std::size_t size = bytes.size();
  side_.output.gather([&] {
    if (reads_ == Reads::Nothing) begin_reading(Reads::Head);
    if (reads_ != Reads::Head && reads_ != Reads::Body) return;
    if (side_.services.memory().is_spent()) {
      return reject(refusal_for_memory(), RefusalReason::NoMemory);
    }
    bytes.remove_prefix(reader_.read(bytes));
    const auto& failure = reader_.failure();
    if (!failure || reads_ == Reads::NoMore) return;
    reject({failure->status, "bad_request",
            std::string("The request is invalid. ") + failure->why + "."},
           failure->status == status::kHeadTooLarge ? RefusalReason::HeadTooLarge
                                                    : RefusalReason::BadRequest);
  });
  if (reads_ == Reads::Later && !bytes.empty()) {
    unread_ += bytes;
    update_reading();
  }
  count_memory();
  if (size > kAlwaysKeptBytes) note_upload(size);
}

void ClientConnection::note_upload(std::size_t bytes) {
  if (side_.uploaded_bytes == 0 && side_.next_uploads.empty())
    side_.loop.post_always([&side = side_] { resume_uploads(side); });
  side_.uploaded_bytes += bytes;
  if (side_.uploaded_bytes < kBodyBytesInOneTurn || reads_ != Reads::Body ||
      std::exchange(awaits_turn_, true))
    return;
  side_.next_uploads.push_back(weak_from_this());
  update_reading();
}

/// A few go on in each turn, since each may end with a pass over its whole body.
void ClientConnection::resume_uploads(ClientSide& side) {
  constexpr int kInOneTurn = 4;
  side.uploaded_bytes = 0;
  for (int i = 0; i < kInOneTurn && !side.next_uploads.empty(); ++i) {
    const auto next = side.next_uploads.front().lock();
    side.next_uploads.pop_front();
    if (!next || next->closed_) continue;
    next->awaits_turn_ = false;
    next->update_reading();
  }
  if (!side.next_uploads.empty()) side.loop.post_always([&side] { resume_uploads(side); });
}

/// It goes on reading while a response is under way, to notice at once that the client leaves.
/// While it does not read, check_times() asks the kernel. A half-close looks the same as leaving,
/// and so ends the request, as it does at nginx, and at HAProxy with `abortonclose`.
void ClientConnection::update_reading() {
  const std::size_t unread_max = side_.services.memory().is_tight() ? 0 : kHeadBytesMax;
  reading_held_ = ((reads_ == Reads::Body || reads_ == Reads::Tunnel) && upload_held_) ||
                  (reads_ == Reads::Body && awaits_turn_) ||
                  (reads_ == Reads::Later && unread_.size() > unread_max);
  stream_.hold_reading(reading_held_);
  if (reading_held_) begin_timing();
}

void ClientConnection::hold_upload(bool held) {
  if (std::exchange(upload_held_, held) == held) return;
  received_at_ = io::Loop::now();
  update_reading();
}

void ClientConnection::tunnel(std::unique_ptr<ServerPort> server) {
  present_.responded = true;
  present_.chunked = false;
  tunnel_ = std::make_unique<Tunnel>(*this, std::move(server));
  begin_reading(Reads::Tunnel);
  update_reading();
  tunnel_->from_client(std::exchange(unread_, {}));
}

/// It has no end of its own, so a stop does not wait for it. It outlasts an upgrade.
bool ClientConnection::is_tunnel_over(Time now) const {
  return now - received_at_ >= kRequestWithin || side_.last_idle == Duration{0};
}

/// `ollama create` uploads a whole model.
bool ClientConnection::is_too_large(std::uint64_t body_bytes) const {
  return body_bytes > kUploadBytesMax && !intake_->is_transparent();
}

void ClientConnection::on_head(MessageHead head) {
  begin_reading(Reads::Body);
  present_ = {.is_head = head.method == "HEAD",
              .is_http_1_0 = head.is_http_1_0,
              .keep_alive = head.keep_alive,
              .has_body = head.chunked || head.length.value_or(0) > 0};
  const bool may_upgrade = head.method == "GET" && !present_.has_body && !head.is_http_1_0;
  std::string client = client_behind(address_, head.headers);
  RequestHead request{
      .method = std::move(head.method),
      .target = std::move(head.text),
      .headers = std::move(head.headers),
      .length = head.chunked ? std::nullopt : std::optional(head.length.value_or(0)),
      .host = std::move(head.host),
      .websocket = head.websocket && may_upgrade,
      .client = std::move(client),
      .peer = address_,
      .reached = reached_};
  intake_ = std::make_unique<Intake>(side_.services, listener_, std::move(request), *this);
  if (is_too_large(head.length.value_or(0)) && !present_.responding) {
    return reject(upload_too_large(), RefusalReason::TooLarge);
  }
  if (!head.expects_continue || head.is_http_1_0 || present_.responding) return;
  side_.output.write(stream_, [](std::string& out) { out += "HTTP/1.1 100 Continue\r\n\r\n"; });
}

void ClientConnection::on_body(std::string_view bytes) {
  if (reads_ != Reads::Body) return;
  present_.body_bytes += bytes.size();
  if (is_too_large(present_.body_bytes)) return reject(upload_too_large(), RefusalReason::TooLarge);
  intake_->body(bytes);
}

void ClientConnection::on_end() {
  if (reads_ != Reads::Body) return;
  reads_ = Reads::Later;
  update_reading();
  intake_->complete();
}

void ClientConnection::head(const ResponseHead& head) {
  constexpr std::uint16_t kNoContent = 204;
  constexpr std::uint16_t kNotModified = 304;
  Present& is = present_;
  is.responding = true;
  is.no_body = is.is_head || head.status == kNoContent || head.status == kNotModified;
  const bool unframed = !head.length && !is.no_body;
  is.chunked = unframed && !is.is_http_1_0;
  const bool unread_body = reads_ == Reads::Body && is.has_body;
  if (unread_body || side_.closes_idle_after() || (unframed && is.is_http_1_0))
    is.keep_alive = false;
  const std::string_view kept = is.is_http_1_0 ? "keep-alive" : "";
  side_.output.write(stream_, [&](std::string& out) {
    write_response(head, is.chunked, is.keep_alive ? kept : "close", out);
  });
}

void ClientConnection::body(std::string_view bytes) {
  if (present_.no_body) return;
  if (tunnel_) received_at_ = io::Loop::now();
  side_.output.write(stream_, [&](std::string& out) {
    if (present_.chunked) return write_chunk(bytes, out);
    out += bytes;
  });
  if (stream_.backlog() == 0) return;
  begin_timing();
  count_memory();
  if (!side_.services.memory().is_spent()) return;
  side_.loop.before_waiting([weak = weak_from_this()] {
    const auto self = weak.lock();
    if (!self || self->closed_ || !self->side_.services.memory().is_spent()) return;
    self->count_refusal(RefusalReason::NoMemory);
    self->stream_.reset();
    self->close();
  });
}

void ClientConnection::end() {
  present_.responded = true;
  begin_timing();
  if (present_.chunked) side_.output.write(stream_, [](std::string& out) { out += kLastChunk; });
  if (!present_.keep_alive) return shut();
  side_.loop.before_waiting([weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->next_request();
  });
}

/// A reset could overtake the last bytes.
void ClientConnection::cut() {
  present_.responded = true;
  begin_timing();
  shut();
}

void ClientConnection::next_request() {
  if (closed_ || reads_ != Reads::Later || !present_.responded || is_behind()) return;
  intake_.reset();
  present_ = {};
  upload_held_ = false;
  begin_reading(Reads::Nothing);
  update_reading();
  std::string next;
  next.swap(unread_);
  count_memory();
  if (!next.empty()) received(next);
}

void ClientConnection::written() {
  written_at_ = io::Loop::now();
  count_memory();
  if (is_behind() || !intake_) return;
  if (tunnel_) return tunnel_->client_caught_up();
  intake_->client_caught_up();
  next_request();
}

/// Each write that waits has a record beside its bytes, and so has each header.
void ClientConnection::count_memory() {
  kept_.set(kClientConnectionBytes + (intake_ ? kRequestBytes : 0) + unread_.capacity() +
            (2 * (reader_.head_bytes() + stream_.backlog())));
}

std::shared_ptr<Trace> ClientConnection::count_refusal(RefusalReason why, std::uint16_t status) {
  Services& services = side_.services;
  auto trace = intake_ ? intake_->trace()
                       : std::make_shared<Trace>(services.requests(),
                                                 RequestHead{.client = address_}, *this);
  trace->refused(services.count_refusal(listener_, why, intake_ && intake_->is_handed_over()), why,
                 status);
  return trace;
}

void ClientConnection::reject(const Refusal& refusal, RefusalReason why) {
  const std::shared_ptr<Trace> trace = count_refusal(why, refusal.status);
  if (intake_) intake_->client_left();
  if (present_.responding) return abort();
  present_.keep_alive = false;
  refuse(*trace, Api::Other, refusal);
}

void ClientConnection::shut() {
  side_.output.flush();
  begin_reading(Reads::NoMore);
  update_reading();
  stream_.shut_writing();
}

void ClientConnection::abort() {
  side_.output.flush();
  reads_ = Reads::NoMore;
  present_.responded = true;
  stream_.reset();
  close();
}

void ClientConnection::break_off() {
  if (closed_ || reads_ == Reads::NoMore) return;
  if (reads_ == Reads::Nothing || (reads_ == Reads::Later && present_.responded)) return shut();
  if (intake_ && !present_.responded) intake_->client_left();
  abort();
}

void ClientConnection::close() {
  if (std::exchange(closed_, true)) return;
  if (intake_ && !present_.responded) intake_->client_left();
  if (std::exchange(tunnel_, nullptr)) reads_ = Reads::NoMore;
  side_.timed.erase(this);
  side_.idle.erase({idle_since_, this});
  kept_.set(0);
  side_.closed(*this);
}

void ClientConnection::check_times(Time now) {
  if (closed_) return;
  if (reading_held_ && stream_.peer_has_closed()) return close();
  if (stream_.backlog() == 0) written_at_ = now;
  if (stream_.backlog() == 0 && reads_ == Reads::Later && !reading_held_) {
    timed_ = false;
    side_.timed.erase(this);
    return;
  }
  if (now - written_at_ >= kClientStallMax) {
    count_refusal(RefusalReason::TooSlow);
    stream_.reset();
    return close();
  }
  if (reads_ == Reads::Tunnel && is_tunnel_over(now)) return close();
  const bool at_rest = reads_ == Reads::Nothing || reads_ == Reads::NoMore;
  if (at_rest && stream_.backlog() > 0) reads_since_ = now;
  const Duration age = now - reads_since_;
  if (reads_ == Reads::NoMore && age >= kLingerFor) return close();
  if (reads_ == Reads::Nothing && age >= side_.closes_idle_after().value_or(kClientIdleMax))
    return close();
  const bool stalls = !upload_held_ && now - received_at_ >= kClientStallMax;
  const Duration upload_within =
      intake_ && intake_->is_transparent() ? kRequestWithin : kUploadWithin;
  if ((reads_ == Reads::Head && age >= kHeadWithin) ||
      (reads_ == Reads::Body && (stalls || age >= upload_within))) {
    reject({status::kTimeout, "too_slow", "The request did not arrive in time."},
           RefusalReason::TooSlow);
  }
}

}  // namespace fettle::gateway
