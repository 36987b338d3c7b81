// TextKind: what a response's text looks like (gateway/formats/text_shape.h). A healthy engine can
// write each kind.
#pragma once

#include <cstdint>

namespace fettle::core {

enum class TextKind : std::uint8_t {
  Unknown,      // it is too short, or was not read
  Words,        // prose or code in Latin letters
  OtherScript,  // mostly other letters
  Signs,        // digits and punctuation, with hardly a letter
  Jumble        // its letters form no words, as in base64
};

}  // namespace fettle::core
