// ServerView: how a director treats one of its servers, and what the requests that it sends there
// say of the node behind it. A host makes it of several looks at its director (detect/requests/);
// the engine decides by it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "core/model/diversion.h"
#include "core/model/evidence/measurement.h"
#include "core/model/gates.h"
#include "core/model/words.h"
#include "core/model/work_facts.h"

namespace fettle::core {

/// What real requests to one server show since a look at its node first failed. None: no look has
/// failed, there were no requests since, or their silence proves nothing yet.
enum class Evidence : std::uint8_t {
  None,
  Answers,  // it answers, or its peers or its own past explain that it is silent
  Fails,    // requests failed or were retried, or the director's check failed; none was answered
  Waits     // requests wait there far longer than usual, while a peer answers
};
constexpr Evidence enum_last(Evidence) { return Evidence::Waits; }
constexpr std::string_view to_string(Evidence evidence) {
  return evidence == Evidence::Answers ? "answers"
         : evidence == Evidence::Fails ? "fails"
         : evidence == Evidence::Waits ? "waits"
                                       : "none";
}

/// Whether a restart would cut a user's request, at a node whose verdict is bad
/// (detect/requests/pending.h).
enum class Pending : std::uint8_t {
  Unknown,
  None,     // no request runs there, and the node has failed a probe since the last one ended
  Running,  // requests run there
  Hung      // none has moved for `hang_after`, or for two minutes while their clients give up
};
constexpr Pending enum_last(Pending) { return Pending::Hung; }

struct ServerView {
  ServerAdmin admin = ServerAdmin::Ready;
  bool sends = true;         // it would send a request there now; to a backup: if no other took it
  std::string why_not;       // why it would not although it is `ready`: `its check gets 404`
  std::string address;       // where it sends: `10.0.0.11:8000`; empty: not known
  std::uint32_t weight = 0;  // as its file has it: its part of the requests, beside the others
  bool backup = false;       // takes traffic only when no other server does
  bool steered = false;      // an agent check of its own changes its state
  bool disabled = false;     // it is out, and the director's own file says so (`disabled`)
  bool idle = false;         // it is out, and no request runs there any more
  Evidence evidence = Evidence::None;
  Pending pending = Pending::Unknown;
  DivertCause suspected = DivertCause::None;  // why this host wants it diverted
  Conviction convicted = Conviction::None;
  bool diverted = false;  // this host has set its weight to 0; `sends` leaves that out
  bool serving = false;   // it has served this load balancer's users lately, and is not suspected
  std::optional<Measurement> measurement{};  // that began the suspicion
  SharedWork work{};
  /// With Evidence::Answers: since its probes began to fail, requests that had to wait have got
  /// successful responses. So the probes wait in a queue that moves.
  bool queue_moves = false;
  friend bool operator==(const ServerView&, const ServerView&) = default;
};

template <typename Archive>
void fields(Archive& ar, ServerView& v) {
  ar(v.admin, v.sends, v.why_not, v.address, v.weight, v.backup, v.steered, v.disabled, v.idle,
     v.evidence);
  since(ar, kGateProofOfHang, v.pending);
  since(ar, kGateDivert, v.suspected, v.convicted, v.diverted, v.serving);
  since(ar, kGateMeasurements, v.measurement);
  since(ar, kGateSharedWork, v.work);
  since(ar, kGateAssessment, v.queue_moves);
}

}  // namespace fettle::core
