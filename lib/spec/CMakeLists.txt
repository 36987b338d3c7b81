file(GLOB spec_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cc)

# etc/engines/ becomes part of the programs: nothing needs to be installed for it.
file(GLOB engines CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/etc/engines/*.yaml)
set(built_in ${CMAKE_CURRENT_BINARY_DIR}/engine_files.cc)
add_custom_command(
  OUTPUT ${built_in}
  COMMAND ${CMAKE_COMMAND} "-DFILES=${engines}" -DTO=${built_in}
          -P ${CMAKE_CURRENT_SOURCE_DIR}/engine_files.cmake
  DEPENDS engine_files.cmake ${engines} VERBATIM)

fettle_library(spec SOURCES ${spec_sources} ${built_in} LINKS fettle_core fettle_base fettle::yaml)
fettle_library(spec_edit SOURCES edit/joining_host.cc edit/joining_parts.cc edit/new_service.cc
  edit/yaml_edit.cc LINKS fettle_spec)
