#include "core/detect/requests/errors.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <map>
#include <ranges>
#include <set>
#include <tuple>

namespace fettle::core {
namespace errors {

using Row = RequestTable::Row;
using Result = RequestTable::Result;

constexpr double kNearlyAll = 0.95;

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
  [[nodiscard]] bool is_failure(const Row& row) const {
    return row.result == fault.result && covers(row);
  }
};

/// How many failures of each client add to the sum.
struct Allowance {
  static constexpr std::size_t kAll = RequestTable::kEndedKept;
  std::map<std::uint64_t, std::size_t> known;
  std::size_t others = kAll;
  [[nodiscard]] std::size_t of(std::uint64_t client) const {
    const auto found = known.find(client);
    return found == known.end() ? others : found->second;
  }
};

/// The run of failures with which the rows end.
class Cusum {
 public:
  Cusum(double usual, double faulty)
      : failure_adds_(std::log(faulty / usual)),
        other_takes_(std::log((1 - usual) / (1 - faulty))) {}

  void failure(const Row& row, std::size_t allowed) {
    if (run_.found.sum <= run_.others * other_takes_) run_ = {};
    ErrorFinding& found = run_.found;
    if (found.failures++ == 0) found.first = row.began;
    found.rows += std::size_t(run_.others) + 1;
    found.sum += (++run_.by_client[row.client] <= allowed ? failure_adds_ : 0) -
                 (run_.others * other_takes_);
    found.last = std::max(found.last, row.ended);
    run_.proven = run_.proven || found.sum >= ErrorFinding::kProof;
    run_.ends.push_back(row.ended);
    run_.others = run_.served_after = 0;
  }

  /// A row that is no failure counts for the node once a later request has failed. A run is over
  /// when the responses after it are e^7 times as likely at a healthy node: after six at the least.
  /// Rejections are tested only for nearly all requests, so one response ends them.
  void other(const Row& row, bool rejections) {
    constexpr double kOver = 7, kShareMax = 0.7;
    const ErrorFinding& found = run_.found;
    if (found.failures == 0) return;
    ++run_.others;
    if (row.result != Result::Served || row.ended < found.last) return;
    const double share = std::min(double(found.failures) / double(found.rows), kShareMax);
    if (++run_.served_after * -std::log(1 - share) >= kOver || rejections) run_ = {};
  }

  ErrorFinding finding(std::size_t failures_min) {
    ErrorFinding found = run_.found;
    found.sum = std::max(0.0, found.sum - (run_.served_after * other_takes_));
    found.clients = run_.by_client.size();
    const double needed =
        found.sum >= ErrorFinding::kSuspect ? ErrorFinding::kSuspect : ErrorFinding::kDoubt;
    const double rows = std::max(double(found.rows), 1.0);
    found.limit_share = ((needed / rows) + other_takes_) / (failure_adds_ + other_takes_);
    if (found.sum >= ErrorFinding::kDoubt) found.level = TestFinding::Doubt;
    if (found.failures < failures_min) return found;
    if (found.sum >= ErrorFinding::kSuspect) found.level = TestFinding::Suspect;
    if (run_.proven) found.level = TestFinding::Proof;
    std::ranges::sort(run_.ends);
    found.enough_since = run_.ends.at(found.failures - failures_min);
    return found;
  }

 private:
  struct Run {
    ErrorFinding found;
    std::map<std::uint64_t, std::size_t> by_client;
    std::vector<Time> ends;
    double others = 0, served_after = 0;  // since the last failure
    bool proven = false;                  // it stays so until the run is over
  };

  double failure_adds_, other_takes_;
  Run run_;
};

ErrorFinding sum_up(const std::vector<Row>& rows, const Question& question, double usual,
                    const Allowance& allowance, const Outlier& outlier) {
  const double measured_usual = usual;
  usual = std::max(usual, question.fault.least_usual);
  const double faulty =
      question.fault.nearly_all ? kNearlyAll : std::min(usual + outlier.errors, kNearlyAll);
  if (faulty <= usual) return {};
  const bool rejections = question.fault.result == Result::Rejected;
  Cusum cusum(usual, faulty);
  for (const Row& row : rows) {
    if (!question.covers(row)) continue;
    if (!question.is_failure(row)) {
      cusum.other(row, rejections);
    } else if (const std::size_t allowed = allowance.of(row.client); allowed > 0) {
      cusum.failure(row, allowed);
    }
  }
  ErrorFinding found = cusum.finding(std::max<std::size_t>(outlier.failures, 1));
  found.rejections = rejections;
  found.usual_share = measured_usual;
  return found;
}

/// Among the rows that began in [from, to), and one more that did not fail. Nothing: there are
/// none.
std::optional<double> share_in(const RequestTable& table, const Question& question, Time from,
                               Time to) {
  double failures = 0, all = to == kNever ? double(table.open_since(from)) : 0;
  for (const Row& row : table.by_end()) {
    if (row.began < from || row.began >= to || !question.covers(row)) continue;
    ++all;
    if (question.is_failure(row)) ++failures;
  }
  return all > 0 ? std::optional(failures / (all + 1)) : std::nullopt;
}

/// A client that the peers serve meanwhile always counts. One that fails at the peers, and is not
/// served there, does not count. Any other counts once, or twice if many fail.
Allowance allowance_of(const Peers<RequestTable>& peers, const Question& question,
                       const ErrorFinding& alone) {
  Allowance allowance{.others = alone.clients >= kManyClients ? 2U : 1U};
  for (const RequestTable* peer : peers) {
    for (const Row& row : peer->by_end()) {
      if (row.ended < alone.first || !question.covers(row)) continue;
      if (row.result == Result::Served) allowance.known[row.client] = Allowance::kAll;
      if (question.is_failure(row)) allowance.known.try_emplace(row.client, 0);
    }
  }
  return allowance;
}

ErrorFinding ask(const RequestTable& table, const std::vector<Row>& rows,
                 const Peers<RequestTable>& peers, const Question& question,
                 const Outlier& outlier) {
  // Most nodes pass without a walk over the peers' rows.
  const ErrorFinding alone = sum_up(rows, question, 0, {}, outlier);
  if (alone.level == TestFinding::None) return {};
  const double meanwhile = most_peers_reach(peers, [&](const RequestTable& peer) {
                             return share_in(peer, question, alone.first, kNever);
                           }).value_or(0);
  // A node may lack a model or have a small queue. That it has always had errors is no excuse.
  const std::optional<double> before = alone.rejections
                                           ? share_in(table, question, Time{}, alone.first)
                                           : most_peers_reach(peers, &RequestTable::failed_share);
  ErrorFinding found = sum_up(rows, question, std::max(meanwhile, before.value_or(0)),
                              allowance_of(peers, question, alone), outlier);
  const bool peers_serve_kind = std::ranges::any_of(peers, [&](const RequestTable* peer) {
    return std::ranges::any_of(peer->by_end(), [&](const Row& row) {
      return row.result == Result::Served && question.covers(row);
    });
  });
  found.common = !peers_serve_kind || meanwhile * 2 >= double(alone.failures) / double(alone.rows);
  return found;
}

}  // namespace errors

ErrorFinding find_errors(const RequestTable& table, const Peers<RequestTable>& peers,
                         const Outlier& outlier) {
  constexpr std::size_t kKindsMax = 4;
  const auto weight = [](const ErrorFinding& one) {
    return std::tuple(one.shows(TestFinding::Doubt), one.level, one.common, one.sum);
  };
  ErrorFinding strongest;
  std::vector<errors::Row> rows;
  for (const errors::Fault& fault : errors::kFaults) {
    std::set<std::uint64_t> kinds;  // of the newest failures
    for (const errors::Row& row : table.by_end() | std::views::reverse) {
      if (row.result == fault.result && kinds.size() < kKindsMax) kinds.insert(row.kind);
    }
    if (rows.empty() && !kinds.empty()) rows = table.by_start();
    for (const std::uint64_t kind : kinds) {
      const ErrorFinding found = errors::ask(table, rows, peers, {fault, kind}, outlier);
      if (weight(found) > weight(strongest)) strongest = found;
    }
  }
  return strongest;
}

}  // namespace fettle::core
