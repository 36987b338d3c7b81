# The planted defects of table.json are those of the sources, and none of them is in what is shipped.
# Whether the tests find each: ./dev mutants, which ./dev test --long runs.
add_test(NAME mutants_not_shipped
  COMMAND ${FETTLE_NODE} ${CMAKE_CURRENT_SOURCE_DIR}/mutants.js --bin ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}
    --absent-from $<TARGET_FILE:fettled> --absent-from $<TARGET_FILE:fettle>
    --absent-from $<TARGET_FILE:fettle-gateway>)
set_tests_properties(mutants_not_shipped PROPERTIES LABELS sim TIMEOUT 60)
fettle_slow(mutants_not_shipped)

# The tests of the gateway's rules, with the same planted defects.
file(GLOB gateway_tests CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/tests/gateway/rules/*_test.cc)
add_executable(gateway_rules_mutants tests_main.cc ${gateway_tests})
target_link_libraries(gateway_rules_mutants PRIVATE fettle_gateway_mutants GTest::gtest)
set_target_properties(gateway_rules_mutants PROPERTIES EXPORT_COMPILE_COMMANDS OFF)
fettle_together(gateway_rules_mutants)
fettle_slow(gateway_rules_mutants)
