#include "directors/nginx/config.h"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "base/text.h"
#include "io/loop/files.h"

namespace fettle::directors::nginx {
namespace {

bool is_blank(char c) { return c == ' ' || c == '\t' || c == '\r' || c == '\n'; }

/// Follows ngx_conf_read_token(): a `#` or `}` inside a word belongs to the word.
class ConfigParser {
 public:
  ConfigParser(std::string_view text, std::string file) : text_(text), file_(std::move(file)) {}

  // NOLINTNEXTLINE(misc-no-recursion): kConfigDepthMax bounds it
  Result<Directives> block(std::size_t depth) {
    if (depth > kConfigDepthMax) return error("blocks are nested too deeply");
    Directives directives;
    for (skip_blanks(); at_ < text_.size() && text_[at_] != '}'; skip_blanks()) {
      FETTLE_TRY(Directive one, head());
      if (one.is_block && one.name.ends_with("_by_lua_block")) {
        FETTLE_CHECK(skip_lua());
      } else if (one.is_block) {
        FETTLE_TRY(one.block, block(depth + 1));
      }
      one.end = at_;
      directives.push_back(std::move(one));
    }
    const bool closed = at_ < text_.size();
    if (closed != (depth > 0)) return error(closed ? "unexpected }" : "a } is missing");
    if (closed) ++at_;
    return directives;
  }

 private:
  std::size_t line() {
    for (; counted_ < std::min(at_, text_.size()); ++counted_) {
      if (text_[counted_] == '\n') ++line_;
    }
    return line_;
  }

  std::unexpected<Error> error(const std::string& what) {
    return fail(Code::Invalid, file_ + ":" + std::to_string(line()) + ": " + what);
  }

  void skip_to(std::string_view end) { at_ = std::min(text_.find(end, at_), text_.size()); }

  void skip_blanks() {
    while (at_ < text_.size() && (is_blank(text_[at_]) || text_[at_] == '#')) {
      text_[at_] == '#' ? skip_to("\n") : void(++at_);
    }
  }

  /// A directive up to its `;` or `{`.
  Result<Directive> head() {
    Directive one;
    one.file = file_;
    one.line = line();
    one.begin = at_;
    for (; at_ < text_.size() && text_[at_] != ';' && text_[at_] != '{'; skip_blanks()) {
      if (text_[at_] == '}') return error("a ; is missing before }");
      FETTLE_TRY(Word next, word());
      one.arguments.push_back(std::move(next));
    }
    if (at_ == text_.size()) return error("a ; is missing at the end of the file");
    if (one.arguments.empty()) return error(std::string("unexpected ") + text_[at_]);
    one.is_block = text_[at_++] == '{';
    one.name = std::move(one.arguments.front().text);
    one.arguments.erase(one.arguments.begin());
    return one;
  }

  Result<Word> word() {
    Word result{.text = "", .begin = at_, .end = 0};
    const char quote = text_[at_] == '"' || text_[at_] == '\'' ? text_[at_++] : '\0';
    for (; at_ < text_.size(); ++at_) {
      const char c = text_[at_];
      const bool opens = c == '{' && !result.text.ends_with('$');
      if (quote != '\0' ? c == quote : is_blank(c) || c == ';' || opens) break;
      if (c == '\\' && at_ + 1 < text_.size()) {
        const char next = text_[++at_];
        if (next != '"' && next != '\'' && next != '\\') result.text += c;
      }
      result.text += text_[at_];
    }
    if (quote != '\0' && at_ == text_.size()) return error("a quote is not closed");
    if (quote != '\0') ++at_;
    result.end = at_;
    return result;
  }

  /// Up to the `}` that closes the block. Braces in Lua's strings and comments do not count.
  Status skip_lua() {
    for (std::size_t open = 1; at_ < text_.size(); ++at_) {
      const std::string_view rest = text_.substr(at_);
      if (rest.starts_with("[[") || rest.starts_with("--[[")) {
        skip_to("]]");
      } else if (rest.starts_with("--")) {
        skip_to("\n");
      } else if (rest.front() == '"' || rest.front() == '\'') {
        FETTLE_CHECK(word());
        --at_;
      } else if (rest.front() == '{') {
        ++open;
      } else if (rest.front() == '}' && --open == 0) {
        ++at_;
        return {};
      }
    }
    return error("a } is missing");
  }

  std::string_view text_;
  std::string file_;
  std::size_t at_ = 0;
  std::size_t counted_ = 0;  // line_ is that of this offset
  std::size_t line_ = 1;
};

class ConfigReader {
 public:
  ConfigReader(std::string root, std::string folder)
      : root_(std::move(root)), folder_(std::move(folder)) {}

  // NOLINTNEXTLINE(misc-no-recursion): kConfigDepthMax bounds it
  Result<Directives> read(const std::string& path, std::size_t depth) {
    if (++files_ > kConfigFilesMax) return fail(Code::Invalid, "too many files are included");
    FETTLE_TRY(const std::string text, io::read_file(real_path(root_, path.substr(root_.size())),
                                                     kConfigBytesMax - bytes_));
    bytes_ += text.size();
    FETTLE_TRY(Directives parsed, parse_config(text, path));
    return expand(std::move(parsed), depth);
  }

 private:
  /// Each begins with the root.
  [[nodiscard]] std::vector<std::string> matches_of(const std::string& include) const {
    const std::string pattern = (include.starts_with('/') ? "" : folder_) + include;
    const std::size_t slash = pattern.rfind('/', pattern.find_first_of("*?"));
    if (root_.empty() || slash == std::string::npos) return io::glob(root_ + pattern);
    const std::string real = real_path(root_, pattern.substr(0, slash));
    std::vector<std::string> paths = io::glob(real + pattern.substr(slash));
    for (std::string& path : paths) path.replace(0, real.size(), root_ + pattern.substr(0, slash));
    return paths;
  }

  // NOLINTNEXTLINE(misc-no-recursion): kConfigDepthMax bounds it
  Result<Directives> expand(Directives directives, std::size_t depth) {
    Directives all;
    for (Directive& one : directives) {
      if (depth > kConfigDepthMax) return fail(Code::Invalid, one.place() + ": nested too deeply");
      if (one.name != "include" || one.arguments.size() != 1) {
        FETTLE_TRY(one.block, expand(std::move(one.block), depth + 1));
        all.push_back(std::move(one));
        continue;
      }
      for (const std::string& path : matches_of(one.first())) {
        auto included = read(path, depth + 1);
        if (!included && included.error().code != Code::Invalid) {
          return fail(Code::Invalid, one.place() + ": " + printable(included.error().what));
        }
        if (!included) return included;
        std::ranges::move(*included, std::back_inserter(all));
      }
    }
    return all;
  }

  std::string root_;
  std::string folder_;  // of the main file, with its slash
  std::size_t files_ = 0;
  std::size_t bytes_ = 0;
};

}  // namespace

Result<Directives> parse_config(std::string_view text, const std::string& file) {
  return ConfigParser(text, file).block(0);
}

std::string real_path(const std::string& root, const std::string& path) {
  if (root.empty()) return path;
  constexpr int kLinksMax = 40;
  std::string done;  // it has no link
  std::string rest = path + "/";
  for (int links = 0; !rest.empty();) {
    const std::string part = rest.substr(0, rest.find('/'));
    rest.erase(0, part.size() + 1);
    if (part == "..") done.erase(std::min(done.rfind('/'), done.size()));
    if (part.empty() || part == "." || part == "..") continue;
    std::string next = done;
    next.append("/").append(part);
    std::error_code is_no_link;
    const std::string target = std::filesystem::read_symlink(root + next, is_no_link);
    if (is_no_link) {
      done = std::move(next);
      continue;
    }
    if (++links > kLinksMax) return "";
    if (target.starts_with('/')) done.clear();
    rest.insert(0, target + "/");
  }
  return root + done;
}

Result<Directives> read_config(const std::string& path, const std::string& root) {
  return ConfigReader(root, path.substr(0, path.rfind('/') + 1)).read(root + path, 0);
}

const Directive* find_directive(const Directives& directives, std::string_view name) {
  const auto found = std::ranges::find(directives, name, &Directive::name);
  return found == directives.end() ? nullptr : &*found;
}

}  // namespace fettle::directors::nginx
