// The files of lib/api/page/, built into the program by page_files.cmake. This header includes
// little, so that a change of the page compiles quickly.
#pragma once

#include <span>
#include <string_view>

namespace fettle::api {

struct PageFile {
  std::string_view name;  // without a folder
  std::string_view text;
};

std::span<const PageFile> page_files();

}  // namespace fettle::api
