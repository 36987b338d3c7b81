// ModelWatcher: keeps reading which models the servers of one gateway service have, and have
// loaded. The canary reads that too, but too seldom, and maybe on other hosts. Work loop only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "gateway/protocol/messages.h"
#include "probes/canary/model_reader.h"

namespace fettle::daemon {

class ModelWatcher {
 public:
  static constexpr core::Duration kListEvery = std::chrono::seconds(5);
  static constexpr core::Duration kLoadedEvery = std::chrono::seconds(2);
  static constexpr core::Duration kWithoutListEvery = std::chrono::minutes(1);
  static constexpr core::Duration kLoadedHoldsFor = std::chrono::seconds(30);
  static constexpr core::Duration kTickGap = std::chrono::milliseconds(50);
  static constexpr std::size_t kAtOnceMax = 32;

  using ByServer = std::map<std::string, std::vector<std::string>>;
  /// `names_changed`: else only loaded() or confirms_loaded() may have.
  using Changed = std::function<void(bool names_changed)>;

  /// `context` outlives it.
  ModelWatcher(probes::ProbeContext& context, Changed changed);

  /// It reaches the servers as the gateway does, with the credentials and headers of `access`.
  void watch(const std::vector<gateway::ServerConfig>& servers, const core::AccessSpec& access);
  /// Sorted. A server that stops responding keeps its names.
  [[nodiscard]] ByServer names() const;
  /// Those of names() that a server relays to another host, in lower case.
  [[nodiscard]] ByServer remote() const;
  /// Of the servers that load on demand.
  [[nodiscard]] ByServer loaded() const;
  /// By a reading that began after `since`. If there is none, one follows soon.
  bool confirms_loaded(const std::string& server, const std::string& model, core::Time since);

 private:
  struct Watched {
    probes::Target target;
    std::optional<probes::NodeModels> models;
    core::Time read_at;  // when the request for `models` began
    core::Time due;
    core::Time list_due;  // at Ollama, which reads its disk for that
    std::unique_ptr<probes::ModelReader> reader;
    bool reads = false;
    bool is_awaited = false;
  };

  void tick_by(core::Time due);
  void tick();
  void read(Watched& server);
  void take(Watched& server, core::Time began, Result<probes::NodeModels> models);

  probes::ProbeContext& context_;
  Changed changed_;
  std::map<std::string, Watched> servers_;
  bool names_changed_ = false;
  bool loaded_changed_ = false;
  core::Time tick_at_ = core::kNever;
  io::Timer ticks_;
};

}  // namespace fettle::daemon
