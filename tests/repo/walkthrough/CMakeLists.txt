# extending.md's worked examples, taken out of the page and built over the tree: what the new
# entries change (the tables of kinds) is compiled again, everything else is linked as it is.
set(overlay ${CMAKE_CURRENT_BINARY_DIR}/examples)
set(tables probes/kinds.inc actions/kinds.inc directors/kinds.inc alerts/kinds.inc)
set(code probes/banner.cc actions/port_open.cc directors/lines.cc alerts/mattermost.cc)
set(test tests/probes/banner_test.cc)
list(TRANSFORM tables PREPEND ${overlay}/ OUTPUT_VARIABLE overlay_tables)
list(TRANSFORM code PREPEND ${overlay}/ OUTPUT_VARIABLE overlay_code)
list(TRANSFORM tables PREPEND ${CMAKE_SOURCE_DIR}/ OUTPUT_VARIABLE source_tables)
add_custom_command(
  OUTPUT ${overlay_tables} ${overlay_code} ${overlay}/${test}
  COMMAND ${CMAKE_COMMAND} -DFROM=${CMAKE_SOURCE_DIR} -DTO=${overlay}
          "-DTABLES=${tables}" "-DCODE=${code};${test}" -P ${CMAKE_CURRENT_SOURCE_DIR}/extract.cmake
  DEPENDS extract.cmake ${CMAKE_SOURCE_DIR}/docs/dev/extending.md ${source_tables} VERBATIM)

add_library(walkthrough OBJECT ${overlay_tables} ${overlay_code} ${CMAKE_SOURCE_DIR}/lib/spec/kinds.cc
  ${CMAKE_SOURCE_DIR}/probes/registry.cc ${CMAKE_SOURCE_DIR}/actions/registry.cc
  ${CMAKE_SOURCE_DIR}/directors/registry.cc ${CMAKE_SOURCE_DIR}/alerts/registry.cc)
target_precompile_headers(walkthrough REUSE_FROM fettle_headers)
target_include_directories(walkthrough BEFORE PRIVATE ${overlay})
target_link_libraries(walkthrough PRIVATE fettle_options fettle_spec fettle_probes fettle_actions
  fettle_directors fettle_alerts)

fettle_test(walkthrough_kinds_test
  SOURCES ${overlay}/${test} examples_test.cc
          ${CMAKE_SOURCE_DIR}/tests/probes/contract_test.cc
          ${CMAKE_SOURCE_DIR}/tests/actions/contract_test.cc
          ${CMAKE_SOURCE_DIR}/tests/directors/contract_test.cc
          ${CMAKE_SOURCE_DIR}/tests/alerts/contract_test.cc
          $<TARGET_OBJECTS:walkthrough>
  LINKS fettle_probes fettle_actions fettle_directors fettle_alerts fettle_spec
  # The tests of their own folders run the contracts of the other kinds.
  ARGS --gtest_filter=Banner.*:Examples.*:*/banner:*/port_open:*/lines:*/mattermost)

add_executable(fettle-walkthrough $<TARGET_OBJECTS:fettle> $<TARGET_OBJECTS:walkthrough>)
target_link_libraries(fettle-walkthrough PRIVATE $<TARGET_PROPERTY:fettle,LINK_LIBRARIES> fettle_probes fettle_actions
  fettle_directors fettle_alerts)
add_test(NAME walkthrough_language
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/language.sh $<TARGET_FILE:fettle-walkthrough>
          $<TARGET_FILE:fettle>)
set_tests_properties(walkthrough_language PROPERTIES LABELS walkthrough TIMEOUT 60)
