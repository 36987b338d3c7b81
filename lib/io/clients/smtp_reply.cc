#include "io/clients/smtp_reply.h"

#include <algorithm>

namespace fettle::io {

Result<std::optional<Reply>> take_reply(std::string& bytes) {
  Reply reply;
  std::size_t at = 0;
  for (std::size_t end = bytes.find('\n'); end < kReplyBytesMax; end = bytes.find('\n', at)) {
    std::string line = bytes.substr(at, end - at);
    if (line.ends_with('\r')) line.pop_back();
    at = end + 1;
    constexpr std::size_t kDigits = 3;
    const bool code =
        line.size() >= kDigits && std::all_of(line.begin(), line.begin() + kDigits,
                                              [](char c) { return c >= '0' && c <= '9'; });
    if (!code) return fail(Code::Invalid, "the server does not speak SMTP");
    reply.code = std::stoi(line.substr(0, kDigits));
    reply.lines.push_back(line.size() > kDigits ? line.substr(kDigits + 1) : "");
    if (line.size() > kDigits && line[kDigits] == '-') continue;
    bytes.erase(0, at);
    return reply;
  }
  if (bytes.size() > kReplyBytesMax) return fail(Code::Invalid, "the server does not speak SMTP");
  return std::nullopt;
}

}  // namespace fettle::io
