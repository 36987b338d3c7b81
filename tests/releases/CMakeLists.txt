# Today's programs against what earlier releases wrote (README.md). The member runs with the clock
# shim, and a sanitizer's runtime must come before anything preloaded.
if(FETTLE_SANITIZE)
  return()
endif()
add_test(NAME releases COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/isolated.sh
  ${FETTLE_NODE} --test ${CMAKE_CURRENT_SOURCE_DIR}/releases.test.js)
set_tests_properties(releases PROPERTIES LABELS e2e TIMEOUT 1200 SKIP_RETURN_CODE 77
  ENVIRONMENT "FETTLE_BIN_DIR=${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
fettle_mostly_waits(releases)
