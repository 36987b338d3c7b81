# How the programs are linked, so that one build runs on Debian 12, Ubuntu 22.04 and RHEL 9
# (docs/dev/dependencies.md).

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

add_library(link_shims OBJECT ${CMAKE_CURRENT_LIST_DIR}/link_shims.c)
target_compile_options(link_shims PRIVATE -Wall -Wextra $<$<BOOL:${FETTLE_WERROR}>:-Werror>)

# Libraries that differ between these systems, or that one of them lacks, are installed in this folder.
# The build tree has no such folder, so there the programs load the same files from the system.
set(FETTLE_PRIVATE_DIR lib/fettle)
set(FETTLE_PRIVATE_LIBRARIES libsqlite3.so.0 libuv.so.1 libwebsockets.so.17 libwebsockets-evlib_uv.so
  libyaml-cpp.so.0.7)

# fettle_portable(TARGET ...): programs that are installed.
function(fettle_portable)
  foreach(program IN LISTS ARGN)
    target_link_libraries(${program} PRIVATE link_shims)
    target_link_options(${program} PRIVATE -Wl,--export-dynamic-symbol=lws_plugins_init)
    set_target_properties(${program} PROPERTIES BUILD_WITH_INSTALL_RPATH ON
      INSTALL_RPATH "$ORIGIN/../${FETTLE_PRIVATE_DIR}")
  endforeach()
endfunction()
