// Whether one of AMD's GPUs works, as the driver amdgpu shows it in sysfs. Reading can block.
#pragma once

#include <string>

#include "core/model/gpu_use.h"

namespace fettle::io {

/// `device`: the GPU's folder, such as /sys/class/drm/renderD128/device. Unknown: it has another
/// driver, or does not report its load.
core::GpuUse amd_gpu_use(const std::string& device);

}  // namespace fettle::io
