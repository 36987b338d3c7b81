#include "gateway/formats/token_run.h"

#include "gateway/formats/json_spans.h"

namespace fettle::gateway {
namespace {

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
bool finds_run(spans::Scanner& scan, const char* end, int depth) {
  constexpr std::string_view kKeys[] = {"choices", "output",    "message",           "content",
                                        "text",    "reasoning", "reasoning_content", "thinking"};
  if (scan.position() == end || depth == 0) return false;
  if (*scan.position() == '"') return ends_in_run(scan.value());
  bool found = false;
  if (*scan.position() == '[') {
    scan.items([&] { found |= finds_run(scan, end, depth - 1); });
  } else {
    scan.members([&](std::string_view key) {
      if (std::ranges::find(kKeys, key) != std::end(kKeys))
        found |= finds_run(scan, end, depth - 1);
    });
  }
  return found;
}

}  // namespace

bool has_text_that_ends_in_run(std::string_view response) {
  constexpr int kDepthMax = 6;
  spans::Scanner scan(response);
  return finds_run(scan, response.data() + response.size(), kDepthMax);
}

}  // namespace fettle::gateway
