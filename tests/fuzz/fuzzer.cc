// The entry points of libFuzzer, which leaves flags with two dashes to us:
//   --list                           prints the names of the targets
//   --target=NAME [--seeds-to=DIR]   chooses the target, and writes its seeds into a corpus
#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <fstream>
#include <iostream>

#include "core/state/codec.h"
#include "tests/fuzz/targets.h"
#include "tests/support/by_chance.h"

namespace {

using fettle::fuzz::Target;
using fettle::fuzz::targets;

const Target* chosen = nullptr;

std::string value_of(std::span<char*> arguments, std::string_view flag) {
  for (const std::string_view argument : arguments) {
    if (argument.starts_with(flag)) return std::string(argument.substr(flag.size()));
  }
  return "";
}

/// An input of `commands` with some fields of its last command changed. Mutations of bytes rarely
/// give an extreme number, a longer list or another valid name. Empty: the entry cannot be read.
std::string with_changed_fields(std::string_view input, fettle::Rng& rng) {
  using fettle::fuzz::kEntrySeparator;
  static const std::vector<std::string> kNames{
      "a",      "b",    "c",       "chat",     "m1",    "m2",  "m3", "i-m1", "edge",
      "oncall", "heal", "chat-v2", "kill-one", "patch", "vip", "7",  "ann",  "${node.name}"};
  const std::size_t separator = input.rfind(kEntrySeparator);
  const std::size_t last = separator == std::string_view::npos
                               ? std::min<std::size_t>(2, input.size())
                               : separator + kEntrySeparator.size();
  auto entry = fettle::core::decode_entry(input.substr(last));
  if (!entry) return "";
  fettle::ByChance change(rng, rng.chance(50) ? 1 : 15, kNames);
  change(entry->command);
  return std::string(input.substr(0, last)) + encode_entry(*entry);
}

}  // namespace

// Stack traces get their names from binutils, because Debian's clang comes without its symbolizer.
// NOLINTBEGIN(bugprone-reserved-identifier): the sanitizers choose these names
extern "C" const char* __asan_default_options() {
  return "external_symbolizer_path=/usr/bin/addr2line";
}
extern "C" const char* __ubsan_default_options() { return "print_stacktrace=1"; }
// NOLINTEND(bugprone-reserved-identifier)

extern "C" int LLVMFuzzerInitialize(int* argc, char*** argv) {
  const std::span<char*> arguments(*argv, static_cast<std::size_t>(*argc));
  if (std::ranges::count(arguments, std::string_view("--list")) > 0) {
    for (const Target& target : targets()) std::cout << target.name << '\n';
    std::exit(0);
  }
  const std::string name = value_of(arguments, "--target=");
  const auto found = std::ranges::find(targets(), name, &Target::name);
  if (found == targets().end()) {
    std::cerr << "fettle-fuzz: no target '" << name << "': give --target=NAME, one of --list\n";
    std::exit(2);
  }
  chosen = &*found;
  const std::string corpus = value_of(arguments, "--seeds-to=");
  if (corpus.empty()) return 0;
  const std::string prefix = corpus + "/seed-";
  for (const auto& [file, seed] : seeds_of(*chosen)) {
    if (std::ofstream(prefix + file, std::ios::binary) << seed) continue;
    std::cerr << "fettle-fuzz: cannot write " << prefix << file << '\n';
    std::exit(2);
  }
  return 0;
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  chosen->run({reinterpret_cast<const char*>(data), size});
  return 0;
}

extern "C" std::size_t LLVMFuzzerMutate(std::uint8_t* data, std::size_t size, std::size_t size_max);

extern "C" std::size_t LLVMFuzzerCustomMutator(std::uint8_t* data, std::size_t size,
                                               std::size_t size_max, unsigned int seed) {
  fettle::Rng rng(seed);
  const std::string changed = chosen->name == "commands" && rng.chance(50)
                                  ? with_changed_fields({reinterpret_cast<char*>(data), size}, rng)
                                  : "";
  if (changed.empty() || changed.size() > size_max) return LLVMFuzzerMutate(data, size, size_max);
  std::ranges::copy(changed, data);
  return changed.size();
}
