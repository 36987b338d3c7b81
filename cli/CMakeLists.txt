file(GLOB cli_sources CONFIGURE_DEPENDS client/*.cc commands/*.cc)
fettle_library(cli SOURCES ${cli_sources}
  LINKS fettle_core fettle_spec fettle_migration fettle_io fettle_directors nlohmann_json::nlohmann_json)
add_subdirectory(setup)
add_subdirectory(up)
file(GLOB uninstall_sources CONFIGURE_DEPENDS uninstall/*.cc)
fettle_library(uninstall SOURCES ${uninstall_sources} LINKS fettle_up)

file(GLOB verbs CONFIGURE_DEPENDS verbs/*.cc)
add_executable(fettle main.cc ${verbs})
fettle_together(fettle)
target_compile_definitions(fettle PRIVATE FETTLE_VERSION="${PROJECT_VERSION}")
target_link_libraries(fettle PRIVATE fettle_uninstall fettle_up fettle_setup fettle_cli fettle_manual CLI11::CLI11)
target_precompile_headers(fettle REUSE_FROM fettle_state_headers)
