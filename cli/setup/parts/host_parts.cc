#include "cli/setup/parts/host_parts.h"

#include "base/text.h"
#include "core/model/unit_name.h"

namespace fettle::cli::setup {
namespace host_parts {
namespace {

using Kind = spec::PartRole::Kind;

void add_once(Words& words, const std::string& word) {
  if (!has(words, word)) words.push_back(word);
}

std::string name_of(const PartProcess& process) {
  return process.unit.empty() ? "The process " + std::to_string(process.pid)
                              : core::unit_in_words(process.unit);
}

/// False, with a note, if it cannot be a part.
bool check_usable(const PartProcess& process, const Options& options, Words& notes) {
  if (process.unit.empty()) {
    add_once(notes, name_of(process) + " may be a part of a model on several hosts, but " +
                        process.no_restart + ". Give it a systemd service or a container.");
    return false;
  }
  if (process.role.kind != Kind::Ray || options.with_ray) return true;
  add_once(notes, name_of(process) +
                      " runs Ray, and is not added to a node's `parts`. Ray may run other jobs, "
                      "which a repair would end. If it runs only the model, pass --with-ray.");
  return false;
}

/// Returns the roles in the server's unit and in its further parts.
std::vector<spec::PartRole> add_further_parts(const PartProcess& server,
                                              const std::vector<PartProcess>& processes,
                                              const Options& options, Asked& asked, Words& notes) {
  std::vector<spec::PartRole> roles;
  for (const PartProcess& one : processes) {
    if (one.unit != server.unit) {
      if (!works_with(server.role, one.role) || !check_usable(one, options, notes)) continue;
      add_once(asked.further_parts, one.unit);
    }
    roles.push_back(one.role);
  }
  return roles;
}

void describe_server(const std::vector<PartProcess>& processes, const Options& options,
                     const core::Address& address, Found& found) {
  Asked& asked = found.servers.at(address);
  const auto runs_here = [&](Kind kind) {
    return std::ranges::find_if(processes, [&](const PartProcess& one) {
      return one.role.kind == kind && !one.unit.empty() && one.unit == asked.runner();
    });
  };
  const auto server = runs_here(Kind::Server);
  if (server == processes.end()) {
    if (runs_here(Kind::Rank) == processes.end()) return;
    asked.identity = {.answers = asked.identity.answers};  // SGLang's has a health path and metrics
    std::erase(found.loose, address);
    return;
  }
  const auto roles = add_further_parts(*server, processes, options, asked, found.notes);
  std::vector<core::PartSpec> here(1 + asked.further_parts.size());
  const std::string sign = spec::unlisted_parts(roles, here);
  asked.has_parts = !sign.empty() || !asked.further_parts.empty();
  if (sign.empty()) return;
  add_once(found.notes, name_of(*server) + " is only one part of a model: " + sign +
                            ". Invite each other host (`fettle setup --invite NAME`). There, "
                            "`fettle join` adds its unit or container to the node's `parts`.");
}

}  // namespace
}  // namespace host_parts

void assign_parts(const std::vector<PartProcess>& processes, const Options& options, Found& found) {
  using host_parts::Kind;
  for (const auto& [address, asked] : found.servers)
    host_parts::describe_server(processes, options, address, found);
  for (const PartProcess& one : processes) {
    const auto is_its_server = [&](const PartProcess& other) {
      const bool has_same_unit = !one.unit.empty() && other.unit == one.unit;
      return other.role.kind == Kind::Server && (has_same_unit || works_with(other.role, one.role));
    };
    const bool is_known = std::ranges::count(found.workers, one.unit, &PartProcess::unit) > 0;
    const bool is_ray_alone = one.role.kind == Kind::Ray && one.role.other_hosts.empty();
    if (one.role.kind == Kind::Server || is_known || is_ray_alone ||
        std::ranges::any_of(processes, is_its_server))
      continue;
    if (host_parts::check_usable(one, options, found.notes)) found.workers.push_back(one);
  }
}

std::string advice_for_worker(const PartProcess& worker) {
  const std::set<std::string>& heads = worker.role.other_hosts;
  return host_parts::name_of(worker) + " is a worker of a model on another host" +
         (heads.empty() ? "" : " (" + ascii(few({heads.begin(), heads.end()})) + ")") +
         ". Run `fettle setup --invite NAME` there, and the `fettle join` that it prints here. "
         "That adds it to the node's `parts`.";
}

}  // namespace fettle::cli::setup
