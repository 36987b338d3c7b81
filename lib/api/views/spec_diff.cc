#include "api/views/spec_diff.h"

#include <map>
#include <type_traits>
#include <utility>
#include <variant>

#include "base/text.h"
#include "core/model/drill_keys.h"
#include "core/model/rollout_keys.h"
#include "core/model/urls.h"

namespace fettle::api {
namespace {

using Fields = std::map<std::string, std::string>;  // name → its value as text
using Parts = std::map<std::string, Fields>;        // `service chat` → its fields

std::string text_of(const core::Option& option) {
  return std::visit(
      [](const auto& value) -> std::string {
        using T = std::decay_t<decltype(value)>;
        if constexpr (std::is_same_v<T, bool>) return value ? "true" : "false";
        if constexpr (std::is_same_v<T, std::int64_t>) return std::to_string(value);
        if constexpr (std::is_same_v<T, std::string>) return value;
        if constexpr (std::is_same_v<T, core::Duration>) return core::to_string(value);
        if constexpr (std::is_same_v<T, std::vector<std::string>>) return "[" + joined(value) + "]";
        if constexpr (std::is_same_v<T, core::Texts>) {
          std::vector<std::string> pairs;
          for (const auto& [name, text] : value) pairs.push_back(name + ": " + text);
          return pairs.empty() ? "" : "{" + joined(pairs) + "}";
        }
      },
      option);
}

/// Writes down every key of one part (core/model/spec_keys.h). What stands in a list is a part of
/// its own.
class Writer {
 public:
  explicit Writer(Fields& fields, std::string prefix = "")
      : fields_(fields), prefix_(std::move(prefix)) {}

  template <typename T>
  void key(const core::OptionSpec& spec, const T& member) {
    const std::string text = text_of(core::option_of(member));
    const bool factor = spec.type == core::OptionType::Factor;
    fields_[prefix_ + spec.name] = factor ? text + "/1000" : text;
  }
  template <typename T>
  void part(const std::string& name, const char*, T& member, bool) {
    Writer inner(fields_, prefix_ + name + ".");
    describe(inner, member);
  }
  template <typename T>
  void list(const std::string&, const char*, std::vector<T>&, bool) {}
  void kind(const std::string& name, core::KindTable table, const std::string& kind,
            const core::Options& options) {
    fields_[prefix_ + name] = kind;
    const std::string within = table == core::KindTable::Action ? "input." : "";
    for (const auto& [option, value] : options) fields_[prefix_ + within + option] = text_of(value);
  }
  void later(const std::vector<std::string>&) {}

 private:
  Fields& fields_;
  std::string prefix_;
};

template <typename T>
Fields fields_of(T member) {
  Fields fields;
  Writer writer(fields);
  describe(writer, member);
  return fields;
}

Parts parts_of(const core::Spec& spec) {
  Parts parts;
  for (const core::ServiceSpec& service : spec.services) {
    parts["service " + service.name] = fields_of(service);
    for (const core::NodeSpec& node : service.nodes) {
      if (service.discover.from != core::NodeSource::Spec) break;  // no file names them
      core::NodeSpec written = node;
      if (!node.parts.empty()) {  // the cluster may have found another head since
        written.host = node.parts.front().host;
        written.unit = node.parts.front().unit;
      }
      Fields& fields = parts["node " + service.name + "/" + node.name] = fields_of(written);
      for (std::size_t i = 0; i < node.parts.size(); ++i) {
        Writer writer(fields, "parts[" + std::to_string(i) + "].");
        core::PartSpec part = node.parts[i];
        describe(writer, part);
      }
    }
    for (const core::ProbeSpec& probe : service.probes) {
      parts["probe " + service.name + "/" + probe.name] = fields_of(probe);
    }
  }
  for (const core::PlaybookSpec& playbook : spec.playbooks) {
    Fields& fields = parts["playbook " + playbook.name] = fields_of(playbook);
    std::vector<std::string> order;
    for (core::StepSpec step : playbook.steps) {
      order.push_back(step.id);
      Writer writer(fields, "step " + step.id + ".");
      describe(writer, step);
    }
    fields["steps"] = "[" + joined(order) + "]";
  }
  for (const core::ReceiverSpec& receiver : spec.receivers) {
    parts["receiver " + receiver.name] = fields_of(receiver);
  }
  if (!spec.route.receiver.empty()) parts["route"] = fields_of(spec.route);
  if (!spec.deadman.receiver.empty()) parts["deadman"] = fields_of(spec.deadman);
  for (const core::RolloutSpec& rollout : spec.rollouts) {
    parts["rollout " + rollout.name] = fields_of(rollout);
  }
  for (const core::DrillSpec& drill : spec.drills) parts["drill " + drill.name] = fields_of(drill);
  for (const core::WindowSpec& window : spec.maintenance) {
    parts["maintenance " + window.name] = fields_of(window);
  }
  return parts;
}

void compare(const std::string& what, const Fields& before, const Fields& after,
             std::vector<std::string>& lines) {
  const auto value_of = [](const Fields& fields, const std::string& name) -> std::string {
    const auto found = fields.find(name);
    return found == fields.end() || found->second.empty() ? "(none)" : found->second;
  };
  Fields names = before;
  names.insert(after.begin(), after.end());
  for (const auto& [name, value] : names) {
    const std::string from = value_of(before, name);
    const std::string to = value_of(after, name);
    if (from == to) continue;
    const std::string old_one = core::without_secrets(from);
    const std::string new_one = core::without_secrets(to);
    lines.push_back(
        "~ " + what + ": " + name + " " +
        (old_one == new_one ? new_one + " (its hidden part changed)" : old_one + " → " + new_one));
  }
}

}  // namespace

std::vector<std::string> spec_diff(const core::Spec& before, const core::Spec& after) {
  const Parts old_parts = parts_of(before);
  const Parts new_parts = parts_of(after);
  std::vector<std::string> lines;
  for (const auto& [what, fields] : new_parts) {
    const auto old = old_parts.find(what);
    if (old == old_parts.end()) {
      lines.push_back("+ " + what);
    } else {
      compare(what, old->second, fields, lines);
    }
  }
  for (const auto& [what, fields] : old_parts) {
    if (!new_parts.contains(what)) lines.push_back("- " + what);
  }
  return lines;
}

}  // namespace fettle::api
