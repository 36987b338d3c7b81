fettle_test(tidy_test SOURCES rules.cc test_names_test.cc tidy_test.cc)
target_include_directories(tidy_test PRIVATE ${CMAKE_SOURCE_DIR}/tests/repo)
