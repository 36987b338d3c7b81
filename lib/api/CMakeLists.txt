file(GLOB_RECURSE api_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cc)
fettle_library(api SOURCES ${api_sources}
  LINKS fettle_io fettle_core fettle_spec nlohmann_json::nlohmann_json PkgConfig::websockets)

# The web page is part of the daemon. Its generated file is compiled alone, so a change is quick.
file(GLOB page CONFIGURE_DEPENDS page/*.html page/*.css page/*.js page/*.svg)
set(page_files ${CMAKE_CURRENT_BINARY_DIR}/page_files.cc)
add_custom_command(
  OUTPUT ${page_files}
  COMMAND ${CMAKE_COMMAND} "-DFILES=${page}" -DTO=${page_files}
          -P ${CMAKE_CURRENT_SOURCE_DIR}/routes/page_files.cmake
  DEPENDS routes/page_files.cmake ${page} VERBATIM)
set_source_files_properties(${page_files} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
target_sources(fettle_api PRIVATE ${page_files})
