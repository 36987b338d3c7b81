// Happy path: connect → hang up with RST → Pass.
// Failures: refused, reset, no connection in time; trouble of our own (descriptors, ports, routes)
// is "could not look".
#include <utility>

#include "io/net/knock.h"
#include "probes/one_look.h"

namespace fettle::probes {
namespace {

class TcpProbe final : public Probe {
 public:
  TcpProbe(const core::Address& address, ProbeContext& context)
      : knock_(context.loop), look_(address, context, [this] { knock_.stop(); }) {}

  void look(core::Duration timeout, Done done) override {
    look_.begin(timeout, std::move(done), [this](const io::SockAddress& to) {
      knock_.at(to, [this](std::optional<io::End> end, const std::string& text) {
        if (!end) return look_.answer(core::Outcome::Pass, "");
        look_.answer(outcome_of(*end), "connect: " + text);
      });
    });
  }

 private:
  io::Knock knock_;
  OneLook look_;
};

}  // namespace

Result<std::unique_ptr<Probe>> make_tcp(const core::ProbeSpec&, const Target& target,
                                        ProbeContext& context) {
  return std::make_unique<TcpProbe>(target.address, context);
}

}  // namespace fettle::probes
