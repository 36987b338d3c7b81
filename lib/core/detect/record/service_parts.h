// ServiceParts: what became of the requests for each part of a service. A part is a model that the
// nodes list, or else a path that has served. So no client can make one up. Pure.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/detect/director_look.h"
#include "core/detect/ended_request.h"
#include "core/detect/record/open_requests.h"
#include "core/detect/record/request_ledger.h"
#include "core/detect/record/user_errors.h"

namespace fettle::core {

class ServiceParts {
 public:
  using ModelsByServer = std::map<std::string, std::vector<std::string>>;
  /// Beyond this, the part that has been unused for the longest time is forgotten.
  static constexpr std::size_t kPartsMax = 64;

  struct Part {
    RequestLedger ledger;
    UserErrors errors;
    std::uint64_t target = 0;  // of a path: as in RequestLook
    Time used_at;
    Time served_at;
    /// The requests of a node at which all of them get nothing, as explain_waits() last found them.
    std::int64_t starving = 0;
    Time starved_at;
    bool is_reported = false;  // as failing
  };

  /// `loaded`: only of servers that load models on demand.
  void take_models(const ModelsByServer& listed, const ModelsByServer& loaded);
  void served(const EndedRequest& request, Time at);
  void lost(const RescuedRequest& request, Time at);
  /// A node starves these requests. That counts unless another node serves their part.
  void starves(OpenRequests::Part hashes, const OpenRequests::Streak& streak, Time at);
  /// The whole service has had an outage, which explains the losses so far.
  void forget_losses();
  /// Sets Part::is_reported. The end of a report settles the part's losses.
  void report(const std::string& name, bool fails);

  [[nodiscard]] Residence residence_of(const RequestLook& request) const;
  /// By name, such as ``the model `qwen3` ``.
  [[nodiscard]] const std::map<std::string, Part>& all() const { return parts_; }

 private:
  /// Null: the request is of no part. `adds_path`: it was served.
  Part* part_of(std::uint64_t model, const std::string& target, bool adds_path, Time at);

  ModelsByServer listed_, loaded_;
  std::map<std::uint64_t, std::string> models_;  // the name of a part, by each hash that means it
  std::map<std::string, Part> parts_;
};

}  // namespace fettle::core
