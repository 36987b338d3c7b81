#include "io/loop/secrets.h"

#include <openssl/rand.h>
#include <openssl/sha.h>

#include <algorithm>
#include <vector>

#include "base/check.h"

namespace fettle::io {
namespace {

std::string as_hex(const std::vector<unsigned char>& bytes) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string text;
  for (const unsigned byte : bytes) text += {kDigits[byte >> 4U], kDigits[byte & 15U]};
  return text;
}

}  // namespace

std::string random_hex(std::size_t bytes) {
  std::vector<unsigned char> random(bytes);
  FETTLE_ASSERT_MSG(RAND_bytes(random.data(), static_cast<int>(bytes)) == 1,
                    "the system gives random numbers");
  return as_hex(random);
}

std::string sha256_hex(std::string_view bytes) {
  std::vector<unsigned char> hash(SHA256_DIGEST_LENGTH);
  FETTLE_ASSERT(SHA256(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(),
                       hash.data()) != nullptr);
  return as_hex(hash);
}

std::string make_token(const std::string& pin) {
  constexpr std::size_t kSecretBytes = 20;
  return "fettle_" + random_hex(kSecretBytes) + (pin.empty() ? "" : "_" + pin);
}

std::string pin_of_token(std::string_view token) {
  return std::string(std::ranges::count(token, '_') == 2 ? token.substr(token.rfind('_') + 1) : "");
}

}  // namespace fettle::io
