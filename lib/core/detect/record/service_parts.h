// ServiceParts: what became of the requests for each part of a service. A part is a model that the
// nodes list, or else a path that has served. So no client can make one up. Pure.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/detect/director_look.h"
#include "core/detect/ended_request.h"
#include "core/detect/record/request_ledger.h"
#include "core/detect/record/user_errors.h"
#include "core/detect/requests/usual.h"

namespace fettle::core {

class ServiceParts {
 public:
  using ModelsByServer = std::map<std::string, std::vector<std::string>>;
  /// Beyond this, the part that has been unused for the longest time is forgotten.
  static constexpr std::size_t kPartsMax = 64;

  struct Part {
    RequestLedger ledger;
    UserErrors errors;
    Longest usual_wait;  // for the first bytes of a response
    Time used_at;
    Time moved_at;  // a response last ran or ended well
    std::int64_t waiting = 0;
    bool is_overdue = false;  // one of those
    Time overdue_at;
    bool is_reported = false;  // as failing, so its waits are not usual
  };

  /// `loaded`: only of servers that load models on demand.
  void take_models(const ModelsByServer& listed, const ModelsByServer& loaded);
  void served(const EndedRequest& request, Time at);
  void lost(const RescuedRequest& request, Time at);
  /// A canary that began then has passed.
  void overtaken(Time began) { served_began_ = std::max(served_began_, began); }
  /// All requests that run now.
  void listed(const std::vector<RequestLook>& running, Duration hang_after, Time at);
  /// The whole service has had an outage, which explains the losses so far.
  void forget_losses();
  /// Sets Part::is_reported. The end of a report settles the part's losses.
  void report(const std::string& name, bool fails);

  /// By name, such as ``the model `qwen3` ``.
  [[nodiscard]] const std::map<std::string, Part>& all() const { return parts_; }

 private:
  /// Null: the request is of no part. `adds_path`: it was served.
  Part* part_of(std::uint64_t model, const std::string& target, bool adds_path, Time at);
  [[nodiscard]] Duration patience_with(const RequestLook& request, Duration hang_after) const;

  ModelsByServer listed_, loaded_;
  std::map<std::uint64_t, std::string> models_;  // the name of a part, by each hash that means it
  std::map<std::string, Part> parts_;
  Time served_began_;  // the newest request that was served
};

}  // namespace fettle::core
