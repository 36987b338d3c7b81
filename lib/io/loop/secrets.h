// Random secrets and hashes, as hexadecimal text.
#pragma once

#include <string>
#include <string_view>

namespace fettle::io {

std::string random_hex(std::size_t bytes);
std::string sha256_hex(std::string_view bytes);

/// `fettle_SECRET`, or `fettle_SECRET_PIN`. The pin is the hash of the CA's key, so a client needs
/// no file to know the right server.
std::string make_token(const std::string& pin);
/// Empty: the token has none.
std::string pin_of_token(std::string_view token);

}  // namespace fettle::io
