file(GLOB_RECURSE daemon_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cc)
list(REMOVE_ITEM daemon_sources ${CMAKE_CURRENT_SOURCE_DIR}/main.cc)
fettle_library(daemon
  SOURCES ${daemon_sources}
  LINKS fettle_group fettle_spec_edit fettle_io fettle_store fettle_directors fettle_probes
        fettle_actions fettle_alerts fettle_api fettle_migration)
target_compile_definitions(fettle_daemon PUBLIC FETTLE_VERSION="${PROJECT_VERSION}")
# Debian's shared spdlog and fmt do not run on RHEL 9, so this one file compiles both in.
set_source_files_properties(common/log_output.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON
  SKIP_PRECOMPILE_HEADERS ON COMPILE_DEFINITIONS "SPDLOG_FMT_EXTERNAL;FMT_HEADER_ONLY")

add_executable(fettled main.cc)
target_link_libraries(fettled PRIVATE fettle_daemon fettle_manual CLI11::CLI11)
target_precompile_headers(fettled REUSE_FROM fettle_state_headers)
