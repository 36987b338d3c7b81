fettle_library(cli
  SOURCES access.cc join.cc renew.cc
    client.cc commands.cc doctor.cc drills.cc init_tls.cc kv_commands.cc lock.cc member_commands.cc output.cc post_mortem.cc restart.cc
    rollouts.cc schema.cc slo.cc snapshot_commands.cc spec_commands.cc spec_files.cc tables.cc telling_commands.cc
    release.cc test_command.cc
  LINKS fettle_core fettle_spec fettle_io fettle_directors nlohmann_json::nlohmann_json)
add_subdirectory(setup)

file(GLOB verbs CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/verbs_*.cc)
add_executable(fettle main.cc ${verbs})
fettle_together(fettle)
target_compile_definitions(fettle PRIVATE FETTLE_VERSION="${PROJECT_VERSION}")
target_link_libraries(fettle PRIVATE fettle_setup fettle_cli fettle_manual CLI11::CLI11)
