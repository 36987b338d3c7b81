// Revision: a spec as somebody applied it. Plain data; revisions.h has what becomes of it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/bytes.h"
#include "core/model/time.h"

namespace fettle::core {

struct Revision {
  std::uint64_t number = 0;
  std::string by;
  WallTime at;
  std::string spec;  // as bytes: who copies the state copies one text
};
inline constexpr std::size_t kRevisionsKept = 10;
inline constexpr std::size_t kRevisionsBytesMax = std::size_t{8} * 1024 * 1024;

template <typename Archive>
void fields(Archive& ar, Revision& v) {
  ar(v.number);
  prose(ar, v.by);
  ar(v.at, v.spec);
}

}  // namespace fettle::core
