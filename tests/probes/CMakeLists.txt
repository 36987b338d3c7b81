fettle_folder_test(probes_test LINKS fettle_probes fettle_spec)

# The tests that replay llama.cpp and Ollama, with the captures of their newest releases.
add_test(NAME probes_test_newest COMMAND probes_test --gtest_filter=Engines.*:Canary*:ResultCheck*
  WORKING_DIRECTORY ${CMAKE_SOURCE_DIR})
set_tests_properties(probes_test_newest PROPERTIES LABELS unit TIMEOUT 900 COST 50 ENVIRONMENT FETTLE_NEWEST=1)
set_tests_properties(probes_test PROPERTIES COST 200) # long, so it starts early
