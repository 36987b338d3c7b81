#include "daemon/work/container_check.h"

#include <utility>

#include "actions/container_facts.h"
#include "core/model/unit_name.h"

namespace fettle::daemon {

ContainerCheck::ContainerCheck(io::Loop& loop, std::string member,
                               std::function<void(core::HostProblems)> report)
    : loop_(loop), member_(std::move(member)), report_(std::move(report)), timer_(loop) {}

void ContainerCheck::configure(core::AllowList allow, std::string socket) {
  allow_ = std::move(allow);
  socket_ = std::move(socket);
  begin_round();
}

void ContainerCheck::watch(const std::vector<core::Watch>& watches) {
  std::vector<Part> parts;
  for (const core::Watch& watch : watches) {
    for (const core::PartSpec& part : watch.parts) {
      if (part.host != member_ || !core::is_container(part.unit)) continue;
      const bool listens = &part == &watch.parts.front();
      parts.push_back(
          {.node = watch.node, .unit = part.unit, .host = listens ? watch.address.host : ""});
    }
  }
  if (std::exchange(parts_, parts) != parts) begin_round();
}

void ContainerCheck::begin_round() {
  const std::vector<std::string> sockets = io::container_sockets(socket_);
  timer_.stop();
  requests_.clear();
  problems_.clear();
  absent_.clear();
  for (const Part& part : parts_) {
    const auto [word, name] = core::allow_entries("units", part.unit).front();
    if (!core::allows(allow_, word, name)) continue;  // the engine reports that
    requests_.emplace_back(loop_, sockets, core::container_of(part.unit))
        .inspect([this, part](const Result<io::Container>& found) { take(part, found); });
  }
  open_ = requests_.size();
  if (open_ == 0) timer_.start(core::Duration{0}, [this] { end_round(); });
}

void ContainerCheck::take(const Part& part, const Result<io::Container>& found) {
  const core::HostProblem key{core::HostProblem::Kind::Container, part.unit};
  const std::string on = " (on " + member_ + ")";
  if (!found) {
    if (found.error().code == Code::NotFound) absent_.insert(key);
    problems_.emplace(
        key, "could not restart " + part.node + " if it died now: " + found.error().what + on);
  } else if (const std::string why =
                 actions::address_mismatch(*found, core::container_of(part.unit), part.host);
             !why.empty()) {
    problems_.emplace(key, part.node + " has a wrong address: " + why + on);
  }
  if (--open_ == 0) end_round();
}

void ContainerCheck::end_round() {
  if (!requests_.empty()) {
    timer_.start(problems_.empty() ? kEvery : kAgainAfter, [this] { begin_round(); });
  }
  report_(problems_);
}

}  // namespace fettle::daemon
