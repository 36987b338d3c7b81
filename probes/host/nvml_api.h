// The few types, codes and functions of NVIDIA's management library that Fettle uses, so that it
// builds without nvml.h. tests/support/nvml/ checks each of them against that header.
#pragma once

#include <array>
#include <cstddef>
#include <type_traits>

namespace fettle::probes::nvml {

inline constexpr const char* kLibrary = "libnvidia-ml.so.1";

using Return = unsigned;
inline constexpr Return kSuccess = 0;
inline constexpr Return kNotSupported = 3;
inline constexpr Return kNoPermission = 4;
inline constexpr Return kDriverNotLoaded = 9;
inline constexpr Return kFunctionNotFound = 13;
inline constexpr Return kGpuIsLost = 15;
inline constexpr Return kResetRequired = 16;
inline constexpr Return kVersionMismatch = 18;

inline constexpr unsigned kTemperatureOfGpu = 0;
inline constexpr unsigned kUncorrectedErrors = 1;
inline constexpr unsigned kVolatileCounter = 0;
inline constexpr unsigned kMigEnabled = 1;
inline constexpr unsigned kRecoveryActionField = 230;
inline constexpr unsigned long long kXidEvent = 8;
inline constexpr unsigned long long kThermalReasons = 0x20 | 0x40;  // by software, by hardware
inline constexpr std::size_t kTextBytes = 96;                       // of a UUID or a name

struct DeviceData;
using Device = DeviceData*;

struct EventSetData;
using EventSet = EventSetData*;

struct Event {
  Device device;
  unsigned long long type;
  unsigned long long data;  // the Xid
  unsigned gpu_instance;
  unsigned compute_instance;
};

struct PciInfo {
  std::array<char, 16> legacy_bus_id;
  unsigned domain;
  unsigned bus;
  unsigned device;
  unsigned device_id;
  unsigned subsystem_id;
  std::array<char, 32> bus_id;
};

struct Memory {
  unsigned long long total;
  unsigned long long free;
  unsigned long long used;
};

struct Utilization {
  unsigned gpu;
  unsigned memory;
};

struct ProcessInfo {
  unsigned pid;
  unsigned long long used_memory;
  unsigned gpu_instance;
  unsigned compute_instance;
};

struct ProcessSample {
  unsigned pid;
  unsigned long long timestamp;  // microseconds of the wall clock
  unsigned compute;              // this and the rest in percent
  unsigned memory;
  unsigned encoder;
  unsigned decoder;
};

struct FieldValue {
  unsigned field;
  unsigned scope;
  long long timestamp;
  long long latency;
  unsigned value_type;
  Return result;
  alignas(long long) unsigned value;  // the first bytes of a union of eight
};

using ListProcesses = Return(Device, unsigned*, ProcessInfo*);

/// X(symbol, type) for each function. An older driver lacks some of them.
#define FETTLE_NVML_FUNCTIONS(X)                                                           \
  X(nvmlInit_v2, Return())                                                                 \
  X(nvmlErrorString, const char*(Return))                                                  \
  X(nvmlDeviceGetCount_v2, Return(unsigned*))                                              \
  X(nvmlDeviceGetHandleByIndex_v2, Return(unsigned, Device*))                              \
  X(nvmlDeviceGetUUID, Return(Device, char*, unsigned))                                    \
  X(nvmlDeviceGetName, Return(Device, char*, unsigned))                                    \
  X(nvmlDeviceGetPciInfo_v3, Return(Device, PciInfo*))                                     \
  X(nvmlDeviceGetMemoryInfo, Return(Device, Memory*))                                      \
  X(nvmlDeviceGetUtilizationRates, Return(Device, Utilization*))                           \
  X(nvmlDeviceGetTemperature, Return(Device, unsigned, unsigned*))                         \
  X(nvmlDeviceGetPowerUsage, Return(Device, unsigned*))                                    \
  X(nvmlDeviceGetCurrentClocksThrottleReasons, Return(Device, unsigned long long*))        \
  X(nvmlDeviceGetPersistenceMode, Return(Device, unsigned*))                               \
  X(nvmlDeviceGetMigMode, Return(Device, unsigned*, unsigned*))                            \
  X(nvmlDeviceGetTotalEccErrors, Return(Device, unsigned, unsigned, unsigned long long*))  \
  X(nvmlDeviceGetRemappedRows, Return(Device, unsigned*, unsigned*, unsigned*, unsigned*)) \
  X(nvmlDeviceGetFieldValues, Return(Device, int, FieldValue*))                            \
  X(nvmlDeviceGetProcessUtilization,                                                       \
    Return(Device, ProcessSample*, unsigned*, unsigned long long))                         \
  X(nvmlEventSetCreate, Return(EventSet*))                                                 \
  X(nvmlDeviceRegisterEvents, Return(Device, unsigned long long, EventSet))                \
  X(nvmlEventSetWait_v2, Return(EventSet, Event*, unsigned))                               \
  X(nvmlDeviceGetComputeRunningProcesses_v2, ListProcesses)                                \
  X(nvmlDeviceGetComputeRunningProcesses_v3, ListProcesses)                                \
  X(nvmlDeviceGetGraphicsRunningProcesses_v3, ListProcesses)                               \
  X(nvmlDeviceGetMPSComputeRunningProcesses_v3, ListProcesses)

/// Null: the library has no such function.
struct Functions {
#define FETTLE_NVML_MEMBER(symbol, ...) std::add_pointer_t<__VA_ARGS__> symbol = nullptr;
  FETTLE_NVML_FUNCTIONS(FETTLE_NVML_MEMBER)
#undef FETTLE_NVML_MEMBER
};

}  // namespace fettle::probes::nvml
