fettle_library(api
  SOURCES answers.cc discovery.cc doctor.cc drill_routes.cc events.cc exposition.cc foreseen_view.cc history_views.cc
    incoming.cc kv_changes.cc kv_routes.cc lease_routes.cc member_routes.cc metrics.cc node_details.cc rollout_routes.cc
    access_routes.cc access_views.cc entrance.cc gate.cc probe_causes.cc probe_findings.cc
    doctor_results.cc questions.cc reads.cc state_parts.cc
    routes.cc server.cc slo_views.cc spec_diff.cc spec_routes.cc streams.cc telling_routes.cc views.cc
  LINKS fettle_io fettle_core nlohmann_json::nlohmann_json PkgConfig::websockets)

# The web page is part of the daemon. Its generated file is compiled alone, so a change is quick.
file(GLOB page CONFIGURE_DEPENDS page/*.html page/*.css page/*.js page/*.svg)
set(page_files ${CMAKE_CURRENT_BINARY_DIR}/page_files.cc)
add_custom_command(
  OUTPUT ${page_files}
  COMMAND ${CMAKE_COMMAND} "-DFILES=${page}" -DTO=${page_files}
          -P ${CMAKE_CURRENT_SOURCE_DIR}/page_files.cmake
  DEPENDS page_files.cmake ${page} VERBATIM)
set_source_files_properties(${page_files} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
target_sources(fettle_api PRIVATE overview.cc page_routes.cc trends.cc ${page_files})
