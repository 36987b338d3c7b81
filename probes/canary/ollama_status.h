// What Ollama tells of its models: `/api/ps`, `/api/tags`, `/api/show` and `/api/version`. Pure; an
// engine may send anything.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/model/request_kind.h"

namespace fettle::probes {

/// An entry of `/api/ps`.
struct RunningModel {
  std::string name;
  std::string expires_at;           // as Ollama wrote it; empty: not told
  std::int64_t context_length = 0;  // 0: not told
  std::string digest;
  std::optional<double> gpu_share;  // `size_vram` of `size`
};

/// In Ollama's order: the latest expiry first. Nothing if `body` is no such list.
std::optional<std::vector<RunningModel>> parse_running_models(std::string_view body);

/// The names in `/api/tags` of the models that Ollama relays to another host.
std::vector<std::string> parse_remote_models(std::string_view body);

/// From `/api/show`.
struct ModelFacts {
  core::RequestKind serves = core::RequestKind::Unknown;  // Chat stands for both kinds of text
  bool askable = true;               // false: it neither writes text nor embeds
  std::int64_t trained_context = 0;  // 0: not told
  bool is_remote = false;            // Ollama relays it to another host
};
ModelFacts parse_model_facts(std::string_view body);

/// By `/api/version`: does this Ollama take each `num_ctx` above the trained context for the same?
/// Releases before 0.30 report the trained context, and reload for any other number than the one
/// that was asked for.
bool compares_clamped_context(std::string_view version_body);

/// Seconds since 1970 of `2026-01-02T15:04:05.123+01:00`; nothing if `text` is no such time.
std::optional<std::int64_t> parse_rfc3339(const std::string& text);
/// The same of an HTTP `Date` header.
std::optional<std::int64_t> parse_http_date(const std::string& text);

}  // namespace fettle::probes
