// The Director of a FileBalancer: it hands each call to the file's queue, answers on the loop, and
// keeps the counts that such load balancers lack from their request log.
#include <algorithm>
#include <atomic>
#include <future>
#include <mutex>
#include <random>
#include <tuple>
#include <utility>

#include "core/model/container_name.h"
#include "directors/files/blocking.h"
#include "directors/files/file_queue.h"
#include "directors/files/logged_counts.h"
#include "io/loop/one_answer.h"

namespace fettle::directors {
namespace {

using Sentences = std::vector<std::string>;

/// The way from the file's thread back to the loop. The loop may end once it is closed.
class WayHome {
 public:
  explicit WayHome(io::Loop& loop) : loop_(&loop) {}
  void close() {
    const std::scoped_lock lock(mutex_);
    loop_ = nullptr;
  }
  void post(std::function<void()> message) {
    const std::scoped_lock lock(mutex_);
    if (loop_ != nullptr) loop_->post_always(std::move(message));
  }

 private:
  std::mutex mutex_;
  io::Loop* loop_;
};

/// No leader can make this host write a file or run a program that its own file does not allow.
Status check_allowed(const std::string& kind, const core::Options& options,
                     const core::AllowList* allow) {
  const auto check = [allow](const std::string& word, const std::string& path) -> Status {
    if (core::is_plain_path(path) && (allow == nullptr || core::allows(*allow, word, path)))
      return {};
    return fail(Code::Refused, "this host's allow-list (allow." + word + ") does not hold " + path);
  };
  for (const char* name : {"test", "reload"}) {
    const std::vector<std::string> command = core::list_option(options, name);
    if (!command.empty()) FETTLE_CHECK(check("exec", command.front()));
  }
  const std::string container = core::without_replica(core::text_option(options, "container"));
  if (!container.empty() && allow != nullptr && !core::allows(*allow, "containers", container)) {
    return fail(Code::Refused,
                "this host's allow-list (allow.containers) does not hold " + container);
  }
  return check(kind, core::text_option(options, "file"));
}

class FileDirector final : public Director {
 public:
  FileDirector(const std::string& kind, core::Options options, const DirectorContext& context,
               std::shared_ptr<FileBalancer> balancer)
      : options_(std::move(options)),
        file_(core::text_option(options_, "file")),
        allowed_(check_allowed(kind, options_, context.allow)),
        only_reads_(context.only_reads),
        container_socket_(context.container_socket),
        balancer_(std::move(balancer)),
        queue_(FileQueue::of(file_)),
        home_(std::make_shared<WayHome>(context.loop)),
        surveyed_(context.loop),
        changed_(context.loop),
        withdrawn_(context.loop) {
    balancer_->use_container_socket(container_socket());
    if (context.may_be_stopped) queue_->tolerate_stopped();
  }
  ~FileDirector() override { home_->close(); }
  FileDirector(const FileDirector&) = delete;
  FileDirector& operator=(const FileDirector&) = delete;
  FileDirector(FileDirector&&) = delete;
  FileDirector& operator=(FileDirector&&) = delete;

  void expect(const std::string& service,
              const std::map<std::string, std::string>& servers) override {
    expected_ =
        std::make_shared<const Expected>(service, servers, core::text_option(options_, "requests"));
  }

  /// The file follows at once, and not only with the next survey.
  void follow(const ServerContainers& containers) override {
    if (!allowed_ || !balancer_->resolves_names()) return;
    for (const auto& [name, container] : containers) {
      for (const std::string& numeric : container.addresses) seen_.servers_at[numeric] = name;
    }
    queue_->follow(containers);
    if (only_reads_ || follow_waits_->exchange(true)) return;
    FileQueue::Job job;
    job.survey = [waits = follow_waits_, balancer = balancer_,
                  expected = expected_](OwnedFile& file) {
      *waits = false;
      // The next survey reports a failure that lasts.
      std::ignore = file.observe(*balancer, *expected, false, false,
                                 io::Loop::now() + OwnedFile::kActivationMax);
    };
    queue_->submit(std::move(job));
  }

  void forget_failures() override { balancer_->forget_failures(); }

  void leave() override {
    if (!allowed_ || only_reads_ || !withdraws()) return;
    auto done = std::make_shared<std::promise<void>>();
    const std::future<void> written = done->get_future();
    FileQueue::Job job;
    job.survey = [done, balancer = balancer_](OwnedFile& file) {
      std::ignore = file.leave(*balancer);
      done->set_value();
    };
    queue_->submit(std::move(job));
    written.wait_for(std::chrono::seconds(3));
  }

  [[nodiscard]] bool withdraws() const override { return balancer_->resolves_names(); }

  void withdraw(bool logs, core::Duration timeout,
                const std::function<void(Result<Sentences>)>& done) override {
    withdrawn_.begin(timeout, done, [this]() -> Result<Sentences> { return too_late(); });
    if (!allowed_) return withdrawn_.answer(std::unexpected(allowed_.error()));
    const auto take = withdrawn_.if_open(
        [this](Result<Sentences> notes) { withdrawn_.answer(std::move(notes)); });
    FileQueue::Job job;
    job.survey = [take, logs, home = home_, balancer = balancer_,
                  only_reads = only_reads_](OwnedFile& file) {
      home->post([answer = take, notes = file.withdraw(*balancer, logs, only_reads)]() mutable {
        answer(std::move(notes));
      });
    };
    queue_->submit(std::move(job));
  }

  void survey(bool requests, core::Duration timeout,
              std::function<void(Result<Survey>)> done) override {
    surveyed_.begin(timeout, std::move(done), [this]() -> Result<Survey> { return too_late(); });
    if (!allowed_) return surveyed_.answer(std::unexpected(allowed_.error()));
    const auto take = surveyed_.if_open([this](Result<Observation> seen) {
      if (!seen) return surveyed_.answer(std::unexpected(std::move(seen).error()));
      Survey survey = std::move(seen->survey);
      counts_->add_to(survey, io::Loop::now());
      seen_ = std::move(*seen);
      surveyed_.answer(std::move(survey));
    });
    FileQueue::Job job;
    job.survey = [take, requests, home = home_, balancer = balancer_, expected = expected_,
                  only_reads = only_reads_, user = core::text_option(options_, "requests_user"),
                  socket = container_socket(), until = io::Loop::now() + timeout](OwnedFile& file) {
      if (io::Loop::now() >= until) return;
      balancer->use_container_socket(socket);
      auto seen = file.observe(*balancer, *expected, requests, only_reads, until);
      if (seen && !user.empty()) {
        const auto number = user_named(user);
        seen->log_writer = number ? std::optional(*number) : std::nullopt;
      }
      home->post([answer = take, seen = std::move(seen)]() mutable { answer(std::move(seen)); });
    };
    queue_->submit(std::move(job));
  }

  void set(const std::string& server, const ServerWish& wish, core::Duration timeout,
           std::function<void(Status)> done) override {
    change_one({.server = server, .admin = wish.admin, .share = wish.share, .weight = std::nullopt},
               timeout, std::move(done));
  }

  void set_weight(const std::string& server, std::optional<std::uint32_t> weight,
                  core::Duration timeout, std::function<void(Status)> done) override {
    constexpr std::uint32_t kWholeWeight = 100;
    change_one({.server = server,
                .admin = std::nullopt,
                .share = weight ? 0 : kWholeWeight,
                .weight = weight},
               timeout, std::move(done));
  }

  [[nodiscard]] std::size_t room_for(const std::vector<JointOrder>& orders) const override {
    return orders.size();
  }

  void set_all(const std::vector<JointOrder>& orders, core::Duration timeout,
               const std::function<void(Status)>& done) override {
    std::vector<FileQueue::Order> all;
    all.reserve(orders.size());
    for (const JointOrder& one : orders) {
      const ServerEdit edit{
          .server = one.server, .admin = one.admin, .share = 0, .weight = std::nullopt};
      all.push_back({.edit = edit, .until = one.until, .wanted = one.wanted});
    }
    change(std::move(all), timeout, done);
  }

  [[nodiscard]] Result<std::optional<RequestLog>> request_log(
      const std::string& /*process*/) const override {
    const std::string path = core::text_option(options_, "requests");
    if (path.empty()) return std::nullopt;
    if (balancer_->logs_to_file()) return RequestLog{.path = path, .writer = 0, .is_file = true};
    // Anywhere else a spec could have another program's old socket replaced.
    const std::string folder = path.substr(0, path.rfind('/'));
    if (folder != "/run/fettle" && folder != file_.substr(0, file_.rfind('/'))) {
      return fail(Code::Invalid, path + ": it must lie in /run/fettle, or beside " + file_);
    }
    if (!seen_.log_writer) {
      return fail(Code::NotFound,
                  path + ": `requests_user` must name an existing user, who writes there");
    }
    return RequestLog{.path = path, .writer = *seen_.log_writer, .is_file = false};
  }

  [[nodiscard]] std::optional<core::EndedRequest> read_request(
      std::string_view line) const override {
    std::optional<core::EndedRequest> last;
    for (core::EndedRequest& request : balancer_->read_line(line, salt_)) {
      if (!request.backend.empty() && request.backend != seen_.scope) continue;
      const auto named = seen_.servers_at.find(request.server);
      if (named != seen_.servers_at.end()) request.server = named->second;
      const bool ours = counts_->count(request, io::Loop::now());
      if (ours && request.ending != core::Ending::Repeated) last = std::move(request);
    }
    return last;
  }

 private:
  [[nodiscard]] std::string has_no(const std::string& server) const override {
    return file_ + " has no server " + server;
  }

  [[nodiscard]] std::unexpected<Error> too_late() const {
    return fail(Code::Timeout, file_ + ": its load balancer did not confirm in time; see its log");
  }

  void change_one(ServerEdit edit, core::Duration timeout, std::function<void(Status)> done) {
    change({{.edit = std::move(edit), .until = io::Loop::now() + timeout, .wanted = wanted_}},
           timeout, std::move(done));
  }

  void change(std::vector<FileQueue::Order> orders, core::Duration timeout,
              std::function<void(Status)> done) {
    changed_.begin(timeout, std::move(done), [this]() -> Status { return too_late(); });
    if (!allowed_) return changed_.answer(allowed_);
    const auto take = changed_.if_open([this](const Status& status) { changed_.answer(status); });
    queue_->submit({.survey = nullptr,
                    .balancer = balancer_,
                    .options = director_options(),
                    .orders = std::move(orders),
                    .changed = [take, home = home_](const Status& status) {
                      home->post([answer = take, status]() mutable { answer(status); });
                    }});
  }

  [[nodiscard]] std::string container_socket() const {
    return container_socket_ == nullptr ? "" : *container_socket_;
  }

  /// Those that matter for a change.
  [[nodiscard]] core::Options director_options() const {
    core::Options options = options_;
    std::erase_if(options, [](const auto& option) { return option.first.starts_with("requests"); });
    return options;
  }

  core::Options options_;
  std::string file_;
  Status allowed_;
  bool only_reads_;
  const std::string* container_socket_;
  std::shared_ptr<FileBalancer> balancer_;
  std::shared_ptr<FileQueue> queue_;
  std::shared_ptr<WayHome> home_;
  io::OneAnswer<Result<Survey>> surveyed_;
  io::OneAnswer<Status> changed_;
  io::OneAnswer<Result<Sentences>> withdrawn_;
  std::shared_ptr<std::atomic<bool>> follow_waits_ = std::make_shared<std::atomic<bool>>(false);
  std::shared_ptr<const Expected> expected_ = std::make_shared<const Expected>();
  std::shared_ptr<bool> wanted_ = std::make_shared<bool>(true);
  std::unique_ptr<LoggedCounts> counts_ = std::make_unique<LoggedCounts>();
  Observation seen_;  // the newest, without its survey
  std::uint64_t salt_ = std::random_device{}();
};

}  // namespace

std::unique_ptr<Director> make_file_director(const std::string& kind, const core::Options& options,
                                             const DirectorContext& context,
                                             std::shared_ptr<FileBalancer> balancer) {
  return std::make_unique<FileDirector>(kind, options, context, std::move(balancer));
}

}  // namespace fettle::directors
