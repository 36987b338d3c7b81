#include "api/questions.h"

#include "base/bytes.h"
#include "core/state/codec.h"

namespace fettle::core {

/// The single looks stay on their host.
template <typename Archive>
void fields(Archive& ar, ProbeLooks& v) {
  ar(v.probe, v.detail);
}
template <typename Archive>
void fields(Archive& ar, NeededThings& v) {
  ar(v.receivers, v.programs, v.secrets, v.files, v.zones);
}

}  // namespace fettle::core

namespace fettle::api {

template <typename Archive>
void fields(Archive& ar, RequestsHeard& v) {
  ar(v.count, v.problem, v.mark);
}
template <typename Archive>
void fields(Archive& ar, Question& v) {
  ar(v.wants, v.path, v.query, v.whole, v.misses, v.heard, v.rtt_ms);
}
template <typename Archive>
void fields(Archive& ar, KvQuery& v) {
  ar(v.key, v.prefix);
}
template <typename Archive>
void fields(Archive& ar, KvRead& v) {
  ar(v.revision, v.values);
}
template <typename Archive>
void fields(Archive& ar, AppliedSpec& v) {
  ar(v.cluster, v.revision, v.spec);
}

std::string to_bytes(const Question& question) { return encode(question); }
std::string to_bytes(const KvQuery& query) { return encode(query); }
std::string to_bytes(const KvRead& read) { return encode(read); }
std::string to_bytes(const AppliedSpec& spec, std::uint32_t level) {
  return encode_tagged(spec, level);
}
std::string to_bytes(const core::NeededThings& needs) { return encode(needs); }

Result<Question> question_in(std::string_view bytes) {
  constexpr std::size_t kPathBytesMax = 16U * 1024;
  FETTLE_TRY(Question question, decode<Question>(bytes));
  if (question.path.size() > kPathBytesMax) return fail(Code::Invalid, "the path is too long");
  return question;
}

Result<KvQuery> kv_query_in(std::string_view bytes) { return decode<KvQuery>(bytes); }

Result<KvRead> kv_in(const Result<Rendered>& answer) {
  if (!answer) return std::unexpected(answer.error());
  FETTLE_TRY(KvRead read, decode<KvRead>(answer->bytes));
  read.stale_ms = answer->stale_ms;
  return read;
}

Result<AppliedSpec> spec_in(const Result<Rendered>& answer) {
  if (!answer) return std::unexpected(answer.error());
  return decode_tagged<AppliedSpec>(answer->bytes, core::kEngineLevel);
}

Result<core::NeededThings> needs_in(const Result<Rendered>& answer) {
  if (!answer) return std::unexpected(answer.error());
  return decode<core::NeededThings>(answer->bytes);
}

Result<std::string> bytes_in(Result<Rendered> answer) {
  if (!answer) return std::unexpected(answer.error());
  return std::move(answer->bytes);
}

}  // namespace fettle::api
