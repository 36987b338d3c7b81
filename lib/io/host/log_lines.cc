#include "io/host/log_lines.h"

namespace fettle::io {

void LineSplitter::add(std::string_view bytes, const Take& take) {
  for (const char c : bytes) {
    if (c == '\n' || c == '\r') {
      if (!line_.empty()) take(line_);
      line_.clear();
      in_ = In::Text;
    } else if (c == '\x1b') {
      in_ = In::Escape;
    } else if (in_ != In::Text) {
      skip(c);
    } else {
      if (line_.size() == kLineBytesMax) {
        take(line_);
        line_.erase(0, kLineBytesMax - kOverlapBytes);
      }
      line_ += c;
    }
  }
}

void LineSplitter::finish(std::string_view bytes, const Take& take) {
  add(bytes, take);
  add("\n", take);
}

/// ECMA-48: `ESC [ 1;31 m`, `ESC ] text BEL`, and short ones such as `ESC ( B`.
void LineSplitter::skip(char c) {
  if (in_ == In::Escape && (c == '[' || c == ']')) {
    in_ = c == '[' ? In::Control : In::Command;
    return;
  }
  const char first_final = in_ == In::Escape ? '0' : '@';
  if (in_ == In::Command ? c == '\a' : c >= first_final) in_ = In::Text;
}

}  // namespace fettle::io
