// RequestLogs: the sockets and files to which the directors of this host write how each request
// ended; one a path, however many services read it. Work loop only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>

#include "daemon/work/gateway/report_follower.h"
#include "directors/director.h"
#include "io/loop/file_tail.h"
#include "io/net/datagrams.h"

namespace fettle::daemon {

class RequestLogs {
 public:
  /// What can't be made is tried again after this.
  static constexpr core::Duration kAgainAfter = std::chrono::seconds(10);
  using Take = std::function<void(const std::string& path, std::string_view line)>;

  RequestLogs(io::Loop& loop, io::Worker& files, Take take);
  ~RequestLogs();
  RequestLogs(const RequestLogs&) = delete;
  RequestLogs& operator=(const RequestLogs&) = delete;

  /// Reads it from now on. Answers why it can't; empty: it does, or will in a moment.
  std::string read(const directors::RequestLog& log);
  /// Somebody may have removed the socket: it is made anew, unless something still arrives there.
  void renew(const std::string& path);
  /// Reads no others any more.
  void keep(const std::set<std::string>& paths);

 private:
  struct Log {
    std::unique_ptr<io::Datagrams> socket;
    std::unique_ptr<io::FileTail> tail;
    std::unique_ptr<ReportFollower> reports;
    std::string problem;
    core::Time due;    // of the next try
    core::Time heard;  // the newest line
  };
  void made(const std::string& path, Result<io::Descriptor> socket);

  io::Loop& loop_;
  io::Worker& files_;
  Take take_;
  std::map<std::string, Log> logs_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace fettle::daemon
