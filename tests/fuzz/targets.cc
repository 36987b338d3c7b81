#include "tests/fuzz/targets.h"

#include <array>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "base/bytes.h"
#include "base/check.h"
#include "base/rng.h"

namespace fettle::fuzz {

std::span<const Target> targets() {
  static constexpr std::array kTargets{
      Target{"any_responses", run_any_responses},
      Target{"commands", run_commands, command_seeds},
      Target{"completions", run_completions},
      Target{"compose_projects", run_compose_projects},
      Target{"container_api", run_container_api},
      Target{"container_logs", run_container_logs},
      Target{"drm_usage", run_drm_usage},
      Target{"engine_logs", run_engine_logs},
      Target{"expressions", run_expressions},
      Target{"frames", run_frames, frame_seeds},
      Target{"gateway_http", run_gateway_http},
      Target{"gateway_lines", run_gateway_lines},
      Target{"gateway_requests", run_gateway_requests},
      Target{"gateway_streams", run_gateway_streams},
      Target{"haproxy_answers", run_haproxy_answers},
      Target{"haproxy_config", run_haproxy_config},
      Target{"haproxy_log", run_haproxy_log},
      Target{"host_records", run_host_records},
      Target{"ip_ranges", run_ip_ranges},
      Target{"json_bodies", run_json_bodies},
      Target{"json_spans", run_json_spans},
      Target{"kernel_records", run_kernel_records},
      Target{"log_lines", run_log_lines},
      Target{"prometheus", run_prometheus},
      Target{"request_logs", run_request_logs},
      Target{"server_files", run_server_files},
      Target{"slots", run_slots},
      Target{"smtp_replies", run_smtp_replies},
      Target{"snapshots", run_snapshots, snapshot_seeds},
      Target{"spec_files", run_spec_files},
      Target{"templates", run_templates},
      Target{"unit_files", run_unit_files},
      Target{"unit_names", run_unit_names},
      Target{"up_files", run_up_files},
      Target{"urls", run_urls},
      Target{"xids", run_xids},
  };
  return kTargets;
}

Seeds seeds_of(const Target& target) {
  Seeds seeds = target.generate == nullptr ? Seeds{} : target.generate();
  const auto folder = std::filesystem::path(kSeedsFolder) / target.name;
  if (!std::filesystem::exists(folder)) return seeds;
  for (const auto& file : std::filesystem::directory_iterator(folder)) {
    seeds[file.path().filename()] = read_file(file.path());
  }
  return seeds;
}

std::string read_file(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  FETTLE_ASSERT_MSG(file.is_open(), ("cannot open " + path).c_str());
  std::ostringstream bytes;
  bytes << file.rdbuf();
  return bytes.str();
}

std::vector<std::string_view> chunks_of(std::string_view input) {
  Rng rng(stable_hash_of_much(input));
  std::vector<std::string_view> chunks;
  while (!input.empty()) {
    const std::size_t size_max = rng.chance(50) ? 4 : 1 + input.size() / 2;
    chunks.push_back(input.substr(0, rng.between(1, size_max)));
    input.remove_prefix(chunks.back().size());
  }
  return chunks;
}

}  // namespace fettle::fuzz
