# The checker is pure and also part of the simulator; fettle-linearizability reads a history.
add_library(fettle_linearizability STATIC ${CMAKE_SOURCE_DIR}/tests/support/linearizability.cc)
target_link_libraries(fettle_linearizability PUBLIC fettle_options fettle_base)
target_compile_options(fettle_linearizability PRIVATE -O2)  # a long history under every preset

add_executable(fettle-linearizability main.cc history.cc)
target_link_libraries(fettle-linearizability PRIVATE
  fettle_linearizability CLI11::CLI11 nlohmann_json::nlohmann_json)

fettle_test(linearizability_test
  SOURCES linearizability_test.cc random_history_test.cc history_test.cc history.cc
  LINKS fettle_linearizability nlohmann_json::nlohmann_json)
fettle_slow(fettle-linearizability)
