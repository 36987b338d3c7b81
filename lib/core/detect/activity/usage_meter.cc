#include "core/detect/activity/usage_meter.h"

#include <algorithm>
#include <utility>

#include "core/detect/requests/usual.h"

namespace fettle::core {
namespace {

/// Less than this within kSignWithin is no sign, so periodic log lines and probes are none.
constexpr std::uint64_t kSignBytes = std::uint64_t{1} << 20U;
constexpr std::uint64_t kBurstBytes = 16 * kSignBytes;
constexpr Duration kSignWithin = std::chrono::seconds(30);
/// A build has gaps between its compilers, and a model is copied to the GPU after it is read.
constexpr Duration kPreparationGap = std::chrono::seconds(30);

/// What kSignBytes earn, and the most that may be saved up.
struct SignWorth {
  Duration each, most;
};
constexpr SignWorth kGrowthWorth{std::chrono::seconds(3), std::chrono::minutes(5)};
constexpr SignWorth kDataWorth{std::chrono::seconds(10), kPreparationGap};

std::uint64_t excess_over(std::uint64_t value, std::uint64_t base) {
  return value - std::min(value, base);
}

}  // namespace

Duration UsageMeter::idle_cpu() const {
  return kIdleCpu + in_duration(idle_cores_ * seconds_in(kIdleFor));
}

void UsageMeter::take(const ProcessSample& sample, bool is_hung, double idle_cores) {
  constexpr double kLeftOutMax = 0.9;  // so a neighbour never stops the clock
  idle_cores_ = idle_cores;
  const Duration passed = sample.at - last_.at;
  // After a longer gap the whole host may have been suspended, and the engine with it.
  const bool follows = !used_.empty() && passed <= kGapMax;
  follow_cpu(sample, follows && sample.cpu >= last_.cpu, is_hung);
  // The kernel counts a wait only when it ends.
  const bool still_waits = runnable_ > 1 && sample.cpu == last_.cpu;
  const double left_out = still_waits ? kLeftOutMax : std::min(sample.core_wait, kLeftOutMax);
  had_cpu_for_ = follows ? passed - in_duration(seconds_in(passed) * left_out) : Duration{0};

  if (is_own_load(sample.gpu) || sample.gpu == GpuUse::Unattributed) gpu_used_ = sample.at;
  if (!follows || sample.stopped_cpu != last_.stopped_cpu)
    stopped_since_ = sample.stopped_cpu ? sample.at : kNever;
  if (follows) follow_preparation(sample);
  memory_peak_ = std::max(memory_peak_, sample.anonymous_bytes);
  last_ = sample;
}

void UsageMeter::add_remote(RemoteActivity remote) {
  using enum ActivitySign;
  remote_ = std::move(remote);
  for (const ActivitySign sign : {MemoryGrew, DataMoved, Compiler}) {
    if (!remote_.signs.contains(sign)) continue;
    earned_[sign] = std::max(earned_[sign], kSampleLag);
    signed_at_ = last_.at;
  }
}

GpuUse UsageMeter::gpu() const {
  GpuUseSum sum;
  sum.add(last_.gpu);
  sum.add(remote_.gpu);
  return sum.total();
}

void UsageMeter::follow_cpu(const ProcessSample& sample, bool follows, bool is_hung) {
  // On a crowded host a busy thread may get little CPU. It is runnable in so many samples in a row.
  // A thread that polls is often runnable too, but not for as long.
  constexpr double kPollsFrom = 0.05;
  const int in_a_row = idle_cores_ < kPollsFrom ? 3 : 12;
  cores_ = follows ? seconds_in(sample.cpu - last_.cpu) / seconds_in(sample.at - last_.at) : 0;
  runnable_ = sample.runnable ? std::min(runnable_ + 1, in_a_row) : 0;
  const bool reads = works_with_disk(sample);
  if (!follows || reads || cores_ >= kBusyCores || runnable_ == in_a_row) {
    used_.clear();
    rests_since_ = sample.at;
  }
  excuse_new_clients(sample);
  used_.push_back({sample.at, sample.cpu - sample.front_cpu, sample.front_cpu});
  while (used_.size() > 1 && sample.at - used_[1].at >= kIdleFor) used_.pop_front();
  const int factor = is_hung ? 3 : 1;
  const Duration allowed = sample.port_open ? idle_cpu() * factor : kClosedPortCpu;
  const Duration for_front =
      sample.port_open ? std::max(kFrontCpu * factor, allowed) : kClosedPortCpu;
  while (used_.back().cpu - used_.front().cpu > allowed ||
         used_.back().front_cpu - used_.front().front_cpu > for_front) {
    used_.pop_front();
    rests_since_ = used_.front().at;
  }
}

/// A server that runs some code for the first time, as when a client leaves, reads some MiB.
/// Work reads more, or again and again. Behind a closed port, each read counts.
bool UsageMeter::works_with_disk(const ProcessSample& sample) {
  if (!sample.waits_for_disk && sample.disk_reads == last_.disk_reads) return false;
  std::erase_if(read_at_, [&](Time at) { return sample.at - at > kIdleFor; });
  read_at_.push_back(sample.at);
  return !sample.port_open || sample.at - read_at_.front() >= kSampleLag ||
         excess_over(sample.disk_reads, last_.disk_reads) >= kBurstBytes;
}

/// A hung engine still takes requests, and llama.cpp needs 20 ms to apply its template to each. A
/// front process has its own allowance for that.
void UsageMeter::excuse_new_clients(const ProcessSample& sample) {
  constexpr Duration kForEachClient = std::chrono::milliseconds(30);
  if (sample.front_cpu > Duration{0}) return;
  const Duration excused = std::min(sample.cpu - last_.cpu,
                                    kForEachClient * static_cast<std::int64_t>(sample.new_clients));
  for (Used& earlier : used_) earlier.cpu += excused;
}

bool UsageMeter::works_slowly_since(Time since) const {
  const auto first = std::ranges::lower_bound(used_, since, {}, &Used::at);
  if (first == used_.end()) return false;
  const std::chrono::duration<double> allowed = idle_cpu();
  return used_.back().cpu - first->cpu > allowed / kIdleFor * (last_.at - first->at);
}

void UsageMeter::follow_preparation(const ProcessSample& sample) {
  using enum ActivitySign;
  for (auto& [sign, left] : earned_) left -= had_cpu_for_;
  std::erase_if(earned_, [](const auto& sign) { return sign.second <= Duration{0}; });

  const std::uint64_t growth = own_growth(sample);
  // A compiler that begins at an idle node has not yet used enough CPU time to end its rest.
  const bool rests = sample.at - rests_since_ >= kIdleFor && sample.at - burst_at_ >= kIdleFor / 2;
  const bool is_in_worker = worker_has_grown(sample);
  if (!rests) earn(MemoryGrew, growth, sample.at);
  // A compiler needs the CPU, and leaves a GPU alone. NVML shows a load for some seconds longer.
  constexpr Duration kGpuLag = std::chrono::seconds(5);
  const bool gpu_refutes = sample.gpu == GpuUse::Busy && sample.at - prepared_at_ >= kGpuLag;
  if (rests || (gpu_refutes && !is_in_worker)) earned_.erase(MemoryGrew);

  // A web server may spool an upload to a file.
  const std::uint64_t written = excess_over(sample.disk_writes, last_.disk_writes + for_clients_);
  earn(DataMoved,
       excess_over(sample.disk_reads, last_.disk_reads) + written + sample.loaded_bytes +
           excess_over(sample.mapped_bytes, last_.mapped_bytes + for_clients_),
       sample.at);
  if (!sample.compiles) return;
  earned_[Compiler] = kPreparationGap;
  prepared_at_ = signed_at_ = sample.at;
}

/// The process on the GPU may only wait for a worker that compiles.
bool UsageMeter::worker_has_grown(const ProcessSample& sample) {
  if (!earned_.contains(ActivitySign::MemoryGrew)) off_gpu_before_ = last_.off_gpu_bytes;
  return sample.off_gpu_bytes >= off_gpu_before_ + kBurstBytes;
}

/// Requests pile up at a hung node, and take memory there. So growth counts only if a busy thread
/// has touched it, or if it exceeds what the requests that have just come may need.
std::uint64_t UsageMeter::own_growth(const ProcessSample& sample) {
  constexpr std::uint64_t kForEachByte = 256;  // a decoded picture, against its JPEG
  constexpr std::uint64_t kForEachClient = kSignBytes / 4;
  for_clients_ = (for_clients_ / 2) + (sample.client_bytes * kForEachByte) +
                 (sample.new_clients * kForEachClient);
  // A thread is known to be busy only after its first whole second.
  const std::uint64_t grown = excess_over(sample.anonymous_bytes, last_.anonymous_bytes);
  const std::uint64_t touched = std::min(grown + unexplained_, sample.faulted_bytes);
  unexplained_ = excess_over(grown, touched);
  const std::uint64_t growth =
      std::max(touched, excess_over(sample.anonymous_bytes, memory_peak_ + for_clients_));
  if (growth >= kBurstBytes) burst_at_ = sample.at;
  // Requests are counted only with details. Until then, a burst gets the benefit of the doubt.
  return sample.has_details || growth >= kBurstBytes ? growth : touched;
}

void UsageMeter::earn(ActivitySign sign, std::uint64_t bytes, Time now) {
  Trickle& trickle = trickles_[sign];
  if (trickle.bytes == 0 || now - trickle.since > kSignWithin) trickle = {now};
  trickle.bytes += bytes;
  if (trickle.bytes < kSignBytes) return;
  const SignWorth& worth = sign == ActivitySign::MemoryGrew ? kGrowthWorth : kDataWorth;
  const double times = static_cast<double>(std::exchange(trickle.bytes, 0)) / kSignBytes;
  const double seconds = seconds_in(earned_[sign]) + (times * seconds_in(worth.each));
  earned_[sign] = in_duration(std::min(seconds, seconds_in(worth.most)));
  prepared_at_ = signed_at_ = now;
}

void UsageMeter::progressed(Time after) {
  constexpr Duration kPollLag = std::chrono::seconds(1);  // of the news that a response has grown
  std::erase_if(earned_, [&](const auto& sign) {
    if (sign.first == ActivitySign::Compiler) return !last_.compiles;
    return sign.first != ActivitySign::MemoryGrew || burst_at_ <= after - kPollLag;
  });
  trickles_.clear();
  memory_peak_ = last_.anonymous_bytes;
}

}  // namespace fettle::core
