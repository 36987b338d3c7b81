// nginx by an included file. A change is: test, reload, wait until the old workers have stopped
// taking requests. The master's own program tests, SIGHUP reloads, and /proc shows the workers,
// also in a container. With `reload`, the spec's commands do that, and an optional port confirms
// it.
#include <algorithm>
#include <atomic>
#include <csignal>
#include <mutex>
#include <thread>

#include "base/text.h"
#include "directors/files/blocking.h"
#include "directors/files/file_balancer.h"
#include "directors/files/side_files.h"
#include "directors/nginx/config_check.h"
#include "directors/nginx/container.h"
#include "directors/nginx/processes.h"
#include "directors/nginx/request_log.h"
#include "directors/nginx/running_requests.h"
#include "directors/nginx/upstream_file.h"
#include "directors/nginx/worker_connections.h"
#include "io/loop/descriptor.h"

namespace fettle::directors {
namespace nginx {
namespace {

constexpr const char* kNoWorker = "nginx is down: it has no worker that takes requests";

std::set<int> active_among(const std::vector<Worker>& workers) {
  std::set<int> active;
  for (const Worker& worker : workers) {
    if (!worker.retiring) active.insert(worker.pid);
  }
  return active;
}

/// A master that rejects the configuration starts no workers, and retires none. A worker that
/// is stuck takes no requests, so it is not waited for long.
Status reload_master(const Master& master, const Obsolete& obsolete, core::Time until) {
  // Another service must not take this reload for its own.
  static std::mutex one_at_a_time;
  const std::scoped_lock lock(one_at_a_time);
  const std::set<int> before = active_among(workers_of(master.pid));
  if (before.empty()) return fail(Code::Unreachable, kNoWorker, ErrorCause::NotRunning);
  if (kill(master.pid, SIGHUP) != 0) return io::system_error("reload nginx");
  core::Time patience = core::kNever;
  bool gave_up = false;
  const auto has_new_workers = [&]() -> Status {
    const std::set<int> now = active_among(workers_of(master.pid));
    const auto old = std::ranges::count_if(now, [&](int pid) { return before.contains(pid); });
    if (old < std::ssize(now)) {
      patience = std::min(patience, io::Loop::now() + std::chrono::seconds(2));
      if (old == 0 || io::Loop::now() >= patience) return {};
    }
    gave_up = obsolete() || !start_ticks_of(master.pid);
    if (gave_up) return {};
    return fail(Code::Timeout, "nginx did not reload; its error log may say why");
  };
  FETTLE_CHECK(wait_until(has_new_workers, until));
  if (!gave_up) return {};
  return obsolete() ? obsolete_error() : fail(Code::Unreachable, "nginx ended during its reload");
}

/// `llm.logs` beside `llm.conf`.
std::string logs_file_of(const std::string& file) {
  const std::size_t dot = file.rfind('.');
  return file.substr(0, dot != std::string::npos && dot > file.rfind('/') ? dot : file.size()) +
         ".logs";
}

class Nginx final : public FileBalancer {
 public:
  explicit Nginx(const core::Options& options)
      : file_(core::text_option(options, "file")),
        pid_file_(core::text_option(options, "pid_file")),
        requests_(core::text_option(options, "requests")),
        test_(core::list_option(options, "test")),
        reload_(core::list_option(options, "reload")),
        read_back_(core::parse_address(core::text_option(options, "read_back"))),
        container_(core::text_option(options, "container")) {}

  [[nodiscard]] std::string path() const override { return file_; }
  [[nodiscard]] bool resolves_names() const override { return true; }

  [[nodiscard]] Result<Listing> parse(const std::string& text) const override {
    return parse_upstream(text, file_);
  }

  [[nodiscard]] Result<std::string> render(const std::string& text,
                                           const Listing& listing) const override {
    return render_upstream(text, file_, listing, read_back_ ? read_back_->port : 0);
  }

  [[nodiscard]] bool needs_generation() const override { return !reload_.empty() && read_back_; }
  void use_container_socket(const std::string& path) override { container_.use_socket(path); }

  Status activate(const Listing& listing, core::Time until) override {
    return activate_unless([] { return false; }, listing, until);
  }

  Status activate_unless(const Obsolete& obsolete, const Listing& listing,
                         core::Time until) override {
    if (obsolete()) return obsolete_error();
    if (!reload_.empty()) return activate_by_commands(listing, until);
    FETTLE_TRY(const Master master, running_master(until));
    // A master that rejects the files goes on with the old ones. So while the runtime is away, a
    // reload without a test is safe; only the cause of a rejection is lost. But the master would
    // wait in vain for a name server that is part of the runtime.
    const Status tested = test(master, obsolete, until);
    if (!tested && !runtime_failed(tested)) return tested;
    if (!tested && names_a_host(listing) && resolves_by_docker(master)) {
      return fail(Code::Unreachable,
                  "nginx resolves its servers' names through Docker, and " + tested.error().what);
    }
    FETTLE_CHECK(reload_master(master, obsolete, until));
    tested_ = tested;
    return {};
  }

  bool is_stopped(core::Time until) override {
    if (!reload_.empty()) return false;
    const auto master = running_master(until);
    return !master && master.error().code == Code::Unreachable;
  }

  Result<bool> switch_log(bool on) override {
    if (on && requests_.empty()) return false;
    const auto text = read_owned(logs_file_of(file_));
    if (!text) return false;  // the log lines are elsewhere
    const std::string next = with_request_log(*text, on);
    if (next == *text) return false;
    FETTLE_CHECK(replace_file(logs_file_of(file_), next));
    return true;
  }

  std::vector<std::string> other_log_lines(const Listing& listing, core::Time until) override {
    const auto master =
        reload_.empty() ? running_master(until) : fail(Code::NotFound, "it has a `reload` command");
    const auto places = master ? log_lines_outside(*master, listing.scope, logs_file_of(file_))
                               : std::unexpected(master.error());
    if (places && places->empty()) return {};
    if (places) {
      const std::string where =
          container_.name().empty() ? "" : " in container " + container_.name();
      return {
          "nginx still sends its logs to Fettle, and logs an alert for each request. Remove the "
          "`syslog:` lines at " +
          joined(*places) + where + ", and reload nginx"};
    }
    if (read_owned(logs_file_of(file_))) return {};
    return {"nginx's configuration was not read (" + places.error().what +
            "). If it has `syslog:` lines for Fettle, remove them and reload nginx"};
  }

  [[nodiscard]] std::string unresolved_by(const Error& error,
                                          const Listing& listing) const override {
    return unresolved_server(error, listing);
  }

  /// After `max_fails`, nginx sends a server nothing for `fail_timeout`, even if it has no other.
  /// Only a reload ends that sooner.
  void forget_failures() override { forgetting_is_due_ = true; }

  /// Somebody may have edited the file without a reload while fettled was not running.
  bool is_stale(const Listing& /*listing*/, bool first) override {
    if (forgetting_is_due_.exchange(false)) return true;
    if (!first || !reload_.empty()) return false;
    const auto master = running_master(io::Loop::now() + kTrialMax);
    return master && std::ranges::any_of(active_among(workers_of(master->pid)),
                                         [this](int pid) { return started_before(pid, file_); });
  }

  Status observe(const Listing& listing, bool requests, Observation& seen,
                 core::Time until) override {
    seen.survey.costly = true;
    Listing by_name = listing;
    std::erase_if(by_name.servers, [&](const Listed& server) {
      return seen.containers.contains(server.address) ||
             !seen.survey.servers.contains(server.address);
    });
    seen.survey.warnings = warnings_for(by_name, seen.servers_at, requests_);
    if (!reload_.empty()) return observe_by_commands(listing, seen, until);
    FETTLE_TRY(const Master master, running_master(until));
    const std::vector<Worker> workers = workers_of(master.pid);
    const std::set<int> active = active_among(workers);
    if (active.empty()) return fail(Code::Unreachable, kNoWorker, ErrorCause::NotRunning);
    seen.log_writer = workers.back().user;
    if (seen.is_watch && std::exchange(version_of_, master.pid) != master.pid) {
      modern_ = has_modern_defaults(master);
    }
    FETTLE_CHECK(read_config_if_due(master, active, listing.scope));
    std::ranges::copy(config_.warnings, std::back_inserter(seen.survey.warnings));
    std::ranges::copy(config_.faults, std::back_inserter(seen.survey.faults));
    seen.survey.unknowns = config_.unknowns;
    seen.survey.confirmed = seen.survey.confirmed && config_.is_read;
    if (seen.is_watch) FETTLE_CHECK(report_test(master, listing, seen.survey));
    if (const Status counted = count_running(master, workers, listing, seen); !counted) {
      seen.survey.warnings.push_back(counted.error().what);
    }
    if (!requests) seen.survey.requests.reset();
    return {};
  }

  std::vector<core::EndedRequest> read_line(std::string_view line, std::uint64_t salt) override {
    std::vector<core::EndedRequest> tries = log_.read(line, salt);
    may_keep_ = log_.may_keep_connections();
    return tries;
  }

 private:
  static constexpr core::Duration kTrialMax = std::chrono::seconds(5);

  [[nodiscard]] Result<Master> running_master(core::Time until) const {
    return container_.name().empty() ? find_master(pid_file_) : container_.master(until);
  }

  [[nodiscard]] Status test(const Master& master, const Obsolete& obsolete,
                            core::Time until) const {
    if (!test_.empty() || !reload_.empty())
      return test_.empty() ? Status{} : run_program(test_, until);
    std::vector<std::string> argv{master.program, "-t", "-q"};
    argv.insert(argv.end(), master.arguments.begin(), master.arguments.end());
    if (master.in_container) return container_.test(argv, obsolete, until);
    Status tested = run_program(argv, until);
    if (!tested && tested.error().cause == ErrorCause::ReadOnly) {
      tested.error().what += ". Add that folder to `ReadWritePaths=` with `systemctl edit fettled`";
    }
    return tested;
  }

  [[nodiscard]] bool runtime_failed(const Status& tested) const {
    return !tested && tested.error().code == Code::Io && !container_.name().empty() &&
           test_.empty();
  }

  Status activate_by_commands(const Listing& listing, core::Time until) {
    if (!test_.empty()) FETTLE_CHECK(run_program(test_, until));
    tested_ = {};
    const Status reloaded = run_program(reload_, until);
    if (!reloaded) return fail(Code::Io, reloaded.error().what);  // nginx may have loaded it
    const Status shown = wait_until([&] { return confirm(listing, until); }, until);
    if (!shown) return fail(Code::InDoubt, shown.error().what);
    // The master lets the old workers take requests for 100 ms after it has started the new ones.
    std::this_thread::sleep_for(std::chrono::milliseconds(read_back_ ? 150 : 300));
    return {};
  }

  Status observe_by_commands(const Listing& listing, Observation& seen, core::Time until) {
    if (!read_back_) {
      seen.survey.warnings.emplace_back(
          "without `read_back`, only the exit code of `reload` confirms a change at nginx");
    }
    if (!read_back_ || listing.generation().empty()) seen.survey.confirmed = false;
    seen.survey.unknowns.emplace_back(
        "with `reload`, Fettle cannot read nginx's configuration, so it is unknown whether each "
        "location logs its requests. For nginx in a container, use `container` in its place");
    if (test_.empty())
      seen.survey.unknowns.emplace_back(
          "without `test`, it is unknown whether nginx would accept a change");
    FETTLE_CHECK(confirm(listing, until));
    return seen.is_watch ? report_test(Master{}, listing, seen.survey) : Status{};
  }

  /// The daemon gives a file its generation before it relies on this.
  [[nodiscard]] Status confirm(const Listing& listing, core::Time until) const {
    if (!read_back_ || listing.generation().empty()) return {};
    const auto body = get_body("http://" + to_string(*read_back_) + "/", until);
    if (body == listing.generation()) return {};
    if (body)
      return fail(Code::Timeout, "nginx at " + to_string(*read_back_) + " has not loaded " + file_);
    return fail(body.error().code,
                "nginx is down, does not include " + file_ +
                    ", or does not publish the port of `read_back`: " + body.error().what);
  }

  /// It is read again after each reload, while it lacks the file, and as often as is cheap.
  Status read_config_if_due(const Master& master, std::set<int> active,
                            const std::string& upstream) {
    constexpr core::Duration kEvery = std::chrono::seconds(1);
    constexpr int kRest = 200;
    const core::Time began = io::Loop::now();
    if (active == checked_workers_ && began < check_due_) return {};
    FETTLE_TRY(ConfigCheck check,
               check_config(master, *active.begin(),
                            {.file = file_, .requests = requests_, .upstream = upstream},
                            modern_.value_or(false)));
    if (check.fingerprint != config_.fingerprint) retest_from_.reset();
    config_ = std::move(check);
    checked_workers_ = std::move(active);
    check_due_ = began + std::max(kEvery, (io::Loop::now() - began) * kRest);
    return {};
  }

  /// So that the first fault is not the first time that the test runs. It runs again when another
  /// file of nginx's changes, soon while it fails, and now and then for what is not read here. A
  /// name of this file that does not resolve is no failure, since a change would hide it.
  Status report_test(const Master& master, const Listing& listing, Survey& survey) {
    constexpr int kRest = 10;
    const core::Duration every = std::chrono::minutes(reload_.empty() ? 10 : 1);
    const core::Time began = io::Loop::now();
    if (!retest_from_ || began >= *retest_from_ + (tested_ ? every : core::Duration{0})) {
      tested_ = test(master, [] { return false; }, began + kTrialMax);
      retest_from_ = began + std::max(kTrialMax, (io::Loop::now() - began) * kRest);
    }
    if (tested_) return {};
    const Error& error = tested_.error();
    if (error.code == Code::Unreachable) return tested_;
    if (runtime_failed(tested_) || error.code == Code::Timeout) {
      survey.warnings.push_back("it is unknown whether nginx would accept a change: " + error.what);
    } else if (std::ranges::count(listing.servers, unresolved_server(error, listing),
                                  &Listed::address) == 0) {
      survey.faults.push_back("no change can be made: " + error.what);
    } else {
      return {};
    }
    survey.confirmed = false;
    return {};
  }

  /// During an upgrade of nginx's program, the old master's workers still finish their requests.
  Status count_running(const Master& master, std::vector<Worker> workers, const Listing& listing,
                       Observation& seen) {
    if (const auto old = find_master(pid_file_ + ".oldbin"); old && !master.in_container)
      std::ranges::copy(workers_of(old->pid), std::back_inserter(workers));
    const bool keeps = listing.keeps_connections || modern_.value_or(may_keep_);
    FETTLE_TRY(const WorkerConnections found,
               connections_of(master, workers, seen.servers_at, keeps));
    running_.take(found.to_servers, seen.survey, io::Loop::now());
    seen.survey.older_runs = found.older_receives;
    // Connections to a name that this host cannot resolve are not seen.
    std::set<std::string> resolved = seen.containers;
    for (const auto& [numeric, server] : seen.servers_at) resolved.insert(server);
    for (auto& [name, server] : seen.survey.servers) {
      server.may_run = server.may_run || !resolved.contains(name);
    }
    return {};
  }

  std::string file_;
  std::string pid_file_;
  std::string requests_;
  std::vector<std::string> test_;
  std::vector<std::string> reload_;
  std::optional<core::Address> read_back_;
  NginxContainer container_;  // without a name: nginx runs on the host
  std::set<int> checked_workers_;
  core::Time check_due_;
  ConfigCheck config_;
  int version_of_ = 0;  // the master that `modern_` is about
  std::optional<bool> modern_;
  Status tested_;
  std::optional<core::Time> retest_from_;  // nothing: the test is due
  RunningRequests running_;
  RequestLogReader log_;  // the loop's
  std::atomic<bool> may_keep_{true};
  std::atomic<bool> forgetting_is_due_{false};
};

}  // namespace
}  // namespace nginx

Result<std::unique_ptr<Director>> make_nginx(const core::Options& options,
                                             const DirectorContext& context) {
  return make_file_director("nginx", options, context, std::make_shared<nginx::Nginx>(options));
}

}  // namespace fettle::directors
