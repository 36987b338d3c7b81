#include "gateway/relay/process.h"

#include <algorithm>
#include <csignal>
#include <utility>

#include "gateway/protocol/json_lines.h"
#include "gateway/protocol/process_id.h"
#include "gateway/relay/log.h"

namespace fettle::gateway {
namespace {

/// A client that is about to send on a kept connection is not cut off by an upgrade.
constexpr Duration kIdleAfterUpgrade = std::chrono::seconds(5);
/// For the errors of the last requests to reach their clients.
constexpr Duration kLastWordsFor = std::chrono::milliseconds(300);
/// Between two ticks at rest, if nothing else wakes the loop.
constexpr Duration kRestingTick = std::chrono::seconds(2);

bool changes_list(const Order& order) {
  return std::holds_alternative<Configure>(order) || std::holds_alternative<KeepOnly>(order) ||
         std::holds_alternative<SetServer>(order) || std::holds_alternative<ListenAt>(order);
}

}  // namespace

struct Process::Listing {
  std::string service;
  RunningLines lines;
  Control::Respond respond;
  std::uint64_t next = 0;
};

Process::Process(ProcessOptions options, Handover handover)
    : options_(std::move(options)),
      id_(process_id(getpid(), io::Loop::wall_now().ms, !handover.sockets.empty())),
      freeze_guard_(handover.reloaded),
      background_(loop_),
      budgets_(background_, options_.memory),
      control_(
          loop_, budgets_.descriptors,
          [this](Result<Order> order, const Control::Respond& respond) {
            handle(std::move(order), respond);
          },
          [this](const Follow& older) {
            adopt(older);
            return services_.saved();
          }),
      newer_(loop_, options_.socket, kOrderBytesMax,
             [this](std::string_view line) {
               if (const Result<Order> order = parse_order(line)) carry_out(*order);
               return true;
             }),
      servers_(loop_, output_, background_, budgets_,
               [this](const Report& report) {
                 is_child_ ? newer_.write(to_line(report)) : control_.report(report);
               }),
      services_(servers_, budgets_.memory),
      access_log_(loop_, *services_.requests(), options_.access_log),
      list_(loop_, background_, services_, options_.state),
      front_(loop_, services_, output_, budgets_.descriptors, std::move(handover.sockets)),
      older_(std::move(handover.older)),
      ticks_(loop_),
      signals_(loop_, {SIGHUP, SIGUSR2, SIGTERM, SIGINT, SIGQUIT},
               [this](int number) { signalled(number); }) {
  control_.on_record = [this](std::string_view json) { services_.adopt(json); };
}

Status Process::run() {
  after_crash_ = access(options_.socket.c_str(), F_OK) == 0;  // each orderly end removes it
  FETTLE_CHECK(control_.listen(options_.socket));
  for (const Order& order : list_.load()) {
    const std::string error = carry_out(order).error;
    if (!error.empty()) log_line(options_.state + ": " + error);
  }
  front_.follow_services();
  ticks_.start_repeating(kTick, [this] { tick(); });
  loop_.at_end_of_each_turn([this] { end_turn(); });
  log_line("version " + options_.version + " takes orders at " + options_.socket);
  io::notify_manager("READY=1");
  while (true) {
    hold_signals(false);
    loop_.run();
    if (phase_ == Phase::Restarting) {
      restart();
      continue;
    }
    if (phase_ != Phase::Upgrading) break;
    if (const Status done = upgrade(); !done) log_line("no upgrade: " + done.error().what);
  }
  control_.close();
  background_.join();
  access_log_.finish();
  return {};
}

Reply Process::carry_out(const Order& order) {
  const auto* configure = std::get_if<Configure>(&order);
  const auto is_valid = [](const std::string& listen) { return parse_listen(listen).has_value(); };
  std::vector<std::string> addresses;
  if (const auto* at = std::get_if<ListenAt>(&order)) addresses = at->addresses.value_or(addresses);
  if (configure != nullptr) {
    addresses = configure->service.also_listen;
    addresses.push_back(configure->service.listen);
  }
  if (!std::ranges::all_of(addresses, is_valid)) {
    return {.error = "`listen` must be a numeric address with a port, such as 127.0.0.1:8080"};
  }
  Reply reply = services_.carry_out(order);
  if (configure != nullptr && reply.error.empty()) servers_.prepare(configure->service);
  return reply;
}

void Process::handle(Result<Order> order, const Control::Respond& respond) {
  Reply reply = order ? carry_out(*order) : Reply{.error = order.error().what};
  reap(older_);
  const bool is_change = reply.error.empty() && changes_list(*order);
  if (is_change) front_.follow_services();
  if (is_change || (reply.error.empty() && !reply.status && !reply.requests))
    control_.pass_on(*order);
  reply.process = id_;
  reply.version = options_.version;
  reply.older_runs = std::ranges::any_of(
      older_, [this](pid_t pid) { return !with_only_websockets_.contains(pid); });
  reply.after_crash = after_crash_;
  reply.save_fails = list_.failure();
  if (reply.status && !reply.status->listen.empty())
    reply.status->listen_fails = front_.failure_at(reply.status->listen);
  if (reply.status && !is_change && std::get<Survey>(*order).requests) {
    return list_attempts(std::make_shared<Listing>(
        Listing{std::get<Survey>(*order).service, RunningLines(std::move(reply)), respond}));
  }
  if (!is_change) return respond(to_line(reply));
  list_.save([respond, line = to_line(reply)] { respond(line); });
}

/// A few in each turn of the loop, so that no event waits for thousands.
void Process::list_attempts(const std::shared_ptr<Listing>& listing) {
  constexpr std::size_t kInOneTurn = 8;
  constexpr std::size_t kPartBytes = 16 * kKiB;
  const Result<Service*> service = services_.find(listing->service);
  std::vector<RunningAttempt> attempts;
  if (service) (*service)->list_attempts(listing->next, kInOneTurn, attempts);
  for (const RunningAttempt& attempt : attempts) listing->lines.add(attempt);
  const bool last = !service || listing->next == 0;
  if (last || listing->lines.size() >= kPartBytes) listing->respond(listing->lines.take(last));
  if (!last) loop_.post_always([this, listing] { list_attempts(listing); });
}

void Process::signalled(int number) {
  if (number == SIGHUP) return try_upgrade();
  if (number == SIGUSR2) {
    if (is_child_ || phase_ == Phase::Stopping) return;
    phase_ = Phase::Restarting;
    return loop_.stop();
  }
  // A child may get the signal twice: from its parent, and from a supervisor.
  const bool again = phase_ == Phase::Stopping && !is_child_;
  const bool at_once = again || number == SIGQUIT;
  for (const pid_t pid : older_) kill(pid, at_once ? SIGQUIT : SIGTERM);
  stop(at_once ? Duration{0} : kFinishWithin);
}

void Process::stop(Duration within) {
  if (std::exchange(phase_, Phase::Stopping) != Phase::Stopping && !is_child_) {
    io::notify_manager("STOPPING=1");
    log_line("stopping when its requests have ended, in 30 s at the latest");
  }
  for (const auto& [listen, socket] : front_.stop_listening(Duration{0}))
    io::close_port(socket.get());
  stops_at_ = std::min(stops_at_, io::Loop::now() + within);
}

void Process::try_upgrade() {
  if (phase_ != Phase::Serving) return;
  phase_ = Phase::Trying;
  const auto result = std::make_shared<Status>();
  background_.run([result, path = options_.program] { *result = try_program(path); },
                  [this, result] {
                    if (phase_ != Phase::Trying) return;
                    phase_ = *result ? Phase::Upgrading : Phase::Serving;
                    if (*result) return loop_.stop();
                    log_line("no upgrade: " + result->error().what);
                  });
}

/// The loop stands still meanwhile, for as long as it takes to save the list and to fork.
Status Process::upgrade() {
  phase_ = Phase::Serving;
  if (!background_.join() || !access_log_.finish()) {
    return fail(Code::Timeout, "the disk of its list or its access log does not respond");
  }
  FETTLE_CHECK(list_.save_now());
  control_.close();
  Handover handover{.sockets = front_.stop_listening(kIdleAfterUpgrade), .older = older_};
  std::vector<std::string> command{options_.program, "--socket", options_.socket, "--state",
                                   options_.state};
  if (options_.memory > 0)
    command.insert(command.end(), {"--memory", std::to_string(options_.memory)});
  if (!options_.access_log.empty())
    command.insert(command.end(), {"--access-log", options_.access_log});
  freeze_guard_.suspend();
  const Status forked = fork_and_execute(command, handover);
  if (!forked) {
    front_.listen_again(std::move(handover.sockets));
    FETTLE_CHECK(control_.listen(options_.socket));
    return forked;
  }
  become_older();
  return {};
}

/// systemd waits for this process before it starts the next one, so the requests go on in a child.
void Process::restart() {
  const Status saved =
      background_.join() ? list_.save_now()
                         : fail(Code::Timeout, "the list is not saved: its disk does not respond");
  access_log_.finish();
  if (!saved) log_line(saved.error().what);
  control_.close();
  front_.stop_listening(kIdleAfterUpgrade);
  const Status forked = fork_and_exit();
  if (forked) return become_older();
  log_line(forked.error().what);
  stop(kFinishWithin);
}

void Process::become_older() {
  renew_in_child(loop_);
  freeze_guard_.leave_systemd();
  phase_ = Phase::Older;
  stops_at_ = io::Loop::now() + kRequestWithin;
  is_child_ = true;
  services_.requests()->on_end.emplace_back([this](const RequestRecord& record) {
    newer_.write(std::string(Control::kRecordLine) + to_json(record) + "}\n");
  });
  older_.clear();
}

/// After a restart or a crash, an older process is no child of this one. A stop must reach it too.
void Process::adopt(const Follow& order) {
  const auto older = static_cast<pid_t>(order.pid);
  if (order.only_websockets) with_only_websockets_.insert(older);
  if (older <= 1 || older == getpid() || std::ranges::count(older_, older) > 0) return;
  older_.push_back(older);
  if (phase_ == Phase::Stopping) kill(older, SIGTERM);
}

/// It repeats the order once it has only WebSockets. No request can begin after that.
void Process::follow_newer() {
  const bool is_news = !has_only_websockets_ && front_.has_only_websockets();
  has_only_websockets_ = has_only_websockets_ || is_news;
  const std::string line = to_line(Follow{.older = true,
                                          .pid = static_cast<std::uint64_t>(getpid()),
                                          .only_websockets = has_only_websockets_});
  if (is_news && front_.has_clients()) newer_.write(line);
  newer_.open(line);
}

bool Process::is_at_rest() const {
  return phase_ == Phase::Serving && older_.empty() && services_.is_at_rest();
}

/// At rest the ticks need no wake-ups of their own: fettled's polls come often enough.
void Process::end_turn() {
  if (!rests_) return;
  if (!is_at_rest()) {
    rests_ = false;
    ticks_.start_repeating(kTick, [this] { tick(); });
  } else if (io::Loop::now() + kTick >= next_second_) {
    next_second_ = {};
    tick();
  }
}

void Process::tick() {
  const Time now = io::Loop::now();
  const bool ends = phase_ == Phase::Older || phase_ == Phase::Stopping;
  if (is_child_) follow_newer();
  services_.tick();
  front_.follow_maintenance(!older_.empty());
  if (now >= stops_at_) services_.fail_all(Lost::Shutdown);
  if (now >= next_second_ || phase_ == Phase::Stopping) {
    next_second_ = now + std::chrono::seconds(1);
    freeze_guard_.feed();
    front_.check_times(now);
    front_.follow_services();
    servers_.close_idle(now);
    if (phase_ != Phase::Stopping) budgets_.tick();
    if (!is_child_) list_.retry();
    reap(older_);
    std::erase_if(with_only_websockets_,
                  [this](pid_t pid) { return !std::ranges::contains(older_, pid); });
  }
  const bool is_done = !front_.has_clients() && older_.empty();
  if (ends && (is_done || now - kLastWordsFor >= stops_at_)) loop_.stop();
  if (!is_at_rest()) return;
  rests_ = true;
  ticks_.start_repeating(kRestingTick, [this] { tick(); });
}

}  // namespace fettle::gateway
