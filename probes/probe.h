// Probe: one way to look at one node. Owns its connection. Answers each look exactly once, on the
// loop, never from within; destroying it cancels the look silently. It decides nothing.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "base/result.h"
#include "core/detect/record/service_record.h"
#include "core/detect/requests/users_say.h"
#include "core/model/fingerprint.h"
#include "core/model/host_report.h"
#include "core/model/model.h"
#include "core/model/request_kind.h"
#include "core/model/sample.h"
#include "core/model/time.h"
#include "core/model/value.h"
#include "core/model/words.h"
#include "io/loop/loop.h"
#include "io/net/resolver.h"
#include "io/net/stream.h"
#include "io/net/tls_files.h"
#include "probes/service_memory.h"

namespace fettle::probes {

inline constexpr std::size_t kDetailBytesMax = 200;
/// Readings of one look, and the bytes of one that is a text.
inline constexpr std::size_t kReadingsMax = 40;
inline constexpr std::size_t kReadingBytesMax = 64U * 1024;

/// What one look saw; `latency` from its start to its answer.
struct Look {
  core::Outcome outcome = core::Outcome::CannotProbe;
  std::string detail;
  core::Values readings{};  // as the kind declares them; only of a node that answered
  core::Duration latency{0};
  std::map<std::string, core::Values> ranks{};  // core::Sample::ranks
  std::uint32_t pace = 0;                       // core::Sample::pace
  std::optional<core::Time> sent{};             // these four as in core::Sample
  core::Values partial{};
  bool left_gpu = false;
  std::optional<std::uint64_t> running{};
  core::HostReport host{};
  core::AgreementReport agreement{};
  core::ProbeCause cause{};
  bool unconnected = false;                        // core::Sample::unconnected
  std::optional<core::Measurement> measurement{};  // with a key of this probe
  core::StepFacts step{};
  bool skipped = false;  // these three as in core::Sample
  bool cached = false;
  std::vector<core::ProcessSample> processes{};
  bool broken_stream = false;  // core::Sample::broken_stream
  core::ProcessEnds ends{};
};

class Probe {
 public:
  using Done = std::function<void(Look)>;

  virtual ~Probe() = default;
  /// One look at a time; answered within `timeout` (and a little, when the loop is busy). A
  /// canary that loads a model has `Target::start_period` for that.
  virtual void look(core::Duration timeout, Done done) = 0;
  /// Called when a kept idle connection is closed by the node's side: a reason to look, no verdict.
  /// A probe on the node's host calls it as soon as it has something new to report.
  void set_on_alarm(std::function<void()> fn) { on_alarm_ = std::move(fn); }
  /// Whether the next samples need core::ProcessSample::has_details.
  virtual void want_details(bool /*wanted*/) {}

 protected:
  std::function<void()> on_alarm_;
};

/// The node that a probe looks at, and what its service says of all of them.
struct Target {
  std::string node;
  core::Address address;
  core::ModelSpec model{};
  core::AccessSpec access{};
  std::string service{};
  core::Duration start_period{0};       // the longest that a node of the service may take to start
  std::vector<core::PartSpec> parts{};  // core::Watch::parts
};

/// The secret's text by its name; never shown, never logged.
using Secrets = std::function<Result<std::string>(const std::string& name)>;

class HostContext;
class OneLook;
using LooksByAddress = std::multimap<core::Address, OneLook*>;

/// What probes need of the member that runs them; outlives them.
struct ProbeContext {
  io::Loop& loop;
  io::Resolver& resolver;
  /// Tells how a node serves its users, by the request logs of this host's directors.
  std::function<core::UsersSay(const std::string& node)> users{};
  Secrets secrets{};
  /// Shared by all probes of a member.
  std::shared_ptr<io::TlsFiles> tls = std::make_shared<io::TlsFiles>(loop);
  /// May change from one probe to the next. Not set: nothing is known.
  std::function<core::CanaryHints(const std::string& node)> hints{};
  /// Shared by all probes of a member.
  std::shared_ptr<ServiceMemory> memory = std::make_shared<ServiceMemory>();
  /// A canary's response looks like nonsense, and the probe goes on to confirm that.
  std::function<void(const std::string& node)> doubted{};
  /// For the probes of nodes on this member's own host (probes/host/host_context.h). May be null.
  HostContext* host = nullptr;
  /// What this member's judges have entered of the nodes' work.
  std::shared_ptr<const core::WorkRecords> records = std::make_shared<core::WorkRecords>();
  /// Not set: no results are compared.
  std::function<core::AgreementHints(const std::string& node)> agreement{};
  /// Shared by all probes of a member. Each OneLook is listed while it exists.
  std::shared_ptr<LooksByAddress> looks = std::make_shared<LooksByAddress>();
};

/// What the end of a connection says of the node, or of ourselves.
core::Outcome outcome_of(io::End end);

}  // namespace fettle::probes
