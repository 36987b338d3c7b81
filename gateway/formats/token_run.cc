#include "gateway/formats/token_run.h"

#include "gateway/formats/json_spans.h"
#include "gateway/formats/text_shape.h"

namespace fettle::gateway {
namespace {

constexpr int kTextDepthMax = 6;

bool ends_in_run(std::string_view value) {
  constexpr std::size_t kLength = TokenRun::kDoubtedAt;
  // NaN chooses the first token, which is this in most vocabularies.
  if (value.ends_with(R"(!!!!!!!!")")) return true;
  if (value.size() < kLength + 2) return false;
  const std::string_view tail = value.substr(value.size() - 1 - kLength, kLength);
  return tail.find_first_not_of(tail.front()) == std::string_view::npos &&
         TokenRun::is_symbols(tail);
}

/// Follows the members under which any API has a model's text.
bool finds_run(spans::Scanner& scan, const char* end, int depth, const auto& is_run) {
  constexpr std::string_view kKeys[] = {"choices",           "output",   "message",
                                        "content",           "text",     "reasoning",
                                        "reasoning_content", "thinking", "response"};
  if (scan.position() == end || depth == 0) return false;
  if (*scan.position() == '"') return is_run(scan.value());
  bool found = false;
  if (*scan.position() == '[') {
    scan.items([&] { found |= finds_run(scan, end, depth - 1, is_run); });
  } else {
    scan.members([&](std::string_view key) {
      if (std::ranges::find(kKeys, key) != std::end(kKeys))
        found |= finds_run(scan, end, depth - 1, is_run);
    });
  }
  return found;
}

}  // namespace

bool has_text_that_ends_in_run(std::string_view response) {
  spans::Scanner scan(response);
  return finds_run(scan, response.data() + response.size(), kTextDepthMax, ends_in_run);
}

bool ends_in_loop(std::string_view text) {
  constexpr std::size_t kLoopBytesMin = 8, kLoopBytesMax = 256, kTimes = 4;
  if (text.size() < kLoopBytesMin) return false;
  const std::string_view tail =
      text.substr(text.size() - std::clamp(text.size() / 2, kLoopBytesMin, kLoopBytesMax));
  for (std::size_t period = 1; period * kTimes <= tail.size(); ++period) {
    if (tail.starts_with(tail.substr(period))) return true;
  }
  return false;
}

bool has_text_that_ends_in_loop(std::string_view response) {
  spans::Scanner scan(response);
  return finds_run(scan, response.data() + response.size(), kTextDepthMax,
                   [](std::string_view value) {
                     return value.size() > 2 && ends_in_loop(value.substr(1, value.size() - 2));
                   });
}

core::TextKind kind_of_text_in(std::string_view response) {
  std::string_view longest;
  spans::Scanner scan(response);
  finds_run(scan, response.data() + response.size(), kTextDepthMax, [&](std::string_view value) {
    if (value.size() > longest.size()) longest = value;
    return false;
  });
  return kind_of_text(spans::text_of(longest));
}

}  // namespace fettle::gateway
