#include "cli/setup/edit/splice.h"

#include <algorithm>
#include <span>
#include <utility>

#include "base/text.h"

namespace fettle::cli::setup {
namespace {

std::string line_end_at(const std::string& text, std::size_t at) {
  std::size_t end = text.find('\n', at);
  if (end == std::string::npos) end = text.rfind('\n');
  return end != std::string::npos && end > 0 && text[end - 1] == '\r' ? "\r\n" : "\n";
}

bool begins_its_line(const std::string& text, std::size_t at) {
  return line_begin(text, at) + indentation_at(text, at).size() == at;
}

void sort_splices(std::vector<Splice>& splices) {
  std::ranges::stable_sort(splices, {},
                           [](const Splice& one) { return std::pair(one.begin, one.end); });
}

/// The bytes from `begin` up to `end`, with the sorted splices that lie in them.
std::string spliced_part(const std::string& text, std::size_t begin, std::size_t end,
                         std::span<const Splice> splices) {
  std::string part;
  for (const Splice& one : splices) {
    part.append(text, begin, one.begin - begin).append(one.text);
    begin = one.end;
  }
  return part.append(text, begin, end - begin);
}

void add_hunk(const std::string& text, std::size_t begin, std::size_t end,
              std::span<const Splice> splices, Words& diff) {
  Words gone = split(std::string_view(text).substr(begin, end - begin), "\r\n");
  Words added = split(spliced_part(text, begin, end, splices), "\r\n");
  while (!gone.empty() && !added.empty() && gone.back() == added.back()) {
    gone.pop_back();
    added.pop_back();
  }
  const auto line = std::ranges::count(std::string_view(text).substr(0, begin), '\n') + 1;
  diff.push_back("line " + std::to_string(line));
  for (const std::string& one : gone) diff.push_back("- " + one);
  for (const std::string& one : added) diff.push_back("+ " + one);
}

}  // namespace

std::string spliced(const std::string& text, std::vector<Splice> splices) {
  sort_splices(splices);
  return spliced_part(text, 0, text.size(), splices);
}

Words diff_of(const std::string& text, std::vector<Splice> splices) {
  sort_splices(splices);
  Words diff;
  for (auto first = splices.begin(); first != splices.end();) {
    std::size_t end = next_line(text, first->end);
    auto last = first + 1;
    for (; last != splices.end() && last->begin < end; ++last) end = next_line(text, last->end);
    add_hunk(text, line_begin(text, first->begin), end, {first, last}, diff);
    first = last;
  }
  return diff;
}

std::size_t line_begin(const std::string& text, std::size_t at) {
  return at == 0 ? 0 : text.rfind('\n', at - 1) + 1;
}

std::size_t next_line(const std::string& text, std::size_t at) {
  const std::size_t end = text.find('\n', at);
  return end == std::string::npos ? text.size() : end + 1;
}

std::string indentation_at(const std::string& text, std::size_t at) {
  const std::size_t begin = line_begin(text, at);
  return text.substr(begin, text.find_first_not_of(" \t", begin) - begin);
}

std::size_t next_token(const std::string& text, std::size_t at) {
  for (;;) {
    at = std::min(text.find_first_not_of(" \t\r\n", at), text.size());
    if (at == text.size() || text[at] != '#') return at;
    at = next_line(text, at);
  }
}

Splice lines_below(const std::string& text, std::size_t at, const std::string& indentation,
                   const Words& lines) {
  const std::string end = line_end_at(text, at);
  const std::string added = indentation + joined(lines, end + indentation);
  const std::size_t below = next_line(text, at);
  const bool is_open = text.find('\n', at) == std::string::npos;  // a last line without its end
  return {.begin = below, .end = below, .text = is_open ? end + added : added + end};
}

Splice into_block(const std::string& text, std::size_t at, const Words& directives) {
  const std::size_t inside = std::min(next_token(text, at) + 1, text.size());
  const std::size_t first = next_token(text, inside);
  if (first >= next_line(text, inside)) {
    return lines_below(text, inside, indentation_at(text, first), directives);
  }
  Words plain = directives;  // a comment would hide the rest of the line
  std::erase_if(plain, [](const std::string& one) { return one.starts_with('#'); });
  return {.begin = inside, .end = inside, .text = " " + joined(plain, " ")};
}

Splice before_directive(const std::string& text, std::size_t at, const std::string& directive) {
  const std::string gap =
      begins_its_line(text, at) ? line_end_at(text, at) + indentation_at(text, at) : " ";
  return {.begin = at, .end = at, .text = directive + gap};
}

Splice without_directive(const std::string& text, std::size_t begin, std::size_t end) {
  const std::size_t below = next_line(text, end);
  const bool alone =
      begins_its_line(text, begin) && text.find_first_not_of(" \t\r\n", end) >= below;
  return {.begin = alone ? line_begin(text, begin) : begin, .end = alone ? below : end, .text = ""};
}

}  // namespace fettle::cli::setup
