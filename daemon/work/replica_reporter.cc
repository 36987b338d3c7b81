#include "daemon/work/replica_reporter.h"

#include <utility>

#include "io/clients/container_answers.h"

namespace fettle::daemon {
namespace {

/// While Compose replaces a container, the new one has the old one's short ID before its name.
std::string lasting_name(const std::string& name) {
  const bool temporary = name.find_first_not_of("0123456789abcdef") == io::kShortIdDigits &&
                         name.at(io::kShortIdDigits) == '_';
  return temporary ? name.substr(io::kShortIdDigits + 1) : name;
}

}  // namespace

ReplicaReporter::ReplicaReporter(probes::HostContext& host, Report report)
    : host_(host), report_(std::move(report)), timer_(host.loop()) {}

void ReplicaReporter::watch(const std::vector<core::DirectorWatch>& watches) {
  std::map<std::string, std::vector<std::string>> wanted;
  for (const core::DirectorWatch& watch : watches) {
    if (!watch.compose.empty()) wanted[watch.service] = watch.compose;
  }
  if (std::exchange(wanted_, wanted) == wanted) return;
  seen_.clear();
  if (wanted_.empty()) {
    subscription_.reset();
    containers_.reset();
    return timer_.stop();
  }
  containers_ = host_.containers();
  subscription_ = containers_->subscribe([this] { report(); });
  timer_.start_ticking(kEvery, [this] { report(); });
  report();
}

core::Replicas ReplicaReporter::find(const std::vector<std::string>& compose,
                                     SeenReplicas& seen) const {
  const core::Time now = io::Loop::now();
  core::Replicas replicas;
  bool any = false;
  for (const std::string& service : compose) {
    const auto all = containers_->replicas_of(service);
    if (!all) replicas.problem = all.error().what;
    for (const io::ListedContainer& one : all.value_or(std::vector<io::ListedContainer>{})) {
      const std::string number = std::to_string(io::replica_number_of(one));
      seen[std::string(service).append("/").append(number)] = {.name = lasting_name(one.name),
                                                               .at = now};
      any = true;
    }
  }
  if (!any || !replicas.problem.empty()) {
    for (auto& [container, one] : seen) one.at = now;
    return replicas;
  }
  std::erase_if(seen, [now](const auto& one) { return now - one.second.at > kLingers; });
  for (const auto& [container, one] : seen) replicas.containers[container] = one.name;
  if (replicas.containers.size() <= core::kFoundMax) return replicas;
  replicas.containers.clear();
  replicas.problem = "there are more than " + std::to_string(core::kFoundMax) + " replicas";
  return replicas;
}

void ReplicaReporter::report() {
  if (!containers_->is_settled()) return;
  std::map<std::string, core::Replicas> all;
  for (const auto& [service, compose] : wanted_) all[service] = find(compose, seen_[service]);
  report_(std::move(all));
}

}  // namespace fettle::daemon
