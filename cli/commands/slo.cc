// fettle slo: how available each service was, beside what it promises.
#include <array>
#include <cmath>
#include <cstdio>

#include "cli/commands/commands.h"

namespace fettle::cli {
namespace {

template <typename... Args>
std::string text(const char* form, Args... args) {
  std::array<char, 64> bytes{};
  std::snprintf(bytes.data(), bytes.size(), form, args...);
  return bytes.data();
}

std::string percent(const ordered_json& share) { return percent_cell(share, 4); }

std::string about(const ordered_json& ms) {
  return ms.is_null() ? "-" : rough_time(ms.get<double>());
}

void print_slo(const ordered_json& answer) {
  Table services({"SERVICE", "IN", "PROMISED", "BY REQUESTS", "LOST", "BY TIME", "DOWN", "MTBF",
                  "MTTR", "BUDGET SPENT", "NOW BURNS"});
  Table nodes({"FAULTS OF NODES", "COUNT", "MTTD", "MTTA", "MTTR"});
  for (const ordered_json& one : answer["services"]) {
    const ordered_json &requests = one["by_requests"], &time = one["by_time"];
    const ordered_json &budget = one["budget"], &faults = one["faults"];
    // The availability includes the requests that found no gateway, so the count must too.
    const auto refused = requests.value("refused_estimate", std::uint64_t{0});
    const bool is_estimate = refused > 0 || requests.value("cut_estimate", std::uint64_t{0}) > 0;
    const auto with_refused = [&](const char* key) {
      return std::to_string(requests.value(key, std::uint64_t{0}) + refused);
    };
    services.row(
        {cell(one["service"]), cell(one["window"]), cell(one["promised"]),
         percent(requests["availability"]),
         requests["requests"] == 0 ? "-"
                                   : (is_estimate ? "about " : "") + with_refused("lost") + " of " +
                                         with_refused("requests"),
         percent(time["availability"]), about(time["down_ms"]), about(time["mtbf_ms"]),
         about(time["mttr_ms"]),
         budget.is_null() ? "-" : text("%.0f%%", std::floor(budget["spent"].get<double>() * 100)),
         budget.is_null() ? "-" : text("%.1fx", budget["burn_rate_1h"].get<double>())});
    nodes.row({cell(one["service"]), cell(faults["count"]), about(faults["mttd_ms"]),
               about(faults["mtta_ms"]), about(faults["mttr_ms"])});
  }
  services.print();
  for (const ordered_json& one : answer["services"]) {
    const ordered_json down = one["by_time"].value("gateway_down_ms", ordered_json(0));
    if (down == 0) continue;
    std::string note = cell(one["service"]) + " had no gateway for " + about(down) + ".";
    const ordered_json refused = one["by_requests"].value("refused_estimate", ordered_json(0));
    if (refused != 0)
      note +=
          " At its average rate that refused " + cell(refused) + " requests, which count as lost.";
    std::printf("%s\n", note.c_str());
  }
  std::printf("\n");
  nodes.print();
}

}  // namespace

int show_slo(const Common& common, const SloOptions& options) {
  std::string path = "/v1/slo";
  if (!options.service.empty()) path += "/" + url_part(options.service);
  if (!options.window.empty()) path += "?window=" + url_part(options.window);
  return show(common, path, print_slo);
}

}  // namespace fettle::cli
