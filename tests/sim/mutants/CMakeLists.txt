# Whether the tests find each planted defect: ./dev mutants, which ./dev test --long runs.
fettle_node_test(mutant_substitutions substitutions.test.js LABELS sim TIMEOUT 60)

# The tests of the gateway's rules, with the same planted defects.
file(GLOB gateway_tests CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/tests/gateway/rules/*_test.cc)
add_executable(gateway_rules_mutants tests_main.cc ${gateway_tests})
target_link_libraries(gateway_rules_mutants PRIVATE fettle_gateway_mutants GTest::gtest)
set_target_properties(gateway_rules_mutants PROPERTIES EXPORT_COMPILE_COMMANDS OFF)
fettle_together(gateway_rules_mutants)
fettle_slow(gateway_rules_mutants)

# The test of the stop table. It is no story: it has no recording, and names the built-in playbooks.
add_executable(stop_table_mutants tests_main.cc ${CMAKE_SOURCE_DIR}/tests/core/repair/stop_table_test.cc
  ${CMAKE_SOURCE_DIR}/tests/core/repair/operator_stop_test.cc)
target_link_libraries(stop_table_mutants PRIVATE fettle_core_mutants GTest::gtest)
set_target_properties(stop_table_mutants PROPERTIES EXPORT_COMPILE_COMMANDS OFF)
fettle_slow(stop_table_mutants)
