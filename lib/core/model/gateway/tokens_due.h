// TokensDue: what the silence of one request means. Only the gateway can tell.
#pragma once

#include <chrono>
#include <cstdint>

namespace fettle::core {

/// A request is lost if its client leaves with nothing after this long.
inline constexpr std::chrono::seconds kUnservedAfter{30};
/// A request counts as dropped if it has had no byte for this long, and nothing explains that.
inline constexpr std::chrono::minutes kDroppedAfter{2};

enum class TokensDue : std::uint8_t {
  /// A healthy engine may be silent at any time: the request is not streamed, or has tools.
  Never,
  /// A stream without tools. Its first token may take any time, because its model may have to be
  /// loaded or it has a picture or a video.
  AfterFirst,
  /// A stream of text without tools, for the model that the node has just served.
  FromStart
};

}  // namespace fettle::core
