// CanaryClient: the HTTP requests of one canary, one after the other under one deadline. It adds
// to Asker what engines need that load models on demand: Ollama cancels a load when the client
// leaves, so a request that may wait for a load is not hung up on before `start_period` is over.
// Ollama may also lose a slot for good if a stream is closed while it writes, so a late response
// is read to its end.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "io/loop/timer.h"
#include "probes/asker.h"

namespace fettle::probes {

class CanaryClient {
 public:
  /// The body is in the response, and has at most Completion::kBytesMax.
  using Fetched = std::function<void(const io::HttpAnswer&)>;
  using OnBody = std::function<bool(std::string_view, core::Duration since)>;

  enum class Patience : std::uint8_t {
    Timeout,  // the probe's timeout ends the request
    Linger,   // the timeout ends the probe, and the request stays open
    Load,     // the request loads a model: the probe waits for the whole `start_period`
  };

  CanaryClient(Target target, ProbeContext& context);

  /// Begins a probe; `first` sends its first request.
  void begin(core::Duration timeout, Probe::Done done, std::function<void()> first);
  /// Asks for information: by GET, or by POST if there is a `body`.
  void fetch(const std::string& path, Fetched fetched, const std::string& body = "");
  /// Posts a question; `on_body` takes the response as it comes.
  void ask(const std::string& path, const std::string& body, Patience patience, OnBody on_body,
           std::function<void(int status)> answered);
  /// Calls `then` later, unless the probe ends before.
  void wait(core::Duration time, std::function<void()> then);
  /// Ends the probe. The caller must return at once: its owner may be gone.
  void finish(core::Outcome outcome, const std::string& detail, core::Values readings = {});
  /// Ends it as CannotProbe.
  void give_up(core::Obstacle obstacle, const std::string& detail);
  /// Ends it with nothing to see.
  void rest(const std::string& why);
  /// Ends it because the policy has decided against sending.
  void withhold(const core::InferencePolicy::Decision& decision);

  /// The probe's latency counts from now: what came before was not the node's slowness.
  void restart_latency() { measured_from_ = io::Loop::now(); }
  /// The last response included a load. The latency is zero, which means untimed, until ask().
  void discard_latency() { measured_from_ = core::kNever; }
  core::Duration latency() const {
    return measured_from_ == core::kNever ? core::Duration{0} : io::Loop::now() - measured_from_;
  }
  core::Duration timeout() const { return timeout_; }
  core::Duration time_left() const { return deadline_ - io::Loop::now(); }

 private:
  /// An Asker, and whether the present probe is still its own.
  struct Channel {
    Channel(const Target& target, ProbeContext& context) : asker(target, context) {}
    Asker asker;
    std::size_t received = 0;  // bytes of the response to its last question
    bool abandoned = false;
    bool ended = false;
  };

  void set_deadline(Patience patience);
  void outlast_probe(core::Duration limit);
  void leave_open();
  void tell(Look look);

  Target target_;
  ProbeContext& context_;
  std::unique_ptr<Channel> channel_;
  std::unique_ptr<Channel> lingering_;  // the oldest that was left open before its response began
  std::unique_ptr<Channel> finishing_;  // the newest that was left open within its response
  Probe::Done done_;
  std::string page_;
  bool skipped_ = false;
  bool reached_ = false;  // the node has responded to a request of this probe
  core::Duration timeout_{0};
  core::Time deadline_;
  core::Time measured_from_;
  io::Timer pause_;
  io::Timer overdue_;
};

}  // namespace fettle::probes
