#include "cli/setup/override/relocate.h"

#include <elf.h>

#include <cstring>
#include <optional>

namespace fettle::cli::setup {
namespace {

bool is_within(const std::string& bytes, std::uint64_t at, std::uint64_t size) {
  return at <= bytes.size() && size <= bytes.size() - at;
}

/// All zero if the file ends before.
template <typename Record>
Record elf_record_at(const std::string& bytes, std::uint64_t at) {
  Record record{};
  if (is_within(bytes, at, sizeof record)) std::memcpy(&record, &bytes[at], sizeof record);
  return record;
}

std::optional<Elf64_Phdr> elf_segment(const std::string& bytes, Elf64_Word type) {
  const auto file = elf_record_at<Elf64_Ehdr>(bytes, 0);
  if (!bytes.starts_with(ELFMAG) || file.e_ident[EI_CLASS] != ELFCLASS64) return std::nullopt;
  for (std::uint64_t i = 0; i < file.e_phnum; ++i) {
    const auto one = elf_record_at<Elf64_Phdr>(bytes, file.e_phoff + i * file.e_phentsize);
    if (one.p_type == type && is_within(bytes, one.p_offset, one.p_filesz)) return one;
  }
  return std::nullopt;
}

}  // namespace

Result<std::string> relocate_program(std::string& bytes, const std::string& loader) {
  const auto interpreter = elf_segment(bytes, PT_INTERP), dynamic = elf_segment(bytes, PT_DYNAMIC);
  if (!interpreter || !dynamic) return fail(Code::Invalid, "it is no 64-bit program of Linux");
  if (interpreter->p_filesz <= loader.size())
    return fail(Code::Invalid, "the path of its loader is shorter than " + loader);
  for (std::uint64_t at = 0; at < dynamic->p_filesz; at += sizeof(Elf64_Dyn)) {
    auto entry = elf_record_at<Elf64_Dyn>(bytes, dynamic->p_offset + at);
    if (entry.d_tag != DT_RUNPATH && entry.d_tag != DT_RPATH) continue;
    entry.d_tag = DT_RPATH;
    std::memcpy(&bytes[dynamic->p_offset + at], &entry, sizeof entry);
    const std::string former = bytes.substr(interpreter->p_offset, interpreter->p_filesz);
    bytes.replace(interpreter->p_offset, former.size(),
                  loader + std::string(former.size() - loader.size(), '\0'));
    return former.substr(0, former.find('\0'));
  }
  return fail(Code::Invalid, "it was built without FETTLE_PORTABLE; use one of Fettle's packages");
}

}  // namespace fettle::cli::setup
