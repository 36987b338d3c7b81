#include "daemon/work/at_hand.h"

#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <utility>

#include "daemon/common/time_zones.h"
#include "io/host/accounts.h"
#include "io/loop/files.h"
#include "io/net/system_ca.h"

namespace fettle::daemon {
namespace {

/// Empty: it could be started. Blocks as long as its disk does.
std::string why_not_started(const core::AllowList& allow, const std::string& program) {
  if (!core::allows(allow, "exec", program)) return "this host's allow.exec does not hold it";
  if (access(program.c_str(), X_OK) != 0) return std::strerror(errno);
  return io::who_could_change(program);
}

/// Empty: there is none. The state machine checks the allow-list for a restart command.
std::string lack_of_program(const core::AllowList& allow, const std::string& program) {
  if (const core::RestartCommand command = core::restart_command_of(program);
      !command.argv.empty()) {
    const auto user = io::account_to_run(command);
    return user ? "" : "could not run a `restart_command` or a step now: " + user.error().what;
  }
  const std::string why = why_not_started(allow, program);
  return why.empty() ? "" : "could not run " + program + " now: " + why;
}

}  // namespace

AtHand::AtHand(io::Loop& loop, io::Worker& worker, alerts::Sender& sender, Needs needs,
               std::function<void(core::HostProblems)> report)
    : loop_(loop),
      worker_(worker),
      sender_(sender),
      needs_(std::move(needs)),
      report_(std::move(report)),
      timer_(loop) {}

AtHand::~AtHand() { *alive_ = false; }

void AtHand::look(core::AllowList allow, alerts::Secrets secrets) {
  allow_ = std::move(allow);
  secrets_ = std::move(secrets);
  timer_.start(kEvery, [this] { look(allow_, secrets_); });
  needs_([this, alive = alive_](const core::NeededThings& needed) {
    if (*alive) look_at(needed);
  });
}

void AtHand::look_at(const core::NeededThings& needed) {
  const auto round = newest_ = std::make_shared<Round>();
  round->open = needed.receivers.size() + 1;
  for (const core::ReceiverSpec& receiver : needed.receivers) {
    sender_.look(receiver, [this, round, name = receiver.name](const Status& ready) {
      if (!ready) {
        round->lacks[{core::HostProblem::Kind::Receiver, name}] =
            "no message reaches " + name + ": " + ready.error().what;
      }
      ended(round);
    });
  }
  look_at_secrets(needed.secrets, *round);
  look_at_files(needed, round);
}

void AtHand::look_at_secrets(const std::vector<std::string>& secrets, Round& round) const {
  for (const std::string& name : secrets) {
    const auto secret = secrets_(name);
    if (secret) continue;
    round.lacks[{core::HostProblem::Kind::Secret, name}] =
        "could not ask nodes now: " + secret.error().what;
  }
}

void AtHand::look_at_files(const core::NeededThings& needed, const std::shared_ptr<Round>& round) {
  auto found = std::make_shared<core::HostProblems>();
  const bool queued = worker_.submit(
      loop_,
      [found, needed, allow = allow_] {
        for (const std::string& program : needed.programs) {
          const std::string lack = lack_of_program(allow, program);
          if (!lack.empty()) (*found)[{core::HostProblem::Kind::Program, program}] = lack;
        }
        for (const std::string& file : needed.files) {
          if (access(io::local_ca_path(file).c_str(), R_OK) == 0) continue;
          found->emplace(core::HostProblem{core::HostProblem::Kind::File, file},
                         "could not ask nodes now: " + file + ": " + std::strerror(errno));
        }
        for (const std::string& zone : needed.zones) {
          const auto known = find_time_zone(zone);
          if (known) continue;
          found->emplace(core::HostProblem{core::HostProblem::Kind::TimeZone, zone},
                         "maintenance windows of " + zone +
                             " never open, and drills never begin: " + known.error().what);
        }
      },
      [this, alive = alive_, found, round] {
        if (!*alive) return;
        round->lacks.merge(*found);
        ended(round);
      });
  if (!queued) newest_.reset();  // the worker is behind: this round says nothing
}

void AtHand::ended(const std::shared_ptr<Round>& round) {
  if (--round->open == 0 && round == newest_) report_(std::move(round->lacks));
}

}  // namespace fettle::daemon
