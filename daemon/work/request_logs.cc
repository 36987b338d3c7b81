#include "daemon/work/request_logs.h"

#include <utility>

#include "daemon/common/log.h"

namespace fettle::daemon {

RequestLogs::RequestLogs(io::Loop& loop, io::Worker& files, Take take)
    : loop_(loop), files_(files), take_(std::move(take)) {}

RequestLogs::~RequestLogs() { *alive_ = false; }

std::string RequestLogs::read(const directors::RequestLog& log) {
  Log& one = logs_[log.path];
  if (log.is_gateway) {
    if (one.reports == nullptr) {
      one.reports = std::make_unique<ReportFollower>(
          loop_, log.path, [this, path = log.path](std::string_view line) { take_(path, line); });
    }
    one.reports->open();
    return "";
  }
  if (log.is_file && one.tail == nullptr) {
    one.tail = std::make_unique<io::FileTail>(
        loop_, files_, log.path,
        [this, path = log.path](std::string_view line) { take_(path, line); });
  }
  if (log.is_file) return one.tail->problem();
  const core::Time now = io::Loop::now();
  if (one.socket != nullptr || now < one.due) return one.problem;
  one.due = now + kAgainAfter;
  auto socket = std::make_shared<Result<io::Descriptor>>(fail(Code::Busy, "not made"));
  files_.submit(
      loop_, [socket, log] { *socket = io::Datagrams::make(log.path, log.writer); },
      [this, alive = alive_, socket, path = log.path] {
        if (*alive) made(path, std::move(*socket));
      });
  return one.problem;
}

void RequestLogs::made(const std::string& path, Result<io::Descriptor> socket) {
  const auto found = logs_.find(path);
  if (found == logs_.end() || found->second.socket != nullptr) return;
  Log& log = found->second;
  if (!socket) {
    if (log.problem != socket.error().what) log::warn("requests.unread: " + socket.error().what);
    log.problem = socket.error().what;
    return;
  }
  log.problem.clear();
  log.socket = std::make_unique<io::Datagrams>(loop_, std::move(*socket),
                                               [this, path](std::string_view line) {
                                                 logs_.at(path).heard = io::Loop::now();
                                                 take_(path, line);
                                               });
}

void RequestLogs::renew(const std::string& path) {
  const auto found = logs_.find(path);
  if (found == logs_.end()) return;
  Log& log = found->second;
  const core::Time now = io::Loop::now();
  if (now >= log.due && now - log.heard >= kAgainAfter) log.socket.reset();
}

void RequestLogs::keep(const std::set<std::string>& paths) {
  std::erase_if(logs_, [&](const auto& log) { return !paths.contains(log.first); });
}

}  // namespace fettle::daemon
