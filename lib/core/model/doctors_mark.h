// `fettle doctor` marks the question that it sends through a director. The member beside that
// director looks for the mark in the log.
#pragma once

#include <string>
#include <string_view>

namespace fettle::core {

/// It stands in the query of the question, before the mark: a random number.
inline constexpr std::string_view kDoctorsMark = "fettle-doctor=";

/// The mark in a line of a director's log, or nothing.
inline std::string doctors_mark(std::string_view line) {
  const std::size_t begins = line.find(kDoctorsMark);
  if (begins == std::string_view::npos) return "";
  constexpr std::size_t kLengthMax = 20;
  const std::string_view rest = line.substr(begins + kDoctorsMark.size(), kLengthMax);
  return std::string(rest.substr(0, rest.find_first_not_of("0123456789")));
}

}  // namespace fettle::core
