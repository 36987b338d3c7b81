// The fuzz targets, shared by the libFuzzer program and the test that replays their seeds.
// All paths are relative to the root of the sources.
#pragma once

#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace fettle::fuzz {

inline constexpr std::string_view kSeedsFolder = "tests/fuzz/seeds";
/// Between the log entries of one input. A length would break whenever a mutation changes it.
inline constexpr std::string_view kEntrySeparator = "\n--\n";

/// Inputs by name.
using Seeds = std::map<std::string, std::string>;

struct Target {
  std::string_view name;
  /// Parses the input and aborts if a property is violated. True if the parser accepted the input.
  bool (*run)(std::string_view input);
  /// Seeds in a binary format that may still change are generated from the recordings.
  Seeds (*generate)() = nullptr;
};

std::span<const Target> targets();
/// The files of the target's folder, and its generated seeds.
Seeds seeds_of(const Target& target);

std::string read_file(const std::string& path);
/// The input in chunks, as a socket might deliver it. The sizes depend on the input alone.
std::vector<std::string_view> chunks_of(std::string_view input);

// balancer_targets.cc
bool run_server_files(std::string_view input);
bool run_request_logs(std::string_view input);

// binary_targets.cc
bool run_frames(std::string_view input);
bool run_commands(std::string_view input);
bool run_snapshots(std::string_view input);
Seeds frame_seeds();
Seeds command_seeds();
Seeds snapshot_seeds();

// format_targets.cc
bool run_json_spans(std::string_view input);
bool run_gateway_requests(std::string_view input);
bool run_gateway_streams(std::string_view input);

// relay_targets.cc
bool run_gateway_http(std::string_view input);
bool run_gateway_lines(std::string_view input);

// setup_targets.cc
bool run_unit_files(std::string_view input);
bool run_compose_projects(std::string_view input);
bool run_host_records(std::string_view input);

// text_targets.cc
bool run_haproxy_answers(std::string_view input);
bool run_haproxy_log(std::string_view input);
bool run_haproxy_config(std::string_view input);
bool run_prometheus(std::string_view input);
bool run_completions(std::string_view input);
bool run_expressions(std::string_view input);
bool run_templates(std::string_view input);
bool run_urls(std::string_view input);
bool run_ip_ranges(std::string_view input);
bool run_container_api(std::string_view input);
bool run_kernel_records(std::string_view input);
bool run_smtp_replies(std::string_view input);
bool run_spec_files(std::string_view input);
bool run_drm_usage(std::string_view input);
bool run_xids(std::string_view input);

// watchdog_targets.cc
bool run_engine_logs(std::string_view input);
bool run_log_lines(std::string_view input);
bool run_container_logs(std::string_view input);
bool run_up_files(std::string_view input);
bool run_any_responses(std::string_view input);
bool run_slots(std::string_view input);
bool run_json_bodies(std::string_view input);
bool run_unit_names(std::string_view input);

}  // namespace fettle::fuzz
