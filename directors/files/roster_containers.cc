// The part of Roster that decides what the file says of servers that are containers.
#include <algorithm>
#include <ranges>

#include "directors/files/listing.h"

namespace fettle::directors {

const Listed* Roster::line_of(const std::string& address) const {
  const auto found = std::ranges::find(listing_.servers, address, &Listed::address);
  return found == listing_.servers.end() ? nullptr : &*found;
}

std::optional<std::uint32_t> Roster::weight_of_group(const std::string& group) const {
  if (line_of(group) != nullptr) return states_.at(group).own;
  const auto found = std::ranges::find(listing_.expanded, group, &Listed::address);
  return found == listing_.expanded.end() ? std::nullopt : std::optional(found->weight);
}

std::map<std::string, std::vector<std::string>> Roster::groups() const {
  std::map<std::string, std::vector<std::string>> all;
  for (const Listed& group : listing_.expanded) all.try_emplace(group.address);
  for (const Listed& server : listing_.servers) {
    if (!server.replica_of.empty()) all[server.replica_of].push_back(server.address);
  }
  for (const auto& [replica, group] : implied_) all[group].push_back(replica);
  return all;
}

void Roster::take(const ServerContainers& containers) {
  containers_ = containers;
  stopped_.clear();
  for (const auto& [name, container] : containers) {
    if (container.addresses.empty()) stopped_.insert(name);
    if (container.replica_of.empty() || states_.contains(name)) continue;
    if (const auto weight = weight_of_group(container.replica_of)) {
      states_[name] = {.own = *weight, .now = *weight * kHundredths};
      implied_[name] = container.replica_of;
    }
  }
  for (const auto& [group, replicas] : groups()) {
    for (const std::string& replica : replicas) {
      if (!containers.contains(replica)) stopped_.insert(replica);
    }
    const auto is_stopped = [this](const std::string& one) { return stopped_.contains(one); };
    if (std::ranges::all_of(replicas, is_stopped)) stopped_.insert(group);
  }
}

void Roster::forget_removed_replicas() {
  const auto forget = [this](const std::string& replica) {
    return !containers_.contains(replica) && states_.erase(replica) > 0;
  };
  std::erase_if(implied_, [&](const auto& replica) { return forget(replica.first); });
  std::erase_if(listing_.servers, [&](const Listed& server) {
    return !server.replica_of.empty() && forget(server.address);
  });
}

bool Roster::wants_lines(const std::string& group, std::vector<std::string> replicas,
                         bool balancer_runs) const {
  std::erase_if(replicas, [this](const std::string& one) { return stopped_.contains(one); });
  const bool has_line = line_of(group) != nullptr;
  if (replicas.empty() || (has_line && states_.at(group).is_down())) return false;
  const auto is_steered = [this](const std::string& one) { return states_.at(one).is_steered(); };
  const auto is_judged = [this](const std::string& one) { return containers_.at(one).judged; };
  return std::ranges::any_of(replicas, is_steered) ||
         (balancer_runs && (!has_line || std::ranges::all_of(replicas, is_judged)));
}

void Roster::expand(const std::string& group) {
  const bool were_served = line_of(group) != nullptr;
  if (were_served) {
    listing_.expanded.push_back(
        {.address = group, .weight = states_.at(group).own, .backup = line_of(group)->backup});
    std::erase_if(listing_.servers, [&](const Listed& one) { return one.address == group; });
    states_.erase(group);
  }
  const bool backup = std::ranges::find(listing_.expanded, group, &Listed::address)->backup;
  for (const auto& [replica, of] : implied_) {
    if (of != group) continue;
    listing_.servers.push_back({.address = replica, .backup = backup, .replica_of = group});
    states_.at(replica).waits = !were_served;
  }
  std::erase_if(implied_, [&](const auto& replica) { return replica.second == group; });
}

void Roster::collapse(const std::string& group) {
  const auto line = std::ranges::find(listing_.expanded, group, &Listed::address);
  if (line == listing_.expanded.end()) return;
  for (const Listed& server : listing_.servers) {
    if (server.replica_of != group) continue;
    implied_[server.address] = group;
    states_.at(server.address).waits = false;
  }
  std::erase_if(listing_.servers, [&](const Listed& one) { return one.replica_of == group; });
  states_[group] = {.own = line->weight, .now = line->weight * kHundredths};
  listing_.servers.push_back(*line);
  listing_.expanded.erase(line);
}

/// A replica without a verdict stays as it is: it may have been in traffic for long.
void Roster::admit() {
  for (const Listed& server : listing_.servers) {
    if (server.replica_of.empty()) continue;
    const ServerContainer& container = containers_.at(server.address);
    State& state = states_.at(server.address);
    state.waits = !container.admitted && !state.disabled && (container.judged || state.waits);
  }
  if (std::ranges::any_of(listing_.servers, [this](const Listed& one) { return sends(one); })) {
    return;
  }
  for (auto& [address, state] : states_) state.waits = false;
}

bool Roster::follow(bool balancer_runs) {
  forget_removed_replicas();
  std::set<std::string> followed;
  for (const auto& [group, replicas] : groups()) {
    followed.insert(group);
    wants_lines(group, replicas, balancer_runs) ? expand(group) : collapse(group);
  }
  const bool any_runs = std::ranges::any_of(
      listing_.servers, [this](const Listed& one) { return !stopped_.contains(one.address); });
  for (Listed& server : listing_.servers) {
    const bool is_out = states_.at(server.address).is_down();
    const bool is_known = followed.contains(server.address) || containers_.contains(server.address);
    // A server that is out keeps its hidden name, which saves a reload at each of its starts.
    if (stopped_.contains(server.address)) {
      server.unresolved = any_runs || is_out;
    } else if (!is_out && (is_known || !balancer_runs)) {
      server.unresolved = false;
    }
  }
  admit();
  return any_runs;
}

void Roster::withdraw(bool for_good) {
  for (const auto& [group, replicas] : groups()) {
    const bool is_needed = std::ranges::any_of(replicas, [this](const std::string& one) {
      const Listed* line = line_of(one);
      return line != nullptr && !line->unresolved && states_.at(one).is_steered();
    });
    if (!is_needed) collapse(group);
  }
  for (Listed& server : listing_.servers) {
    State& state = states_.at(server.address);
    state.waits = false;
    server.unresolved = server.unresolved && state.is_down() && !for_good;
  }
  if (!for_good) return;
  for (const auto& [replica, group] : std::exchange(implied_, {})) states_.erase(replica);
}

bool Roster::names_stopped() const {
  return std::ranges::any_of(listing_.servers, [this](const Listed& server) {
    return !server.unresolved && stopped_.contains(server.address);
  });
}

std::map<std::string, std::set<std::string>> Roster::addresses_in_traffic() const {
  std::map<std::string, std::set<std::string>> all;
  for (const auto& [name, container] : containers_) {
    const auto implied = implied_.find(name);
    const Listed* line = line_of(implied == implied_.end() ? name : implied->second);
    if (line != nullptr && sends(*line) && !container.addresses.empty()) {
      all[name] = container.addresses;
    }
  }
  return all;
}

}  // namespace fettle::directors
