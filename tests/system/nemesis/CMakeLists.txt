# The nemesis (README.md): what it preloads, its parts' tests, and a short run. A sanitizer's
# runtime must come before anything preloaded.
if(FETTLE_SANITIZE)
  return()
endif()
add_library(fettle-clock-shim SHARED clock_shim.cc)
target_link_libraries(fettle-clock-shim PRIVATE fettle_options ${CMAKE_DL_LIBS})
set_target_properties(fettle-clock-shim PROPERTIES
  LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/lib)

fettle_node_test(nemesis_parts parts.test.js LABELS nemesis)
# Three minutes, or FETTLE_NEMESIS_MINUTES. It waits more than it works and measures nothing that is
# judged, so it runs beside others; COST starts it first.
add_test(NAME nemesis_short COMMAND ${CMAKE_SOURCE_DIR}/tests/support/needs_root.sh
  ${CMAKE_CURRENT_SOURCE_DIR}/nemesis.sh --members 3 --output json)
set_tests_properties(nemesis_short PROPERTIES LABELS nemesis TIMEOUT 900 COST 1000 SKIP_RETURN_CODE 77
  ENVIRONMENT "FETTLE_BIN_DIR=${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
fettle_slow(nemesis_parts nemesis_short)
