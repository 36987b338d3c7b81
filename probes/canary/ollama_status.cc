#include "probes/canary/ollama_status.h"

#include <algorithm>
#include <charconv>
#include <ctime>
#include <utility>

#include "probes/canary/model_list.h"
#include "probes/engine_json.h"

namespace fettle::probes {
namespace {

/// 0 unless it is a number of tokens that a context can have.
std::int64_t context_size(const nlohmann::json& value) {
  constexpr std::uint64_t kTokensMax = std::uint64_t{1} << 31U;
  const bool sane = value.is_number_unsigned() && value.get<std::uint64_t>() < kTokensMax;
  return sane ? value.get<std::int64_t>() : 0;
}

std::optional<double> gpu_share_of(const nlohmann::json& entry) {
  const nlohmann::json& size = field(entry, "size");
  const nlohmann::json& on_gpu = field(entry, "size_vram");
  if (!size.is_number_unsigned() || !on_gpu.is_number_unsigned() || size == 0) return std::nullopt;
  return std::min(1.0, on_gpu.get<double>() / size.get<double>());
}

}  // namespace

std::optional<std::vector<RunningModel>> parse_running_models(std::string_view body) {
  constexpr std::size_t kRunningMax = 64, kTimeBytesMax = 64, kDigestBytesMax = 80;
  const nlohmann::json page = parse_json(body);
  if (!field(page, "models").is_array()) return std::nullopt;
  std::vector<RunningModel> running;
  for (const nlohmann::json& entry : array_field(page, "models")) {
    RunningModel model{.name = text_field(entry, "name"),
                       .expires_at = text_field(entry, "expires_at").substr(0, kTimeBytesMax),
                       .context_length = context_size(field(entry, "context_length")),
                       .digest = text_field(entry, "digest").substr(0, kDigestBytesMax),
                       .gpu_share = gpu_share_of(entry)};
    if (model.name.empty() || model.name.size() > kModelNameBytesMax) continue;
    running.push_back(std::move(model));
    if (running.size() == kRunningMax) break;
  }
  return running;
}

std::vector<std::string> parse_remote_models(std::string_view body) {
  const nlohmann::json page = parse_json(body);
  std::vector<std::string> names;
  for (const nlohmann::json& entry : array_field(page, "models")) {
    if (!text_field(entry, "remote_host").empty()) names.push_back(text_field(entry, "name"));
  }
  return names;
}

ModelFacts parse_model_facts(std::string_view body) {
  const nlohmann::json page = parse_json(body);
  const nlohmann::json& capabilities = array_field(page, "capabilities");
  const auto can = [&](const char* word) {
    return std::ranges::any_of(capabilities,
                               [&](const nlohmann::json& one) { return one == word; });
  };
  ModelFacts facts{.is_remote = !text_field(page, "remote_host").empty()};
  if (can("embedding")) facts.serves = core::RequestKind::Embeddings;
  if (can("completion")) facts.serves = core::RequestKind::Chat;
  facts.askable = capabilities.empty() || facts.serves != core::RequestKind::Unknown;
  const nlohmann::json& info = field(page, "model_info");
  const std::string key = text_field(info, "general.architecture") + ".context_length";
  facts.trained_context = context_size(field(info, key.c_str()));
  return facts;
}

bool compares_clamped_context(std::string_view version_body) {
  constexpr std::pair kFirst{0, 30};
  const std::string version = text_field(parse_json(version_body), "version");
  const char* end = version.data() + version.size();
  std::pair<int, int> number{0, 0};
  const char* dot = std::from_chars(version.data(), end, number.first).ptr;
  if (dot == end || *dot != '.') return false;
  std::from_chars(dot + 1, end, number.second);
  return number >= kFirst;
}

std::optional<std::int64_t> parse_rfc3339(const std::string& text) {
  std::tm time{};
  const char* rest = strptime(text.c_str(), "%Y-%m-%dT%H:%M:%S", &time);
  if (rest == nullptr) return std::nullopt;
  while (*rest == '.' || (*rest >= '0' && *rest <= '9')) ++rest;
  std::tm zone{};
  if (strptime(rest, "%z", &zone) == nullptr) return std::nullopt;
  return timegm(&time) - zone.tm_gmtoff;
}

std::optional<std::int64_t> parse_http_date(const std::string& text) {
  std::tm time{};
  if (strptime(text.c_str(), "%a, %d %b %Y %H:%M:%S GMT", &time) == nullptr) return std::nullopt;
  return timegm(&time);
}

}  // namespace fettle::probes
