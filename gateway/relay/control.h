// Control: the socket at which fettled gives orders and follows reports (protocol/messages.h).
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <string>

#include "gateway/relay/descriptor_budget.h"
#include "gateway/rules/ports.h"
#include "io/loop/descriptor.h"
#include "io/loop/timer.h"
#include "io/net/listener.h"

namespace fettle::gateway {

class Control final : public Pinned {
 public:
  static constexpr std::size_t kConnectionsMax = 2'048;

  using Respond = std::function<void(const std::string& line)>;
  /// Calls `respond` with a line, at once or later, and whole or in parts.
  using Handle = std::function<void(Result<Order> order, Respond respond)>;

  /// An older process has connected. Returns the orders that bring it up to date.
  using List = std::function<std::vector<Order>(const Follow& older)>;

  Control(io::Loop& loop, DescriptorBudget& descriptors, Handle handle, List list)
      : loop_(loop),
        descriptors_(descriptors),
        handle_(std::move(handle)),
        list_(std::move(list)),
        report_pause_(loop) {}

  /// Conflict: another gateway has that socket.
  Status listen(const std::string& path);
  /// Closes the socket and all its connections.
  void close();
  /// A follower wakes up for each write. So the report of an attempt that went well waits until
  /// kReportPause after the previous write, or until another report or a reply leaves.
  void report(const Report& report);
  static constexpr Duration kReportPause = std::chrono::milliseconds(20);
  /// To the older processes.
  void pass_on(const Order& order);

  /// An older process sends the record of each request that ends there as this member of a line.
  static constexpr std::string_view kRecordLine = R"({"record":)";
  std::function<void(std::string_view json)> on_record;

 private:
  struct Connection;
  void accept(uv_stream_t* listener);
  void serve(const std::shared_ptr<Connection>& connection);
  void follow(Connection& connection, const Follow& order);
  void add_reports(std::string_view lines, bool may_wait = false);
  void send_reports();

  io::Loop& loop_;
  DescriptorBudget& descriptors_;
  Handle handle_;
  List list_;
  io::Descriptor lock_;
  std::unique_ptr<io::Listener> listener_;
  std::list<std::shared_ptr<Connection>> connections_;
  std::string reports_;         // that are not sent yet
  bool sends_reports_ = false;  // at the end of this turn
  io::Timer report_pause_;
};

}  // namespace fettle::gateway
