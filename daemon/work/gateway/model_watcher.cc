#include "daemon/work/gateway/model_watcher.h"

#include <algorithm>
#include <utility>

namespace fettle::daemon {

ModelWatcher::ModelWatcher(probes::ProbeContext& context, Changed changed)
    : context_(context), changed_(std::move(changed)), ticks_(context.loop) {}

void ModelWatcher::tick_by(core::Time due) {
  const core::Time now = io::Loop::now();
  due = std::max(due, now + kTickGap);
  if (due >= tick_at_) return;
  tick_at_ = due;
  ticks_.start(due - now, [this] { tick(); });
}

void ModelWatcher::watch(const std::vector<gateway::ServerConfig>& servers,
                         const core::AccessSpec& access) {
  auto before = std::exchange(servers_, {});
  for (const gateway::ServerConfig& server : servers) {
    if (server.host.empty()) continue;
    probes::Target target{
        .node = server.name, .address = {server.host, server.port}, .access = access};
    if (const auto& tls = server.tls) {
      target.access.tls = {.ca = tls->ca,
                           .server_name = tls->server_name,
                           .client_cert = tls->cert,
                           .client_key = tls->key};
    }
    auto known = before.extract(server.name);
    if (known && known.mapped().target.address == target.address &&
        known.mapped().target.access == target.access) {
      servers_.insert(std::move(known));
    } else {
      servers_[server.name].target = std::move(target);
      tick_by({});
    }
  }
}

/// The changes of all servers since the last tick are one piece of news.
void ModelWatcher::tick() {
  const core::Time now = io::Loop::now();
  tick_at_ = core::kNever;
  std::vector<Watched*> due;
  std::size_t reading = 0;
  for (auto& [name, server] : servers_) {
    if (server.reads) {
      ++reading;
    } else if (server.due <= now) {
      due.push_back(&server);
    } else {
      tick_by(server.due);
    }
  }
  std::ranges::sort(due, {}, &Watched::due);
  due.resize(std::min(due.size(), kAtOnceMax - reading));
  for (Watched* server : due) read(*server);
  if (std::exchange(loaded_changed_, false) || names_changed_) {
    changed_(std::exchange(names_changed_, false));
  }
}

void ModelWatcher::read(Watched& server) {
  const core::Time now = io::Loop::now();
  const bool only_loaded = server.reader && server.reader->is_ollama() && now < server.list_due;
  if (!only_loaded) server.list_due = now + kListEvery;
  server.reads = true;
  server.reader = std::make_unique<probes::ModelReader>(
      server.target, context_, server.models, only_loaded,
      [this, &server, now](Result<probes::NodeModels> models) {
        take(server, now, std::move(models));
      });
}

void ModelWatcher::take(Watched& server, core::Time began, Result<probes::NodeModels> models) {
  server.reads = false;
  tick_by({});
  if (!models) {
    const bool has_none = models.error().code == Code::NotFound && !server.models;
    server.due = io::Loop::now() + (has_none ? kWithoutListEvery : kListEvery);
    return;
  }
  server.due = io::Loop::now() + (models->loaded ? kLoadedEvery : kListEvery);
  server.read_at = began;
  if (!server.models || server.models->names != models->names ||
      server.models->remote != models->remote || server.models->file != models->file)
    names_changed_ = true;
  if (server.models && server.models->loaded != models->loaded) loaded_changed_ = true;
  server.models = std::move(*models);
  if (std::exchange(server.is_awaited, false)) changed_(false);
}

/// The spec makes these servers replicas, and their file may lie in another folder on each host.
ModelWatcher::ByServer ModelWatcher::names() const {
  std::map<std::string, std::set<std::string>> by_file;
  for (const auto& [name, server] : servers_) {
    if (!server.models || server.models->file.empty()) continue;
    by_file[server.models->file].insert(server.models->names.begin(), server.models->names.end());
  }
  ByServer all;
  for (const auto& [name, server] : servers_) {
    if (!server.models) continue;
    const auto shared = by_file.find(server.models->file);
    const auto& names = shared == by_file.end() ? server.models->names : shared->second;
    all[name].assign(names.begin(), names.end());
  }
  return all;
}

ModelWatcher::ByServer ModelWatcher::remote() const {
  ByServer all;
  for (const auto& [name, server] : servers_) {
    if (server.models) all[name].assign(server.models->remote.begin(), server.models->remote.end());
  }
  return all;
}

ModelWatcher::ByServer ModelWatcher::loaded() const {
  const core::Time now = io::Loop::now();
  ByServer all;
  for (const auto& [name, server] : servers_) {
    if (!server.models || !server.models->loaded || now - server.read_at > kLoadedHoldsFor)
      continue;
    all[name].assign(server.models->loaded->begin(), server.models->loaded->end());
  }
  return all;
}

bool ModelWatcher::confirms_loaded(const std::string& server, const std::string& model,
                                   core::Time since) {
  const auto found = servers_.find(server);
  if (found == servers_.end() || !found->second.models) return false;
  Watched& watched = found->second;
  const auto& loaded = watched.models->loaded;
  if (!loaded || !loaded->contains(model)) return false;
  if (watched.read_at >= since) return true;
  watched.due = std::min(watched.due, since);
  watched.is_awaited = true;
  tick_by(watched.due);
  return false;
}

}  // namespace fettle::daemon
