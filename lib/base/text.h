// Text that others sent, on its way to a log or a terminal.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace fettle {

/// Holds a line break or another control character: ASCII's, or those that terminals take for them
/// in UTF-8 (U+0080 to U+009F).
bool has_control(std::string_view text);

/// Each control character as `\x1b`: whoever sent the text can neither forge a line of a log nor
/// steer a terminal.
std::string printable(std::string_view text);

/// `a, b, c`.
std::string joined(const std::vector<std::string>& words, std::string_view between = ", ");

/// `a, b, c, d and 3 more`.
std::string few(const std::vector<std::string>& words);
/// The same of `all` words, of which these are the first.
std::string few(const std::vector<std::string>& first, std::size_t all);

/// `Content-Type` as `content-type`; other letters than ASCII's stay as they are.
std::string lower_case(std::string text);

/// Its first `bytes_max` bytes, less what would be half a character of UTF-8.
std::string beginning(std::string text, std::size_t bytes_max);

/// The same, less what would be half a word. A word of more than 40 bytes may be cut, so that text
/// without spaces is not lost.
std::string first_words(const std::string& text, std::size_t bytes_max);
/// The same from its end.
std::string last_words(const std::string& text, std::size_t bytes_max);

/// The text, or its first words and `…`, in at most `bytes_max` bytes, which must be 3 or more.
std::string shortened(const std::string& text, std::size_t bytes_max);

/// `text` as a part of a URL's path or query (RFC 3986, 2.1).
std::string url_part(std::string_view text);

/// With a zero-width space in what chats take for a mention, such as `@everyone` or `<!here>`.
/// `vllm@chat.service` stays as it is.
std::string without_mentions(std::string_view text);

/// `text` as it stands between the quotes of a JSON string. A byte that is no UTF-8 becomes `?`.
std::string json_part(std::string_view text);

/// Each byte that is no UTF-8 becomes `?`.
std::string valid_utf8(std::string text);

/// The length of the UTF-8 character with which `text` begins; 0: it begins with none.
std::size_t character_size(std::string_view text);

}  // namespace fettle
