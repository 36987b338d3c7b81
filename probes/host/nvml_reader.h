// The program of the child process that loads NVML (nvml_child.h), and its messages.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <variant>

#include "core/detect/gpu_reading.h"
#include "core/detect/xid.h"

namespace fettle::probes {

/// A program that probes GPUs must call run_nvml_reader() when this is its only argument.
inline constexpr std::string_view kNvmlReaderArgument = "--internal-nvml-reader";
/// The descriptor on which the child sends each message as one packet.
inline constexpr int kNvmlReaderSocket = 3;
inline constexpr std::size_t kNvmlMessageBytesMax = std::size_t{80} * 1024;

/// The first message.
struct NvmlStart {
  enum class Result : std::uint8_t { Ready, Absent, Failed };
  friend constexpr Result enum_last(Result /*any*/) { return Result::Failed; }

  Result result = Result::Ready;
  std::string why;  // unless it is ready
  std::uint32_t count = 0;
  bool mismatch = false;  // it failed because the library is of another version than the driver
};

template <typename Archive>
void fields(Archive& ar, NvmlStart& v) {
  ar(v.result, v.why, v.count, v.mismatch);
}

/// The library's file is no longer the one that the child has loaded. Sent at each change.
struct NvmlReplaced {};

template <typename Archive>
void fields(Archive& /*ar*/, NvmlReplaced& /*v*/) {}

using NvmlMessage = std::variant<NvmlStart, core::GpuReading, NvmlReplaced, core::Xid>;

/// Reads each GPU on a thread of its own, so that one whose calls hang hides no other. It ends the
/// process if there is nothing to read, or when the daemon is gone.
[[noreturn]] void run_nvml_reader();

}  // namespace fettle::probes
