#include "daemon/work/firewall_keeper.h"

#include <csignal>

#include "base/text.h"
#include "daemon/common/log.h"

namespace fettle::daemon {

FirewallKeeper::FirewallKeeper(io::Loop& loop, io::Worker& files, api::Backend& backend,
                               std::string self)
    : loop_(loop),
      files_(files),
      backend_(backend),
      self_(std::move(self)),
      admitted_(io::load_member_ips()),
      stored_(admitted_.members()),
      processes_(loop),
      timer_(loop) {
  check_after(core::Duration{0});
}

void FirewallKeeper::admit_joining(const std::string& name, const std::string& ip) {
  admitted_.add_joining(name, ip, io::Loop::now());
  if (timer_.active() && !nft_) check_after(core::Duration{0});
}

core::HostProblems FirewallKeeper::problems() const {
  if (problem_.empty()) return {};
  return {{core::HostProblem{core::HostProblem::Kind::OpenPorts}, problem_}};
}

void FirewallKeeper::check_after(core::Duration pause) {
  timer_.start(pause, [this] { check(); });
}

void FirewallKeeper::check() {
  struct Seen {
    Filter filter;
    Result<std::string> nft;
  };
  const auto seen = std::make_shared<Seen>();
  const auto read = [seen] {
    seen->filter.ports = io::read_filtered_ports();
    if (seen->filter.ports.empty()) return;
    seen->filter.generation = io::read_ruleset_generation();
    seen->nft = io::find_nft();
  };
  const auto take = [this, seen, alive = std::weak_ptr(alive_)] {
    if (alive.expired()) return;
    if (seen->filter.ports.empty()) {
      problem_.clear();
      return check_after(kPause);
    }
    read_members();
    seen->filter.hosts = admitted_.all(io::Loop::now());
    if (!admitted_.members() || seen->filter == in_force_) return check_after(kCheckEvery);
    write(seen->filter, seen->nft);
  };
  if (!files_.submit(loop_, read, take)) check_after(kPause);
}

void FirewallKeeper::read_members() {
  if (std::exchange(is_reading_, true)) return;
  const bool is_current = backend_.ready();
  const auto view = std::make_shared<std::optional<AdmittedHosts::View>>();
  const auto take = [this, view, is_current, alive = std::weak_ptr(alive_)] {
    if (alive.expired()) return;
    is_reading_ = false;
    if (*view) admitted_.take(**view, is_current);
    store_members();
  };
  backend_.read({.path = "/v1/members"}, is_current,
                [this, view, take, alive = std::weak_ptr(alive_)](Result<api::Rendered> read) {
                  if (alive.expired()) return;
                  const auto parse = [view, self = self_, text = read ? read->bytes : ""] {
                    *view = api::read_member_addresses(text, self);
                  };
                  if (!read || !files_.submit(loop_, parse, take)) take();
                });
}

/// After a failure the filter is still right, but only until the next boot.
void FirewallKeeper::store_members() {
  if (!admitted_.members() || stored_ == admitted_.members()) return;
  stored_ = admitted_.members();
  const auto written = std::make_shared<Status>();
  files_.submit(
      loop_, [written, members = *stored_] { *written = io::store_member_ips(members); },
      [written] {
        if (!*written) log::warn("firewall.members_not_stored: " + written->error().what);
      });
}

void FirewallKeeper::write(Filter wanted, const Result<std::string>& nft) {
  if (!nft) return finish(std::move(wanted), nft.error().what);
  auto argv = io::port_filter_arguments(wanted.ports, wanted.hosts, io::OtherMembers::Removed);
  argv.insert(argv.begin(), *nft);
  auto started =
      processes_.start({.argv = std::move(argv)}, [this, wanted](const io::ProcessEnd& end) {
        const bool is_done = end.how == io::ProcessEnd::How::Exited && end.value == 0;
        finish(wanted, is_done ? "" : "nft failed: " + end.output.substr(0, end.output.find('\n')));
      });
  if (!started) return finish(std::move(wanted), started.error().what);
  nft_.emplace(std::move(*started));
  timer_.start(kNftWithin, [this] { std::ignore = nft_->signal(SIGKILL); });
}

void FirewallKeeper::finish(Filter wanted, const std::string& failure) {
  nft_.reset();
  if (failure.empty()) {
    if (wanted.generation) ++*wanted.generation;
    in_force_ = std::move(wanted);
    problem_.clear();
    return check_after(kCheckEvery);
  }
  in_force_.reset();
  const std::string problem =
      self_ + " cannot limit the port " + std::to_string(*wanted.ports.begin()) +
      " of its moved engine to the cluster's members: " + printable(failure);
  if (std::exchange(problem_, problem) != problem) log::warn("firewall.failed: " + problem);
  check_after(kPause);
}

}  // namespace fettle::daemon
