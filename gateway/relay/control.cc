#include "gateway/relay/control.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/un.h>

#include <algorithm>
#include <utility>

#include "gateway/formats/json_spans.h"
#include "gateway/protocol/json_lines.h"
#include "gateway/rules/bounds.h"

namespace fettle::gateway {

struct Control::Connection {
  Connection(io::Loop& loop, DescriptorBudget& descriptors)
      : share(descriptors, DescriptorBudget::Use::Control), stream(loop) {}

  DescriptorBudget::Share share;
  io::Stream stream;
  std::string unread;
  bool busy = false;     // an order awaits its reply
  bool serving = false;  // serve() is on the stack
  bool follows = false;
  bool is_older = false;
};

Status Control::listen(const std::string& path) {
  if (path.size() >= sizeof(sockaddr_un::sun_path)) {
    return fail(Code::Invalid, "the path of the socket is longer than 107 bytes: " + path);
  }
  const std::string lock = path + ".lock";
  lock_ = io::Descriptor(open(lock.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, S_IRUSR | S_IWUSR));
  if (lock_.get() < 0) return io::system_error("create " + lock);
  if (flock(lock_.get(), LOCK_EX | LOCK_NB) != 0) {
    return fail(Code::Conflict, "another gateway is running at " + path);
  }
  listener_ = std::make_unique<io::Listener>(loop_);
  return listener_->listen_unix(path, [this](uv_stream_t* raw, bool /*unix*/) { accept(raw); });
}

void Control::close() {
  send_reports();
  listener_.reset();
  connections_.clear();
  lock_.reset();
}

void Control::accept(uv_stream_t* listener) {
  const auto connection = std::make_shared<Connection>(loop_, descriptors_);
  const auto at = connections_.insert(connections_.end(), connection);
  const auto drop = [this, at] {
    (*at)->stream.reset();
    loop_.before_waiting([kept = *at] {});
    connections_.erase(at);
  };
  const auto on_data = [this, at, drop](std::string_view bytes) {
    if ((*at)->follows) return;
    (*at)->unread += bytes;
    if ((*at)->unread.size() > kOrderBytesMax) return drop();
    if (bytes.contains('\n')) serve(*at);
  };
  connection->stream.accept(
      listener, true,
      {.on_data = on_data, .on_end = [drop](io::End, const std::string&) { drop(); }});
  if (connections_.size() > kConnectionsMax) drop();
}

void Control::serve(const std::shared_ptr<Connection>& connection) {
  if (std::exchange(connection->serving, true)) return;
  while (!connection->busy && !connection->follows) {
    const std::size_t end = connection->unread.find('\n');
    if (end == std::string::npos) break;
    const std::string line = connection->unread.substr(0, end + 1);
    connection->unread.erase(0, end + 1);
    if (connection->is_older && !line.starts_with(R"({"follow":)")) {
      line.starts_with(kRecordLine) ? on_record(spans::member(line, "record")) : add_reports(line);
      continue;
    }
    Result<Order> order = parse_order(line);
    if (order && std::holds_alternative<Follow>(*order)) {
      follow(*connection, std::get<Follow>(*order));
      continue;
    }
    connection->busy = true;
    send_reports();  // or the counters of a survey would be ahead of them
    handle_(std::move(order), [this, weak = std::weak_ptr(connection)](const std::string& reply) {
      const auto open = weak.lock();
      if (!open || !open->stream.open()) return;
      open->stream.write(reply);
      if (!reply.ends_with('\n')) return;
      open->busy = false;
      serve(open);
    });
  }
  connection->serving = false;
}

void Control::follow(Connection& connection, const Follow& order) {
  connection.stream.set_backlog_max(8 * kMiB);
  connection.is_older = order.older;
  connection.follows = !order.older;
  if (!order.older) return;
  for (const Order& one : list_(order)) connection.stream.write(to_line(one));
}

void Control::pass_on(const Order& order) {
  for (const auto& connection : connections_) {
    if (connection->is_older) connection->stream.write(to_line(order));
  }
}

void Control::report(const Report& report) {
  if (std::ranges::none_of(connections_, &Connection::follows)) return;
  const auto* attempt = std::get_if<AttemptReport>(&report);
  add_reports(to_line(report),
              attempt != nullptr && attempt->end == AttemptEnd::Whole && !attempt->looks_wrong);
}

void Control::add_reports(std::string_view lines, bool may_wait) {
  reports_ += lines;
  if ((may_wait && report_pause_.active()) || std::exchange(sends_reports_, true)) return;
  loop_.before_waiting([this] {
    sends_reports_ = false;
    send_reports();
  });
}

void Control::send_reports() {
  if (reports_.empty()) return;
  for (const auto& connection : connections_) {
    if (connection->follows) connection->stream.write(reports_);
  }
  reports_.clear();
  report_pause_.start(kReportPause, [this] { send_reports(); });
}

}  // namespace fettle::gateway
