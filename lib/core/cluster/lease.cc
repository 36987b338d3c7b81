#include "core/cluster/lease.h"

#include <algorithm>
#include <variant>

#include "core/cluster/kv.h"

namespace fettle::core {
namespace {

/// The lease, if the holder has it under the token.
Lease* held(State& state, const std::string& name, const std::string& holder, std::uint64_t token) {
  const auto found = state.leases.find(name);
  if (found == state.leases.end()) return nullptr;
  Lease& lease = found->second;
  return lease.holder == holder && lease.token == token ? &lease : nullptr;
}

Status check(const command::LeaseGrant& command) {
  FETTLE_CHECK(check_kv_key(command.name));
  if (command.holder.empty() || command.holder.size() > kLeaseHolderBytesMax) {
    return fail(Code::Invalid,
                "a holder is 1 to " + std::to_string(kLeaseHolderBytesMax) + " bytes");
  }
  if (command.duration < kLeaseMin || command.duration > kLeaseMax) {
    return fail(Code::Invalid,
                "a lease lasts " + to_string(kLeaseMin) + " to " + to_string(kLeaseMax));
  }
  return {};
}

void drop_free_ones(State& state) {
  std::erase_if(state.leases,
                [&](const auto& lease) { return lease_free_at(lease.second) <= state.now; });
}

}  // namespace

bool keeps_answer(const Command& command) {
  return !std::holds_alternative<command::LeaseGrant>(command) &&
         !std::holds_alternative<command::LeaseRenew>(command);
}

Duration lease_margin(Duration duration) { return duration / kLeaseDrift; }

Time lease_free_at(const Lease& lease) {
  return lease.renewed + lease.duration + lease_margin(lease.duration);
}

void forget_leases(State& state, bool no_holders) {
  state.leases.clear();
  const bool wait = !no_holders;
  const Duration margin = lease_margin(kLeaseMax);
  state.leases_from = wait ? state.now + kLeaseMax + margin : Time{};
}

ClientAnswer lease_grant(Applying& ap, const command::LeaseGrant& command) {
  if (const Status good = check(command); !good) {
    return refused(good.error().code, good.error().what);
  }
  State& state = ap.state;
  if (state.now < state.leases_from) {
    const auto left = std::chrono::ceil<std::chrono::seconds>(state.leases_from - state.now);
    return refused(Code::Refused,
                   "no lease is granted for another " + to_string(Duration(left)) +
                       ": this group was recovered from a copy, and somebody may still hold one of "
                       "before");
  }
  const auto found = state.leases.find(command.name);
  if (found != state.leases.end() && lease_free_at(found->second) > state.now) {
    Lease& lease = found->second;
    if (lease.holder != command.holder) {
      return refused(Code::Conflict, command.name + " is held by " + lease.holder +
                                         " for another " +
                                         to_string(lease_free_at(lease) - state.now));
    }
    // This request may be a late one: the holder may count each renewal by the longer duration.
    lease.duration = std::max(lease.duration, command.duration);
    lease.renewed = std::max(lease.renewed, state.now);
    return {.text = "renewed", .number = lease.token};
  }
  if (found == state.leases.end() && state.leases.size() >= kLeasesMax) {
    drop_free_ones(state);
    if (state.leases.size() >= kLeasesMax) {
      return refused(Code::Refused, "there are " + std::to_string(kLeasesMax) + " leases already");
    }
  }
  const std::uint64_t token = ap.index.value;
  state.leases.insert_or_assign(command.name,
                                Lease{command.holder, command.duration, state.now, token});
  ap.happened({.kind = "lease.granted", .value = command.name, .reason = "to " + command.holder});
  return {.text = "granted", .number = token};
}

ClientAnswer lease_renew(Applying& ap, const command::LeaseRenew& command) {
  Lease* lease = held(ap.state, command.name, command.holder, command.token);
  if (lease == nullptr) {
    return refused(Code::Conflict, command.name + " is not held by " + command.holder +
                                       " under token " + std::to_string(command.token));
  }
  // Past its time it is still nobody else's: then it goes on.
  lease->renewed = std::max(lease->renewed, ap.state.now);
  return {.text = "renewed", .number = lease->token};
}

ClientAnswer lease_release(Applying& ap, const command::LeaseRelease& command) {
  const bool mine = held(ap.state, command.name, command.holder, command.token) != nullptr;
  if (!mine) return {.text = "not held"};
  ap.state.leases.erase(command.name);
  ap.happened({.kind = "lease.released", .value = command.name, .reason = "by " + command.holder});
  return {.text = "released", .number = command.token};
}

}  // namespace fettle::core
