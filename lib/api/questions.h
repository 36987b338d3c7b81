// Questions and their answers as bytes, for the way between two loops or two members. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "api/backend.h"
#include "core/repair/at_hand.h"

namespace fettle::api {

/// The spec in force, without its files.
struct AppliedSpec {
  std::string cluster;
  std::uint64_t revision = 0;
  core::Spec spec;
};

std::string to_bytes(const Question& question);
std::string to_bytes(const KvQuery& query);
Result<Question> question_in(std::string_view bytes);
Result<KvQuery> kv_query_in(std::string_view bytes);

std::string to_bytes(const KvRead& read);
std::string to_bytes(const AppliedSpec& spec, std::uint32_t level = core::kEngineLevel);
std::string to_bytes(const core::NeededThings& needs);
/// These pass on the error of a read that failed.
Result<KvRead> kv_in(const Result<Rendered>& answer);
Result<AppliedSpec> spec_in(const Result<Rendered>& answer);
Result<core::NeededThings> needs_in(const Result<Rendered>& answer);
Result<std::string> bytes_in(Result<Rendered> answer);

}  // namespace fettle::api
