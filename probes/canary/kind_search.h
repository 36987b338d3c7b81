// KindSearch: which kind of request a canary sends, and what a failure means for a kind that has
// never passed. A search lasts for one probe; what passed is kept in the service's memory. Pure.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/model/request_kind.h"
#include "core/model/words.h"

namespace fettle::probes {

/// How a node responded to one question.
struct Reply {
  core::Outcome outcome = core::Outcome::Pass;
  std::string detail;
  int status = 200;
  int error_code = 0;            // of an error in the body; 0: none
  bool of_another_form = false;  // a whole response, but not of the kind that was asked for
};

class KindSearch {
 public:
  struct Known {
    core::RequestKind spec = core::RequestKind::Unknown;
    core::RequestKind users = core::RequestKind::Unknown;
    core::RequestKind serves = core::RequestKind::Unknown;  // as ModelChoice has these two
    core::RequestKind try_first = core::RequestKind::Unknown;
    std::string model;
    std::set<core::RequestKind> passed_here;
    std::set<core::RequestKind> passed_at_peers;
    std::set<core::RequestKind> crashed_on;
  };

  explicit KindSearch(Known known);

  /// What to ask now.
  core::RequestKind kind() const { return order_[at_]; }
  /// Takes a reply that is no pass, and gives the probe's result. Nothing: ask kind(), which is
  /// now another one.
  std::optional<Reply> failed(Reply reply);

 private:
  bool is_expected() const;
  bool is_refusal(const Reply& reply) const;
  Reply refusal(const Reply& reply) const;

  Known known_;
  std::vector<core::RequestKind> order_;
  std::size_t at_ = 0;
  std::optional<Reply> refused_;  // the most telling one so far
  std::optional<Reply> failure_;
};

}  // namespace fettle::probes
