#include "group/wire.h"

#include <algorithm>

namespace fettle::wire {

std::string to_bytes(const Frame& frame, std::uint32_t level) {
  const bool hello = std::holds_alternative<Hello>(frame);
  return encode_tagged(frame, hello ? 1 : std::min(level, core::kEngineLevel));
}

Result<Frame> frame_in(std::string_view bytes) {
  return decode_tagged<Frame>(bytes, core::kEngineLevel);
}

}  // namespace fettle::wire
