// Each layout, code and function type in probes/host/nvml_api.h equals the one in NVIDIA's nvml.h.
// The compiler runs this test.
#if __has_include(<nvml.h>)  // the linter may lack it

#define NVML_NO_UNVERSIONED_FUNC_DEFS  // declares the older versions too
#include <nvml.h>

#include "core/detect/gpu_reading.h"
#include "probes/host/nvml_api.h"

namespace fettle::probes::nvml {
namespace {

static_assert(kSuccess == NVML_SUCCESS);
static_assert(kNotSupported == NVML_ERROR_NOT_SUPPORTED);
static_assert(kNoPermission == NVML_ERROR_NO_PERMISSION);
static_assert(kDriverNotLoaded == NVML_ERROR_DRIVER_NOT_LOADED);
static_assert(kXidEvent == nvmlEventTypeXidCriticalError);
static_assert(kFunctionNotFound == NVML_ERROR_FUNCTION_NOT_FOUND);
static_assert(kGpuIsLost == NVML_ERROR_GPU_IS_LOST);
static_assert(kResetRequired == NVML_ERROR_RESET_REQUIRED);
static_assert(kVersionMismatch == NVML_ERROR_LIB_RM_VERSION_MISMATCH);
static_assert(kTemperatureOfGpu == NVML_TEMPERATURE_GPU);
static_assert(kUncorrectedErrors == NVML_MEMORY_ERROR_TYPE_UNCORRECTED);
static_assert(kVolatileCounter == NVML_VOLATILE_ECC);
static_assert(kMigEnabled == NVML_DEVICE_MIG_ENABLE);
static_assert(kRecoveryActionField == NVML_FI_DEV_GET_GPU_RECOVERY_ACTION);
static_assert(kThermalReasons ==
              (nvmlClocksEventReasonSwThermalSlowdown | nvmlClocksThrottleReasonHwThermalSlowdown));
static_assert(kTextBytes == NVML_DEVICE_UUID_V2_BUFFER_SIZE);
static_assert(kTextBytes == NVML_DEVICE_NAME_V2_BUFFER_SIZE);
static_assert(core::GpuReading::kReset == NVML_GPU_RECOVERY_ACTION_GPU_RESET);
static_assert(core::GpuReading::kReboot == NVML_GPU_RECOVERY_ACTION_NODE_REBOOT);
static_assert(core::GpuReading::kDrainPeers == NVML_GPU_RECOVERY_ACTION_DRAIN_P2P);
static_assert(core::GpuReading::kDrainAndReset == NVML_GPU_RECOVERY_ACTION_DRAIN_AND_RESET);

/// Our type for one of theirs.
template <typename T>
struct Ours : std::type_identity<T> {};
template <typename T>
  requires std::is_enum_v<T>
struct Ours<T> : std::underlying_type<T> {};
template <typename T>
struct Ours<T*> : std::add_pointer<typename Ours<T>::type> {};
template <typename Result, typename... Arguments>
struct Ours<Result(Arguments...)>
    : std::type_identity<typename Ours<Result>::type(typename Ours<Arguments>::type...)> {};
template <>
struct Ours<nvmlDevice_st> : std::type_identity<DeviceData> {};
template <>
struct Ours<nvmlEventSet_st> : std::type_identity<EventSetData> {};

#define FETTLE_SAME_STRUCT(ours, theirs)             \
  template <>                                        \
  struct Ours<theirs> : std::type_identity<ours> {}; \
  static_assert(sizeof(ours) == sizeof(theirs) && alignof(ours) == alignof(theirs))
#define FETTLE_SAME_FIELD(their_type, ours, theirs)                                       \
  static_assert(offsetof(Ours<their_type>::type, ours) == offsetof(their_type, theirs) && \
                sizeof(Ours<their_type>::type{}.ours) ==                                  \
                    sizeof(std::declval<their_type>().theirs))

FETTLE_SAME_STRUCT(PciInfo, nvmlPciInfo_t);
FETTLE_SAME_FIELD(nvmlPciInfo_t, domain, domain);
FETTLE_SAME_FIELD(nvmlPciInfo_t, bus, bus);
FETTLE_SAME_FIELD(nvmlPciInfo_t, device, device);
FETTLE_SAME_STRUCT(Memory, nvmlMemory_t);
FETTLE_SAME_FIELD(nvmlMemory_t, total, total);
FETTLE_SAME_FIELD(nvmlMemory_t, used, used);
FETTLE_SAME_STRUCT(Utilization, nvmlUtilization_t);
FETTLE_SAME_FIELD(nvmlUtilization_t, gpu, gpu);
FETTLE_SAME_STRUCT(ProcessInfo, nvmlProcessInfo_t);
FETTLE_SAME_FIELD(nvmlProcessInfo_t, pid, pid);
FETTLE_SAME_FIELD(nvmlProcessInfo_t, used_memory, usedGpuMemory);
FETTLE_SAME_STRUCT(ProcessSample, nvmlProcessUtilizationSample_t);
FETTLE_SAME_FIELD(nvmlProcessUtilizationSample_t, pid, pid);
FETTLE_SAME_FIELD(nvmlProcessUtilizationSample_t, timestamp, timeStamp);
FETTLE_SAME_FIELD(nvmlProcessUtilizationSample_t, compute, smUtil);
FETTLE_SAME_STRUCT(Event, nvmlEventData_t);
static_assert(offsetof(Event, device) == offsetof(nvmlEventData_t, device));
FETTLE_SAME_FIELD(nvmlEventData_t, type, eventType);
FETTLE_SAME_FIELD(nvmlEventData_t, data, eventData);
FETTLE_SAME_STRUCT(FieldValue, nvmlFieldValue_t);
FETTLE_SAME_FIELD(nvmlFieldValue_t, field, fieldId);
FETTLE_SAME_FIELD(nvmlFieldValue_t, result, nvmlReturn);
FETTLE_SAME_FIELD(nvmlFieldValue_t, value, value.uiVal);

#define FETTLE_SAME_FUNCTION(symbol, ...) \
  static_assert(std::is_same_v<Ours<decltype(symbol)>::type, __VA_ARGS__>);
FETTLE_NVML_FUNCTIONS(FETTLE_SAME_FUNCTION)

}  // namespace
}  // namespace fettle::probes::nvml

#endif
