#include "api/routes/own_view_reads.h"

#include <nlohmann/json.hpp>

#include "api/request_text.h"
#include "api/routes/reads.h"
#include "api/views/views.h"
#include "core/repair/next/next_act.h"
#include "core/repair/next/without_leader.h"
#include "core/state/time_words.h"

namespace fettle::api {
namespace own_view_reads {
namespace {

using nlohmann::ordered_json;

bool is_in_own_view(const std::vector<std::string>& path) {
  if (path.size() < 2) return false;
  const std::string& kind = path[1];
  if (kind == "incidents" || kind == "runs") return path.size() > 2;
  return kind == "status" || kind == "overview" || kind == "doctor" || kind == "services" ||
         kind == "nodes";
}

void revise_checks(ordered_json& doctor, const core::State& own, const std::string& summary) {
  ordered_json checks = ordered_json::array();
  const auto add_fault = [&](const std::string& about, const std::string& text) {
    checks.push_back({{"about", about},
                      {"well", false},
                      {"text", text},
                      {"warning", false},
                      {"pending", false}});
  };
  add_fault(core::kOwnService, summary);
  checks.back()["cause"] = "no_leader";
  for (const auto& [name, node] : own.nodes) {
    if (core::is_unfit(node))
      add_fault(node.service,
                name + ": " + node.reason + ". " + core::next_act(own, name).in_full());
  }
  for (const ordered_json& check : doctor["checks"]) checks.push_back(check);
  doctor["checks"] = std::move(checks);
  doctor["well"] = false;
}

}  // namespace
}  // namespace own_view_reads

bool take_own_view_wish(Question& question) {
  const auto view = question.query.find("view");
  if (view == question.query.end() || view->second != "own") return false;
  question.query.erase(view);
  return true;
}

std::optional<Rendered> render_own_view(const Question& question, const core::State& own,
                                        core::Duration leaderless_for, const std::string& stale) {
  using nlohmann::ordered_json;
  if (!own_view_reads::is_in_own_view(parts_of(question.path))) return std::nullopt;
  const std::string& self = own.on_its_own.value().host;
  const Snapshot snapshot{
      .state = std::shared_ptr<const core::State>(std::shared_ptr<void>(), &own),
      .group = {.cluster = own.cluster,
                .generation = own.generation,
                .self = self,
                .members = {{.name = self, .role = "agent", .state = "live"}}},
      .stale_ms = leaderless_for / std::chrono::milliseconds(1)};
  Result<Rendered> rendered = render(question, {.snapshot = snapshot});
  if (!rendered) return std::nullopt;
  ordered_json view = ordered_json::parse(rendered->bytes);
  const ordered_json known = ordered_json::parse(stale, nullptr, false);
  for (const char* part : {"cluster", "notes"}) {
    if (view.contains(part) && known.contains(part)) view[part] = known[part];
  }
  const std::string summary = self + " has had no leader for " + core::in_words(leaderless_for) +
                              ", and shows only the nodes that it probes itself. " +
                              core::own_repairs_in_words(own);
  if (view.contains("checks")) own_view_reads::revise_checks(view, own, summary);
  view["own_view"] = summary;
  rendered->bytes = dump(view);
  return *std::move(rendered);
}

}  // namespace fettle::api
