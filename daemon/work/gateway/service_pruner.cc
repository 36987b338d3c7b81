#include "daemon/work/gateway/service_pruner.h"

#include "core/model/spec/gateway_watch.h"

namespace fettle::daemon {

void ServicePruner::keep_only(const std::set<std::string>& services) {
  // A host that allows no gateway leaves it alone.
  if (context_.allow == nullptr || !context_.allow->contains(core::kGatewayKind)) return;
  if (sent_ == services && io::Loop::now() < due_) return;
  sent_ = services;
  due_ = core::kNever;
  client_.command(gateway::KeepOnly{{services.begin(), services.end()}}, kRetryAfter,
                  [this](const Status& status) {
                    due_ = io::Loop::now() + (status ? kRepeatEvery : kRetryAfter);
                  });
}

}  // namespace fettle::daemon
