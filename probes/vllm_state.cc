#include "probes/vllm_state.h"

#include <algorithm>
#include <utility>

#include "core/detect/engine_reading.h"
#include "probes/engine_json.h"

namespace fettle::probes {
namespace {

constexpr const char* kOldMemory = "old kv";
constexpr const char* kCorrupted = "corrupted";
constexpr const char* kMedia = "media";
constexpr const char* kAwake = "awake";

bool is_vllm_sleep_series(const std::string& series) {
  return series.starts_with("vllm:engine_sleep_state");
}

}  // namespace

bool reads_vllm_sleep(const core::Options& options) {
  return std::ranges::any_of(core::list_option(options, core::kAsleep), is_vllm_sleep_series);
}

void want_vllm_series(MetricsPage::Wanted& wanted) {
  if (std::ranges::count(wanted[core::kMemory], "vllm:kv_cache_usage_perc") > 0) {
    wanted[kOldMemory] = {"vllm:gpu_cache_usage_perc"};
    wanted[kMedia] = {"vllm:mm_cache_queries_total"};
    wanted[kCorrupted] = {"vllm:corrupted_requests_total"};
  }
  if (std::ranges::any_of(wanted[core::kAsleep], is_vllm_sleep_series)) {
    wanted[kAwake] = {R"(vllm:engine_sleep_state{sleep_state="awake"})"};
  }
}

void note_corrupted_requests(const core::Values& found, NodeRecord& record) {
  const auto count = found.find(kCorrupted);
  if (count != found.end()) record.corrupted.read(std::get<double>(count->second), io::Loop::now());
}

bool alone_corrupts_requests(const ProbedNode& node) {
  const core::Time now = io::Loop::now();
  if (!node.record().corrupted.recurs(now)) return false;
  bool has_witness = false;
  for (const ServiceMemory::Peer& peer : node.peers()) {
    if (peer.record->corrupted.has_grown(now)) return false;
    has_witness |= peer.record->corrupted.is_known(now);
  }
  return has_witness;
}

bool may_get_media(const core::Values& found) {
  return core::reading_in<double>(found, kMedia) != 0.0;
}

void fold_vllm_series(core::Values& found) {
  found.erase(kCorrupted);
  found.erase(kMedia);
  if (const auto old = found.extract(kOldMemory)) found.try_emplace(core::kMemory, old.mapped());
  const auto awake = found.extract(kAwake);
  if (awake && awake.mapped() == core::Value(0.0)) found[core::kAsleep] = 1.0;
}

VllmSleep::VllmSleep(const Target& target, const ProbedNode& node, ProbeContext& context)
    : node_(node), asker_(target, context) {
  constexpr std::size_t kBodyBytesMax = 64UL * 1024;
  asker_.connection().set_keep(false);
  asker_.set_on_body([this](std::string_view bytes, core::Duration /*since*/) {
    body_ += bytes;
    return body_.size() <= kBodyBytesMax;
  });
}

void VllmSleep::ask(std::function<void(bool)> done) {
  const std::uint32_t interruptions = node_.record().interruptions;
  const bool restarted = std::exchange(interruptions_, interruptions) != interruptions;
  if (restarted || io::Loop::now() - cleared_ >= kAskAgainAfter) {
    cleared_ = io::Loop::now();
    for (Flag& flag : flags_) flag.absent = false;
  }
  if (std::ranges::all_of(flags_, &Flag::absent)) return done(false);
  const auto ended = [this, done = std::move(done)](const Look& /*look*/) {
    done(std::ranges::any_of(flags_, &Flag::set));
  };
  asker_.begin(kTimeout, ended, [this] { ask_from(0); });
}

void VllmSleep::ask_from(std::size_t first) {
  constexpr int kServerError = 500;
  while (first < flags_.size() && flags_.at(first).absent) ++first;
  if (first == flags_.size()) return asker_.look().answer(core::Outcome::Pass, "");
  body_.clear();
  const auto responded = [this, first](const io::HttpAnswer& answer) {
    Flag& flag = flags_.at(first);
    const nlohmann::json page = parse_json(body_);
    const nlohmann::json& value = field(page, flag.name);
    flag.set = value == true;
    flag.absent = !value.is_boolean() && answer.status < kServerError;
    // One reason to rest is enough.
    ask_from(flag.set ? flags_.size() : first + 1);
  };
  asker_.ask({.path = std::string("/") + flags_.at(first).name}, responded);
}

}  // namespace fettle::probes
