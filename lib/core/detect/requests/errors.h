// The test for errors: do more requests fail at a node than at its peers? It is a CUSUM test over
// the node's rows of one kind, in the order of their start. Each row adds the logarithm of how much
// more likely it is at a faulty node than at a usual one. If requests fail independently, a healthy
// node reaches a sum of S at most once in e^S requests, for each of three faults. Pure.
#pragma once

#include <cstddef>

#include "core/detect/record/request_table.h"
#include "core/detect/requests/finding.h"
#include "core/model/sample.h"

namespace fettle::core {

/// So many clients fail only if the node does.
inline constexpr std::size_t kManyClients = 3;

/// The figures are those of the present run of failures.
struct ErrorFinding : TestFinding {
  static constexpr double kDoubt = 3, kSuspect = 10, kProof = 15;

  double sum = 0;
  bool rejections = false;  // it is a run of Rejected, and not of Failed
  std::size_t failures = 0;
  std::size_t rows = 0;     // from the first failure to the last
  std::size_t clients = 0;  // that failed
  Time first, last;         // the start of the first failure, and the end of the last
  Time enough_since;        // `outlier.failures` have ended since then
  double usual_share = 0;   // against which it was tested
  double limit_share = 0;   // the least of `rows` that must fail for its level
};

[[nodiscard]] ErrorFinding find_errors(const RequestTable& table, const Peers<RequestTable>& peers,
                                       const Outlier& outlier);

}  // namespace fettle::core
