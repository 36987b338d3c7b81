// Happy path: the director's log, or its counters, tell how each request of the node's users ended
// → what they say together → Pass, or in what the node is worse than its peers. It asks the node
// nothing. Failures: no request tells anything: "nothing to see"; they are not heard: "could not
// look".
#include <utility>

#include "base/text.h"
#include "core/detect/engine_reading.h"
#include "core/detect/requests/users_say.h"
#include "io/loop/one_answer.h"
#include "probes/probe.h"

namespace fettle::probes {
namespace {

Look seen(const core::UsersSay& users) {
  Look look{users.outcome, shortened(users.why, kDetailBytesMax)};
  if (users.waited > core::Duration{0}) look.readings[core::kWaited] = users.waited;
  look.measurement = users.measurement;
  if (users.counts_running) look.running = users.running;
  return look;
}

class DirectorProbe final : public Probe {
 public:
  DirectorProbe(std::string node, ProbeContext& context)
      : node_(std::move(node)), context_(context), answer_(context.loop) {}

  void look(core::Duration timeout, Done done) override {
    answer_.begin(timeout, std::move(done), [] { return Look{}; });
    answer_.answer(
        seen(context_.users ? context_.users(node_) : core::UsersSay{.why = "nobody asks"}));
  }

 private:
  std::string node_;
  ProbeContext& context_;
  io::OneAnswer<Look> answer_;
};

}  // namespace

Result<std::unique_ptr<Probe>> make_director(const core::ProbeSpec&, const Target& target,
                                             ProbeContext& context) {
  return std::make_unique<DirectorProbe>(target.node, context);
}

}  // namespace fettle::probes
