#include "migration/old_forms.h"

#include <algorithm>
#include <format>
#include <regex>
#include <span>

#include "base/text.h"
#include "core/repair/own_playbooks.h"
#include "spec/document.h"
#include "spec/forms.h"

namespace fettle::migration {
namespace {

using spec::Value;

bool is_status(std::string_view text) {
  const bool digits = text.find_first_not_of("0123456789") == std::string_view::npos;
  return text.size() == 3 && digits && text >= "100" && text <= "599";
}

/// Returns null if `map` lacks the key.
Value* value_at(Value& map, std::string_view key) {
  const auto found = std::ranges::find(map.map, key, &Value::Entry::key);
  return found == map.map.end() ? nullptr : &found->value;
}

std::span<Value> items_at(Value& map, std::string_view key) {
  Value* list = value_at(map, key);
  return list == nullptr ? std::span<Value>() : list->list;
}

bool has_word(Value& map, std::string_view key, const std::vector<std::string>& words) {
  const Value* value = value_at(map, key);
  return value != nullptr && spec::match_word(value->text, words);
}

Value scalar_value(std::string text) {
  return {.kind = Value::Kind::Scalar, .text = std::move(text)};
}

void upgrade_probe_keys(Value& probe) {
  const auto old = std::ranges::find(probe.map, kExpectStatus, &Value::Entry::key);
  const auto pass = old == probe.map.end() ? std::nullopt : pass_for_statuses(old->value.text);
  if (!pass) return;
  probe.map.erase(old);
  if (!pass->empty()) probe.map.push_back({.key = "pass", .value = scalar_value(*pass)});
}

/// A repair that ran a program needed no `limits`. It gets the highest that a spec can state.
void upgrade_playbook_keys(Value& playbook) {
  if (Value* name = value_at(playbook, "name")) name->text = unreserved(name->text);
  Value* trigger = value_at(playbook, "trigger");
  if (trigger == nullptr || value_at(playbook, "limits") != nullptr) return;
  const bool by_itself =
      has_word(playbook, "mode", {"enforce"}) && value_at(*trigger, "schedule") == nullptr &&
      !has_word(*trigger, "verdict", {"manual"}) && !spec::match_word(trigger->text, {"manual"});
  const auto runs_program = [](Value& step) { return has_word(step, "action", {"exec.run"}); };
  if (!by_itself || std::ranges::none_of(items_at(playbook, "steps"), runs_program)) return;
  Value limits{.kind = Value::Kind::Map};
  limits.map.push_back({.key = "max_attempts", .value = scalar_value("1000")});
  playbook.map.push_back({.key = "limits", .value = std::move(limits)});
}

/// YAML on one line. A plain word stays plain, since quotes make a number in a JSON body a text.
// NOLINTNEXTLINE(misc-no-recursion): a document is at most spec::kDepthMax deep
std::string flow_text(const Value& value) {
  static const std::regex kPlain(R"(-?\w[\w.+-]{0,63})");
  if (value.kind == Value::Kind::Null) return "null";
  if (value.kind == Value::Kind::Scalar) {
    const bool is_plain = !value.quoted && std::regex_match(value.text, kPlain);
    return is_plain ? value.text : std::format("\"{}\"", json_part(value.text));
  }
  std::vector<std::string> items;
  items.reserve(value.list.size() + value.map.size());
  for (const Value& item : value.list) items.push_back(flow_text(item));
  for (const Value::Entry& entry : value.map)
    items.push_back(std::format("\"{}\": {}", json_part(entry.key), flow_text(entry.value)));
  return value.kind == Value::Kind::List ? "[" + joined(items) + "]" : "{" + joined(items) + "}";
}

}  // namespace

std::string unreserved(std::string name) {
  if (core::is_reserved(name)) name[name.find('-')] = '_';
  return name;
}

std::optional<std::string> pass_for_statuses(std::string_view statuses) {
  if (statuses == "200-299") return "";
  if (is_status(statuses)) return "status == " + std::string(statuses);
  const std::size_t dash = statuses.find('-');
  if (dash == std::string_view::npos) return std::nullopt;
  const std::string low(statuses.substr(0, dash));
  const std::string high(statuses.substr(dash + 1));
  if (!is_status(low) || !is_status(high) || low > high) return std::nullopt;
  return "status >= " + low + " && status <= " + high;
}

std::string upgrade_spec_text(const std::string& text) {
  std::vector<spec::Diagnostic> ignored;
  spec::AliasBudget budget;
  std::string before;
  std::string after;
  for (Value& root : spec::read_documents("", text, ignored, budget)) {
    before += std::format("---\n{}\n", flow_text(root));
    std::ranges::for_each(items_at(root, "playbooks"), upgrade_playbook_keys);
    std::ranges::for_each(items_at(root, "probes"), upgrade_probe_keys);
    for (Value& service : items_at(root, "services")) {
      if (has_word(service, "builtin", {"true"})) value_at(service, "builtin")->text = "isolate";
      std::ranges::for_each(items_at(service, "probes"), upgrade_probe_keys);
    }
    after += std::format("---\n{}\n", flow_text(root));
  }
  return after == before ? text : after;
}

}  // namespace fettle::migration
