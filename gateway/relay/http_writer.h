// HTTP/1.1 as the gateway writes it. Each function appends to `out`. No I/O.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "gateway/rules/http.h"

namespace fettle::gateway {

inline constexpr std::string_view kLastChunk = "0\r\n\r\n";

/// `length`: nothing means chunks.
void write_request(const RequestHead& head, std::string_view host,
                   std::optional<std::uint64_t> length, std::string& out);
/// `connection`: the value of that header; empty: none.
void write_response(const ResponseHead& head, bool chunked, std::string_view connection,
                    std::string& out);
/// The line before a chunk.
void write_chunk_size(std::size_t size, std::string& out);
/// Nothing for no bytes.
void write_chunk(std::string_view bytes, std::string& out);

}  // namespace fettle::gateway
