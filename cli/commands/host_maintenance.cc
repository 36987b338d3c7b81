// `fettle maintain --host` and `fettle restore --host`: each gives its order, and follows it.
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <thread>

#include "base/text.h"
#include "cli/commands/commands.h"
#include "core/model/unit_name.h"
#include "io/loop/service.h"

namespace fettle::cli {
namespace host_maintenance {
namespace {

using Clock = std::chrono::steady_clock;

constexpr auto kPollEvery = std::chrono::milliseconds(500);
/// For an election, and for the reports that follow a drain's deadline.
constexpr auto kMargin = std::chrono::minutes(1);

/// Null: the status has none for that host.
ordered_json entry_of(const ordered_json& status, const std::string& host) {
  for (const ordered_json& one : status.value("maintained_hosts", ordered_json::array())) {
    if (one.at("host") == host) return one;
  }
  return {};
}

/// A leader may be missing for a moment, after a hand-over or a reboot.
Result<ordered_json> read_status(Client& client) {
  for (const auto until = Clock::now() + kMargin;; std::this_thread::sleep_for(kPollEvery)) {
    auto status = client.get("/v1/status");
    constexpr int kNoLeaderOrDaemon = 3;
    if (status || exit_code(status.error().code) != kNoLeaderOrDaemon || Clock::now() >= until)
      return status;
  }
}

/// The member of `fettle up` has a name that users never see, so they give the machine's.
Result<std::string> member_named(const ordered_json& status, const std::string& host) {
  if (status.at("member") != core::kUpUnit || host == core::kUpUnit) return host;
  if (host == io::host_name()) return std::string(core::kUpUnit);
  return fail(Code::NotFound, "`fettle up` knows only its own host: --host " + io::host_name());
}

/// Follows the host's entry in the status.
class Follower {
 public:
  Follower(Client& client, std::string host) : client_(client), host_(std::move(host)) {}

  /// Waits a moment, except at first, and prints what has changed. Null: there is no entry.
  Result<ordered_json> next() {
    if (!status_.is_null()) std::this_thread::sleep_for(kPollEvery);
    FETTLE_TRY(status_, read_status(client_));
    ordered_json entry = entry_of(status_, host_);
    if (entry.is_null()) return entry;
    const std::string waits = few(entry.at("waits_for").get<std::vector<std::string>>());
    if (waits != waits_ && !waits.empty()) std::fprintf(stderr, "waiting: %s\n", waits.c_str());
    waits_ = waits;
    return entry;
  }
  [[nodiscard]] const ordered_json& status() const { return status_; }
  [[nodiscard]] const std::string& waits() const { return waits_; }

 private:
  Client& client_;
  std::string host_;
  ordered_json status_;
  std::string waits_;
};

Result<ordered_json> send_order(Client& client, const std::string& path,
                                const NodeOptions& options) {
  ordered_json body = ordered_json::object();
  if (!options.reason.empty()) body["reason"] = options.reason;
  if (!options.length.empty()) body["for"] = options.length;
  if (options.force) body["force"] = true;
  return client.post("/v1/hosts/" + path, body);
}

Result<ordered_json> await_drained(Client& client, const std::string& host) {
  Follower follower(client, host);
  for (const auto began = Clock::now();;) {
    FETTLE_TRY(ordered_json entry, follower.next());
    if (entry.is_null() || entry.at("ended") == true)
      return fail(Code::Conflict, "the maintenance of " + host + " has ended or expired");
    if (entry.at("work_can_begin") == true) return entry;
    if (const auto nodes = entry.at("undrained").get<std::vector<std::string>>(); !nodes.empty()) {
      return fail(Code::Conflict, few(nodes) +
                                      " was not taken out: the order was taken back, or it "
                                      "failed. See: fettle runs");
    }
    const std::chrono::milliseconds timeout(entry.at("drain_timeout_ms").get<std::int64_t>());
    if (Clock::now() - began < timeout + kMargin) continue;
    return fail(Code::Timeout, host + " is not drained: " + follower.waits() +
                                   ". Run `fettle doctor` there. It stays in maintenance");
  }
}

/// What did not come back with the host, as clauses.
std::vector<std::string> still_away(const ordered_json& status, const std::string& host,
                                    const ordered_json& nodes) {
  std::vector<std::string> away;
  for (const ordered_json& member : status.at("cluster").at("members")) {
    const std::string state = member.value("state", "");
    if (member.at("name") == host && (state == "lost" || state == "unreachable"))
      away.push_back(host + " is lost");
  }
  for (const ordered_json& service : status.at("services")) {
    for (const ordered_json& node : service.at("nodes")) {
      const bool is_meant = node.at("by_person") == true || !node.at("stop").is_null();
      if (is_meant || node.at("verdict") == "healthy" ||
          std::ranges::count(nodes, node.at("name")) == 0)
        continue;
      away.push_back(node.value("name", "") + " is " + node.value("verdict", ""));
    }
  }
  return away;
}

/// The entry ends by itself, at the latest when it expires.
Status await_return(Client& client, const std::string& host, const ordered_json& nodes) {
  Follower follower(client, host);
  for (;;) {
    FETTLE_TRY(const ordered_json entry, follower.next());
    if (entry.is_null()) break;
    if (entry.at("ended") == false) return fail(Code::Conflict, host + " is in maintenance again");
  }
  const std::vector<std::string> away = still_away(follower.status(), host, nodes);
  if (away.empty()) return {};
  return fail(Code::Conflict, "the maintenance is over, but " + few(away) + ". See: fettle status");
}

}  // namespace
}  // namespace host_maintenance

int maintain_host(const Common& common, const NodeOptions& options) {
  using namespace host_maintenance;
  const Daemon& daemon = common;
  Client client(daemon);
  const auto status = client.get("/v1/status");
  if (!status) return say(status.error());
  const auto member = member_named(*status, options.host);
  if (!member) return say(member.error());
  const auto answer = send_order(client, url_part(*member) + "/maintain", options);
  if (!answer || options.no_wait) return tell(common, answer);
  std::fprintf(stderr, "%s\nCtrl-C ends only this command.\n",
               without_up_member(answer->value("message", "")).c_str());
  const auto drained = await_drained(client, *member);
  if (!drained) {
    say(drained.error());
    return 1;
  }
  if (common.format == Format::Table) {
    line(options.host + " is drained: the work can begin. Afterwards: fettle restore --host " +
         options.host);
  } else {
    print_document(common.format, *drained);
  }
  return 0;
}

int restore_host(const Common& common, const NodeOptions& options) {
  using namespace host_maintenance;
  const Daemon& daemon = common;
  Client client(daemon);
  const auto status = read_status(client);
  if (!status) return say(status.error());
  const auto member = member_named(*status, options.host);
  if (!member) return say(member.error());
  const ordered_json before = entry_of(*status, *member);
  const auto answer = send_order(client, url_part(*member) + "/restore", options);
  if (!answer || options.no_wait || before.is_null()) return tell(common, answer);
  const Status back = await_return(client, *member, before.at("nodes"));
  if (back) return tell(common, answer);
  say(back.error());
  return 1;
}

}  // namespace fettle::cli
