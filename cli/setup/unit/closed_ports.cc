#include "cli/setup/unit/closed_ports.h"

#include <unistd.h>

#include <thread>

#include "cli/commands/service.h"
#include "io/host/port_filter.h"
#include "io/host/tcp_table.h"
#include "io/loop/loop.h"

namespace fettle::cli::setup {
namespace {

Status run_nft(Words arguments) {
  FETTLE_TRY(std::string nft, io::find_nft());
  arguments.insert(arguments.begin(), std::move(nft));
  const auto done = run_system_program(std::move(arguments));
  return done ? Status{} : fail(Code::Io, "nft refuses Fettle's table");
}

}  // namespace

Status close_engine_port(const core::Address& engine) {
  if (!io::needs_port_filter(engine)) return {};
  const auto members = io::load_member_ips();
  const Status closed = run_nft(io::port_filter_arguments(
      {engine.port}, members.value_or(io::MemberIps()), io::OtherMembers::Kept));
  if (!closed) {
    return fail(Code::Io,
                "The port " + std::to_string(engine.port) +
                    " cannot be limited to the cluster's members: " + closed.error().what + ".");
  }
  // By this file fettled knows that the port is closed, and admits each member at once.
  if (!members) std::ignore = io::store_member_ips({});
  return {};
}

void plan_closed_ports(Plan& plan) {
  for (const UnitMove& one : plan.moves) {
    const core::Address& engine = one.move.engine;
    if (one.drop_in.path.empty() || !io::needs_port_filter(engine) || !plan.obstacle.empty())
      continue;
    Words trial = io::port_filter_arguments({engine.port}, {}, io::OtherMembers::Removed);
    trial.insert(trial.begin(), "--check");
    const Status works = geteuid() == 0 ? run_nft(trial) : io::find_nft().transform([](auto&&) {});
    const std::string port = "port " + std::to_string(engine.port) + " of " + one.unit;
    if (!works) {
      plan.obstacle = "Setup cannot close " + port +
                      " to hosts outside the cluster: " + works.error().what + ".";
      return;
    }
    plan.notes.push_back("Only this host and the cluster's members will reach " + port +
                         ", by a table of Fettle's own in nftables. Your firewall must let them.");
  }
}

void remove_port_filter(const std::set<std::uint16_t>& former_ports) {
  constexpr core::Duration kLeftWithin = std::chrono::seconds(30);
  constexpr auto kPollEvery = std::chrono::milliseconds(200);
  if (former_ports.empty() || !io::read_filtered_ports().empty()) return;
  unlink(io::kMemberIpsPath);
  const auto is_open = [](std::uint16_t port) {
    return std::ranges::any_of(
        io::tcp_listeners_at(port).value_or(std::vector<io::TcpConnection>()),
        [&](const io::TcpConnection& one) {
          return io::needs_port_filter({one.listens_at, port});
        });
  };
  const core::Time latest = io::Loop::now() + kLeftWithin;
  while (std::ranges::any_of(former_ports, is_open)) {
    if (io::Loop::now() >= latest) return;
    std::this_thread::sleep_for(kPollEvery);
  }
  std::ignore = run_nft({"delete", "table", "inet", io::kPortFilterTable});  // it may be gone
}

}  // namespace fettle::cli::setup
