// The commands that run llama.cpp's server.
#pragma once

#include <string_view>

namespace fettle {

/// True if a command that begins with these two words runs it: `llama-server`, also with a suffix
/// as in `llama-server-cuda`, `llama serve` with its alias `llama server`, or a router's `llama
/// serve-child`.
constexpr bool is_llama_server(std::string_view program, std::string_view argument) {
  const std::string_view name = program.substr(program.rfind('/') + 1);
  return name.starts_with("llama-server") ||
         (name == "llama" &&
          (argument == "serve" || argument == "server" || argument == "serve-child"));
}

}  // namespace fettle
