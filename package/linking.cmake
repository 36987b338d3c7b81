# How the programs are linked. A build on Debian 12 is portable: it also runs on Ubuntu 22.04, RHEL 9 and
# later (docs/dev/dependencies.md). A build on another system uses that system's libraries.
option(FETTLE_PORTABLE "Make programs that also run on other systems; needs Debian 12" ${FETTLE_ON_DEBIAN_12})
if(NOT FETTLE_PORTABLE)
  add_library(fettle::curl ALIAS CURL::libcurl)
  add_library(fettle::yaml INTERFACE IMPORTED)
  target_link_libraries(fettle::yaml INTERFACE ${YAML_CPP_LIBRARIES})
  return()
endif()

# Debian's libcurl has symbol versions and RHEL's has none, so its loader would print a warning at
# each start. We link with an empty library that has libcurl's soname and no versions.
# List only functions of libcurl 7.76, which RHEL 9 has.
set(curl_functions easy_cleanup easy_getinfo easy_init easy_setopt easy_strerror multi_add_handle
  multi_cleanup multi_info_read multi_init multi_remove_handle multi_setopt multi_socket_action
  slist_append slist_free_all)
list(TRANSFORM curl_functions REPLACE ".+" "void curl_\\0(void) {}\n")
list(JOIN curl_functions "" curl_stub)
file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/curl_stub.c CONTENT "${curl_stub}")
add_library(curl_stub SHARED ${CMAKE_BINARY_DIR}/curl_stub.c)
set_target_properties(curl_stub PROPERTIES NO_SONAME ON LINK_OPTIONS -Wl,-soname,libcurl.so.4
  LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/lib)
target_include_directories(curl_stub SYSTEM INTERFACE ${CURL_INCLUDE_DIRS})
add_library(fettle::curl ALIAS curl_stub)

# The shared yaml-cpp would bring the host's libstdc++ beside our own, and throw exceptions between the two.
find_library(FETTLE_YAML_ARCHIVE libyaml-cpp.a REQUIRED)
add_library(fettle::yaml INTERFACE IMPORTED)
target_link_libraries(fettle::yaml INTERFACE ${FETTLE_YAML_ARCHIVE})

add_library(link_shims OBJECT ${CMAKE_CURRENT_LIST_DIR}/link_shims.c)
target_compile_options(link_shims PRIVATE -Wall -Wextra $<$<BOOL:${FETTLE_WERROR}>:-Werror>)

# Libraries that differ between these systems, or that one of them lacks, are installed in this folder.
# The build has the folder too, so that programs which were built in a Debian 12 tree run on its host.
set(FETTLE_PRIVATE_DIR lib/fettle)
foreach(name sqlite3 uv websockets websockets-evlib_uv)
  find_library(FETTLE_LIBRARY_${name} ${name} REQUIRED)
  execute_process(COMMAND objdump -p ${FETTLE_LIBRARY_${name}} OUTPUT_VARIABLE dump COMMAND_ERROR_IS_FATAL ANY)
  string(REGEX REPLACE ".*SONAME +([^\n]+).*" "\\1" soname "${dump}")
  cmake_path(REPLACE_FILENAME FETTLE_LIBRARY_${name} ${soname} OUTPUT_VARIABLE original)
  list(APPEND FETTLE_PRIVATE_ORIGINALS ${original})
  list(APPEND FETTLE_PRIVATE_COPIES ${CMAKE_BINARY_DIR}/${FETTLE_PRIVATE_DIR}/${soname})
endforeach()
# This runs in every build, because an updated package's files can be older than their copies. It must leave
# equal copies alone, as tests may be running. `install --compare` rewrites those whose original is a symlink.
add_custom_target(private_libraries VERBATIM
  COMMAND ${CMAKE_COMMAND} -E make_directory ${FETTLE_PRIVATE_DIR}
  COMMAND ${CMAKE_COMMAND} -E copy_if_different ${FETTLE_PRIVATE_ORIGINALS} ${FETTLE_PRIVATE_DIR})

# The programs bring their own libstdc++, unless a sanitizer must intercept the shared one.
if(NOT FETTLE_SANITIZE)
  set(FETTLE_RUNTIME_OPTIONS -static-libstdc++ -static-libgcc)
  # conda-forge's GCC adds its own folder to the RUNPATH. Its built-in specs do not.
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    execute_process(COMMAND ${CMAKE_CXX_COMPILER} -dumpspecs OUTPUT_FILE ${CMAKE_BINARY_DIR}/builtin.specs
      COMMAND_ERROR_IS_FATAL ANY)
    list(APPEND FETTLE_RUNTIME_OPTIONS -specs=${CMAKE_BINARY_DIR}/builtin.specs)
  endif()
endif()

# fettle_portable(TARGET ...): programs that are installed.
function(fettle_portable)
  foreach(program IN LISTS ARGN)
    add_dependencies(${program} private_libraries)
    target_link_libraries(${program} PRIVATE link_shims)
    # Unlike Debian's linker, conda-forge's writes an RPATH by default, which would apply to the host's libraries too.
    target_link_options(${program} PRIVATE LINKER:--export-dynamic-symbol=lws_plugins_init,--enable-new-dtags
      ${FETTLE_RUNTIME_OPTIONS})
    set_target_properties(${program} PROPERTIES BUILD_WITH_INSTALL_RPATH ON
      INSTALL_RPATH "$ORIGIN/../${FETTLE_PRIVATE_DIR}")
  endforeach()
endfunction()
