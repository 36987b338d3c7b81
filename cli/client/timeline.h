// Timeline: the entries of an incident as `fettle incidents ID` shows them. Pure.
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

namespace fettle::cli {

/// An incident's `timeline` as rows of time, event and reason. A repeated entry has one row, with
/// its count: anywhere within one fault if it changes nothing, else only in direct succession. A
/// rule that blocks again counts as a repetition, and the row has its newest reason.
std::vector<std::vector<std::string>> folded_timeline(const nlohmann::ordered_json& timeline);

}  // namespace fettle::cli
