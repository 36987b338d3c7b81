#include "gateway/relay/http_writer.h"

#include <array>
#include <charconv>

namespace fettle::gateway {
namespace {

constexpr std::string_view kWebSocketHeaders = "Connection: Upgrade\r\nUpgrade: websocket\r\n";

void write_header(std::string_view name, std::string_view value, std::string& out) {
  out.append(name).append(": ").append(value).append("\r\n");
}

void write_headers(const Headers& headers, std::optional<std::uint64_t> length, bool chunked,
                   std::string& out) {
  for (const Header& header : headers) write_header(header.name, header.value, out);
  if (length) write_header("Content-Length", std::to_string(*length), out);
  if (chunked) write_header("Transfer-Encoding", "chunked", out);
  out += "\r\n";
}

}  // namespace

void write_request(const RequestHead& head, std::string_view host,
                   std::optional<std::uint64_t> length, std::string& out) {
  out.append(head.method).append(" ").append(head.target).append(" HTTP/1.1\r\n");
  write_header("Host", host, out);
  if (head.websocket) out += kWebSocketHeaders;
  const bool no_body = length == 0 && (head.method == "GET" || head.method == "HEAD");
  write_headers(head.headers, no_body ? std::nullopt : length, !length, out);
}

void write_response(const ResponseHead& head, bool chunked, std::string_view connection,
                    std::string& out) {
  const std::string_view ours = head.status == status::kOk ? "OK" : "Error";
  out.append("HTTP/1.1 ").append(std::to_string(head.status)).append(" ");
  out.append(head.reason.empty() ? ours : head.reason).append("\r\n");
  if (head.status == status::kSwitching) {
    out += kWebSocketHeaders;
    return write_headers(head.headers, std::nullopt, false, out);
  }
  if (!connection.empty()) write_header("Connection", connection, out);
  write_headers(head.headers, head.length, chunked, out);
}

void write_chunk_size(std::size_t size, std::string& out) {
  constexpr int kHex = 16;
  std::array<char, kHex> digits{};
  char* end = std::to_chars(digits.begin(), digits.end(), size, kHex).ptr;
  out.append(digits.begin(), end).append("\r\n");
}

void write_chunk(std::string_view bytes, std::string& out) {
  if (bytes.empty()) return;
  write_chunk_size(bytes.size(), out);
  out.append(bytes).append("\r\n");
}

}  // namespace fettle::gateway
