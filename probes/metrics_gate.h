// MetricsGate: decides whether and where the `engine` probe may read llama.cpp's metrics and
// slots. A request for either wakes a sleeping server and restarts its idle time; at a router it
// loads the model that it names.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "probes/asker.h"
#include "probes/probed_node.h"

namespace fettle::probes {

class MetricsGate {
 public:
  /// `query` is to be added to the path of the metrics, and may be empty.
  using Open = std::function<void(const std::string& query)>;

  MetricsGate(const Target& target, ProbeContext& context);

  /// Calls `open` or, with nothing to see, `done`; never from within. If `silent` is set, it is
  /// called instead once a server that was awake has not responded for SlotReader::kPatience. The
  /// request then stays open for the next pass, since each one holds a thread of the server.
  void pass(core::Duration timeout, Probe::Done done, Open open, std::function<void()> silent);
  /// Takes what the probe has read.
  void read(const core::Values& readings);
  /// By the last pass: the model may take pictures or sound, which a router does not say.
  bool is_multimodal() const { return multimodal_; }
  bool has_several_models() const { return several_models_; }

 private:
  void take_props(const std::string& body);
  void get(const std::string& path, std::function<void(const std::string& body)> then);
  void at_router(const std::string& list);
  void open_unless_idle(const std::set<std::string>& loaded = {});
  void rest(const std::string& why);

  std::string declared_;
  ProbedNode node_;
  std::string page_;
  std::string model_;  // of a router
  std::optional<core::Value> heartbeat_;
  int idle_readings_ = 0;  // in a row
  bool can_sleep_ = false;
  bool multimodal_ = true;
  bool several_models_ = false;
  std::optional<core::Time> trial_ends_;
  bool is_awake_ = false;  // by its last response
  bool asking_ = false;
  Probe::Done ended_;  // of the present pass
  io::Timer patience_;
  Asker asker_;
};

}  // namespace fettle::probes
