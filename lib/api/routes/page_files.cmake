# Writes the files of page/ into a C++ file: cmake "-DFILES=a.js;b.css" -DTO=out.cc -P ...
set(entries "")
foreach(file ${FILES})
  file(READ ${file} text)
  get_filename_component(name ${file} NAME)
  string(APPEND entries "      {\"${name}\", R\"page_file(${text})page_file\"sv},\n")
endforeach()
file(WRITE ${TO} "// Made of lib/api/page/ by lib/api/routes/page_files.cmake.
#include \"api/routes/page_files.h\"

namespace fettle::api {

std::span<const PageFile> page_files() {
  using namespace std::string_view_literals;
  static constexpr PageFile kFiles[] = {
${entries}  };
  return kFiles;
}

}  // namespace fettle::api
")
