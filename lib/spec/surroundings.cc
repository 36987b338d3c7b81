#include "spec/surroundings.h"

#include <algorithm>
#include <optional>

#include "base/text.h"
#include "core/model/allow.h"
#include "core/model/ip_range.h"
#include "core/model/spec/gateway_watch.h"
#include "spec/addresses.h"
#include "spec/document.h"

namespace fettle::spec {
namespace {

/// The way to a value from the top of a file: keys, and in a list the `name` or `id` of an item.
using Trail = std::vector<std::string>;

const Value* value_at(const Value& map, const std::string& key) {
  const auto entry = std::ranges::find(map.map, key, &Value::Entry::key);
  return entry == map.map.end() ? nullptr : &entry->value;
}

/// Finds places in the files of a spec. It reads them only once it is asked.
class SourcePlaces {
 public:
  explicit SourcePlaces(const core::Spec& spec) : spec_(spec) {}

  /// At the end of the trail, or as far as the files have it.
  Diagnostic at(const Trail& trail, std::string message, std::string expected = "") {
    if (documents_.empty()) read();
    Diagnostic best;
    std::size_t furthest = 0;
    for (const auto& [file, root] : documents_) {
      const Value* value = &root;
      std::string path;
      std::size_t steps = 0;
      while (steps < trail.size() && follow(trail[steps], value, path)) ++steps;
      if (steps <= furthest) continue;
      furthest = steps;
      best = {file, value->place.line, value->place.column, path, "", "", ""};
    }
    best.message = std::move(message);
    best.expected = std::move(expected);
    return best;
  }

 private:
  void read() {
    AliasBudget budget;
    std::vector<Diagnostic> none;
    for (const core::SourceFile& file : spec_.sources) {
      for (Value& root : read_documents(file.name, file.text, none, budget)) {
        documents_.emplace_back(file.name, std::move(root));
      }
    }
  }

  static bool follow(const std::string& step, const Value*& value, std::string& path) {
    const Value* next = value_at(*value, step);
    if (next == nullptr && step == "hosts") return follow("host", value, path);
    if (next != nullptr) path += (path.empty() ? "" : ".") + step;
    for (std::size_t i = 0; next == nullptr && i < value->list.size(); ++i) {
      const Value* name = value_at(value->list[i], "name");
      if (name == nullptr) name = value_at(value->list[i], "id");
      if (name == nullptr || name->text != step) continue;
      next = &value->list[i];
      path += "[" + std::to_string(i) + "]";
    }
    if (next != nullptr) value = next;
    return next != nullptr;
  }

  const core::Spec& spec_;
  std::vector<std::pair<std::string, Value>> documents_;
};

bool has_host_name(const core::NodeSpec& node) {
  return !node.follows_container && !is_numeric(node.address.host);
}

class SurroundingsCheck {
 public:
  SurroundingsCheck(const core::Spec& spec, const MemberFile& member, const Network& network)
      : spec_(spec), member_(member), network_(network), places_(spec) {}

  Unresolved run() {
    for (const core::ServiceSpec& service : spec_.services) {
      if (service.traffic.kind != core::kGatewayKind) continue;
      if (const auto listen = core::parse_address(service.traffic.place)) {
        listeners_[*listen] = listeners_[*listen] || is_steered_here(service.traffic);
      }
    }
    look_up_names();
    for (const core::ServiceSpec& service : spec_.services) check_service(service);
    for (const core::PlaybookSpec& playbook : spec_.playbooks) {
      for (const core::StepSpec& step : playbook.steps) {
        check_member(step.on, {"playbooks", playbook.name, "steps", step.id, "on"}, false);
      }
    }
    for (const core::RolloutSpec& rollout : spec_.rollouts) {
      check_member(rollout.change.step.on, {"rollouts", rollout.name, "change", "on"}, false);
    }
    return std::move(found_);
  }

 private:
  [[nodiscard]] bool is_known(const std::string& name) const {
    return name.empty() || name == member_.name ||
           std::ranges::count(member_.members, name, &MemberAddress::name) > 0;
  }

  [[nodiscard]] bool can_be_joined() const {
    return member_.listen_cluster && !member_.tls_ca.empty();
  }

  [[nodiscard]] bool is_steered_here(const core::TrafficSpec& traffic) const {
    if (traffic.hosts.empty()) return core::allows(member_.allow, traffic.allow, traffic.place);
    return std::ranges::count(traffic.hosts, member_.name) > 0;
  }

  void look_up_names() {
    std::set<std::string> names;
    for (const core::ServiceSpec& service : spec_.services) {
      for (const core::NodeSpec& node : service.nodes) {
        const bool shares_port = std::ranges::any_of(
            listeners_, [&](const auto& one) { return one.first.port == node.address.port; });
        const bool decides = shares_port || (!can_be_joined() && !is_known(node.host));
        if (decides && has_host_name(node)) names.insert(node.address.host);
      }
    }
    if (!names.empty()) addresses_ = network_.look_up(names);
  }

  [[nodiscard]] std::vector<std::string> ips_of(const core::NodeSpec& node) const {
    if (node.follows_container) return {};
    if (is_numeric(node.address.host)) return {node.address.host};
    const auto known = addresses_.find(node.address.host);
    return known == addresses_.end() ? std::vector<std::string>{} : known->second;
  }

  void check_service(const core::ServiceSpec& service) {
    const std::vector<std::string>& hosts = service.traffic.hosts;
    const bool unserved = !can_be_joined() && std::ranges::count(hosts, member_.name) == 0;
    for (const std::string& host : hosts) {
      check_member(host, {"services", service.name, "traffic", "hosts"}, unserved);
    }
    check_member(service.discover.host, {"services", service.name, "discover", "host"},
                 !can_be_joined());
    for (const core::NodeSpec& node : service.nodes) {
      const auto trail = [&](const char* key) {
        return Trail{"services", service.name, "nodes", node.name, key};
      };
      for (const core::PartSpec& part : node.parts) check_member(part.host, trail("parts"), false);
      if (node.parts.empty() && !is_known(node.host)) {
        const bool here = !can_be_joined() && std::ranges::any_of(ips_of(node), network_.is_here);
        check_member(node.host, trail("host"), here);
      }
      if (service.traffic.kind == core::kGatewayKind) check_loop(node, trail("address"));
    }
  }

  /// `must_be_own`: no host that joins later could make it right.
  void check_member(const std::string& name, const Trail& trail, bool must_be_own) {
    if (is_known(name)) return;
    const bool is_address = name == "localhost" || is_numeric(name);
    // A host that joined may well be named by its address.
    const bool nowhere = is_address && (core::is_loopback(name) || is_wildcard(name));
    const bool error = must_be_own || nowhere || lower_case(name) == lower_case(member_.name);
    std::vector<Diagnostic>& into = error ? found_.errors : found_.warnings;
    if (into.size() >= kDiagnosticsMax || !said_.emplace(name, error).second) return;
    const std::string quoted = "'" + name + "'";
    if (error) {
      const bool of_traffic = trail.back() == "hosts";
      const std::string advice = is_address && of_traffic ? "; an address goes into `listen`" : "";
      return into.push_back(places_.at(trail, "there is no member named " + quoted + advice,
                                       "a member's name: this one is '" + member_.name + "'"));
    }
    into.push_back(places_.at(
        trail,
        "warning: " +
            (can_be_joined()
                 ? quoted + " is another host. Only `fettle doctor` can check that it has joined"
                 : "nothing is done on " + quoted + " until that host joins '" + member_.name +
                       "', which stands alone")));
  }

  void check_loop(const core::NodeSpec& node, const Trail& trail) {
    for (const auto& listener : listeners_) {
      const core::Address& listen = listener.first;
      const auto reaches = [&](const std::string& ip) {
        return reaches_listener(ip, listener.second && network_.is_here(ip), listen.host);
      };
      if (listen.port != node.address.port || std::ranges::none_of(ips_of(node), reaches)) continue;
      if (found_.errors.size() >= kDiagnosticsMax) return;
      return found_.errors.push_back(places_.at(
          trail,
          "'" + to_string(node.address) + "' is where the gateway itself listens (" +
              to_string(listen) + ")",
          "the address of an inference server, and another port in `listen` for the clients"));
    }
  }

  const core::Spec& spec_;
  const MemberFile& member_;
  const Network& network_;
  SourcePlaces places_;
  std::map<core::Address, bool> listeners_;  // of gateways: whether one is on this host
  HostAddresses addresses_;
  std::set<std::pair<std::string, bool>> said_;  // a name, and whether as an error
  Unresolved found_;
};

}  // namespace

Unresolved check_surroundings(const core::Spec& spec, const MemberFile& member,
                              const Network& network) {
  return SurroundingsCheck(spec, member, network).run();
}

std::vector<Diagnostic> check_host_names(const core::Spec& spec, const Network& network) {
  std::map<std::string, Trail> first_uses;
  std::set<std::string> names;
  for (const core::ServiceSpec& service : spec.services) {
    for (const core::NodeSpec& node : service.nodes) {
      if (!has_host_name(node) || !names.insert(node.address.host).second) continue;
      first_uses[node.address.host] = {"services", service.name, "nodes", node.name, "address"};
    }
  }
  if (names.empty()) return {};
  SourcePlaces places(spec);
  std::vector<Diagnostic> warnings;
  for (const auto& [name, ips] : network.look_up(names)) {
    if (!ips.empty() || warnings.size() >= kDiagnosticsMax) continue;
    warnings.push_back(
        places.at(first_uses[name], "warning: the name '" + name + "' has no address now"));
  }
  return warnings;
}

}  // namespace fettle::spec
