#include "core/detect/requests/errors.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <map>
#include <ranges>
#include <set>

#include "base/check.h"

namespace fettle::core {
namespace errors {

using Row = RequestTable::Row;
using Result = RequestTable::Result;
using Tables = std::span<const RequestTable* const>;

constexpr double kNearlyAll = 0.95;
/// A run ends once the good responses after it are e to this power times as likely at a healthy
/// node.
constexpr double kOver = 7;

/// What is tested for.
struct Fault {
  Result result;
  double least_usual;  // share. Clients' mistakes come in runs, so rejections prove less
  bool nearly_all;     // else `outlier.errors` more than usual
};
constexpr std::array kFaults{Fault{Result::Failed, 0.002, false},
                             Fault{Result::Failed, 0.002, true},
                             Fault{Result::Rejected, 0.1, true}};

struct Question {
  Fault fault;
  std::uint64_t kind = 0;
  [[nodiscard]] bool covers(const Row& row) const {
    return row.kind == kind || row.kind == 0 || kind == 0;
  }
};

/// What a node is compared with.
struct Usual {
  double share = 0;
  /// By client: the peers have served it. Nothing: each failure counts.
  std::optional<std::map<std::uint64_t, bool>> served{};
};

ErrorFinding sum_up(const RequestTable& table, const Question& question, const Usual& usual,
                    const Outlier& outlier, Time since) {
  const double was = std::max(usual.share, question.fault.least_usual);
  const double is =
      question.fault.nearly_all ? kNearlyAll : std::min(was + outlier.errors, kNearlyAll);
  ErrorFinding run;
  std::set<std::uint64_t> clients;
  double open = 0, good = 0;  // since the last failure
  const double for_it = std::log((1 - was) / (1 - is));
  for (const Row& row : table.rows()) {
    if (is <= was || !question.covers(row)) continue;
    if (row.result == question.fault.result) {
      if (run.sum <= (open + good) * for_it) run = {}, clients.clear(), open = good = 0;
      const bool first_of_client = !clients.contains(row.client);
      const auto at_peers =
          usual.served ? usual.served->find(row.client) : decltype(usual.served->end()){};
      const bool counts =
          !usual.served || (at_peers == usual.served->end() ? first_of_client : at_peers->second);
      if (!counts) continue;
      if (run.failures++ == 0) run.first = row.began;
      clients.insert(row.client);
      run.sum += std::log(is / was) - ((open + good) * for_it);
      run.rows += std::size_t(open + good) + 1;
      run.last = std::max(run.last, row.ended);
      if (row.ended > since) ++run.new_failures;
      if (run.sum >= ErrorFinding::kProof) run.level = TestFinding::Proof;
      open = good = 0;
    } else if (run.failures > 0 && row.result != Result::Served) {
      if (row.result == Result::Open) ++open;
    } else if (run.failures > 0) {
      const double share = std::min(double(run.failures) / double(run.rows), 0.7);
      if (++good * -std::log(1 - share) >= kOver) run = {}, clients.clear(), open = good = 0;
    }
  }
  run.sum = std::max(0.0, run.sum - (good * for_it));
  run.clients = clients.size();
  run.rejections = question.fault.result == Result::Rejected;
  if (run.level == TestFinding::None && run.sum >= ErrorFinding::kDoubt) {
    run.level = run.sum >= ErrorFinding::kSuspect ? TestFinding::Suspect : TestFinding::Doubt;
  }
  if (run.failures < outlier.failures) run.level = std::min(run.level, TestFinding::Doubt);
  return run;
}

/// Of the rows that began in [from, to). Nothing: there are none.
std::optional<double> share_in(const RequestTable& table, const Question& question, Time from,
                               Time to) {
  double bad = 0, all = 0;
  for (const Row& row : table.rows()) {
    if (row.began < from || row.began >= to || !question.covers(row)) continue;
    if (row.result != Result::Unknown) ++all;
    if (row.result == question.fault.result) ++bad;
  }
  return all > 0 ? std::optional(bad / (all + 1)) : std::nullopt;
}

ErrorFinding ask(const RequestTable& table, Tables peers, const Question& question,
                 const Outlier& outlier, Time since) {
  // Most nodes pass without a walk over the peers' rows.
  const ErrorFinding alone = sum_up(table, question, {}, outlier, since);
  if (alone.level == TestFinding::None) return {};
  Usual usual;
  usual.served.emplace();
  bool serve_kind = false;
  for (const RequestTable* peer : peers) {
    for (const Row& row : peer->rows()) {
      const bool served = row.result == Result::Served;
      if (!question.covers(row) || (!served && row.result != question.fault.result)) continue;
      serve_kind = serve_kind || served;
      if (row.ended >= alone.first) (*usual.served)[row.client] |= served;
    }
  }
  if (FETTLE_MUTANT(judge_one_client_counts_for_all)) usual.served.reset();
  const double meanwhile = most_peers_reach(peers, [&](const RequestTable& peer) {
                             return share_in(peer, question, alone.first, kNever);
                           }).value_or(0);
  // A node may lack a model or have a small queue. That it has always had errors is no excuse.
  const std::optional<double> before =
      alone.rejections
          ? share_in(table, question, Time{}, alone.first)
          : most_peers_reach(peers, [](const RequestTable& peer) { return peer.failed_share(); });
  usual.share = std::max(meanwhile, before.value_or(0));
  ErrorFinding found = sum_up(table, question, usual, outlier, since);
  found.common = !serve_kind || meanwhile * 2 >= double(alone.failures) / double(alone.rows);
  return found;
}

}  // namespace errors

ErrorFinding find_errors(const RequestTable& table, std::span<const RequestTable* const> peers,
                         const Outlier& outlier, Time since) {
  constexpr std::size_t kKindsMax = 4;
  const auto weight = [](const ErrorFinding& one) {
    return std::tuple(one.shows(TestFinding::Doubt), one.level, one.sum);
  };
  ErrorFinding strongest;
  for (const errors::Fault& fault : errors::kFaults) {
    std::set<std::uint64_t> kinds;  // of the newest failures
    for (const errors::Row& row : table.rows() | std::views::reverse) {
      if (row.result == fault.result && kinds.size() < kKindsMax) kinds.insert(row.kind);
    }
    for (const std::uint64_t kind : kinds) {
      const ErrorFinding found = errors::ask(table, peers, {fault, kind}, outlier, since);
      if (weight(found) > weight(strongest) ||
          (found.common && strongest.level == TestFinding::None))
        strongest = found;
    }
  }
  return strongest;
}

}  // namespace fettle::core
