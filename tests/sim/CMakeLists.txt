# fettle-sim: the pure parts once more, with planted defects that can be switched on by name, and
# optimised under every preset so that a thousand seeds are quick.
fettle_mutant_library(core lib/core)
fettle_mutant_library(raft lib/raft)
fettle_mutant_library(group lib/group)
fettle_mutant_library(gateway gateway)
target_link_libraries(fettle_group_mutants PUBLIC fettle_core_mutants fettle_raft_mutants)
target_link_libraries(fettle_gateway_mutants PUBLIC fettle_core_mutants nlohmann_json::nlohmann_json)

# The cases of --profile traffic are the benchmark's own.
set(bench_traffic ${CMAKE_SOURCE_DIR}/tests/bench/traffic)
add_custom_command(OUTPUT llm_case_list.cc
  COMMAND ${FETTLE_NODE} ${CMAKE_CURRENT_SOURCE_DIR}/noise/llm_cases.js > llm_case_list.cc
  DEPENDS noise/llm_cases.js ${bench_traffic}/cases.js ${bench_traffic}/shapes.json)

file(GLOB noise_sources CONFIGURE_DEPENDS noise/*.cc)
list(FILTER noise_sources EXCLUDE REGEX "_test\\.cc$")
list(APPEND noise_sources ${CMAKE_CURRENT_BINARY_DIR}/llm_case_list.cc)
add_library(fettle_noise OBJECT ${noise_sources})
target_link_libraries(fettle_noise PRIVATE fettle_core_mutants)

file(GLOB fleets_sources CONFIGURE_DEPENDS fleets/*.cc)
foreach(file drain_deadlines repair_outlook service_list status_reader)
  list(APPEND fleets_sources ${CMAKE_SOURCE_DIR}/directors/gateway/${file}.cc)
endforeach()
add_library(fettle_fleets OBJECT ${fleets_sources})
target_link_libraries(fettle_fleets PRIVATE fettle_gateway_mutants)

file(GLOB sim_sources CONFIGURE_DEPENDS *.cc)
set(borrowed directors/haproxy_log.cc directors/request_lines.cc
  tests/store/fault_vfs.cc tests/store/platter.cc
  tests/support/linearizability.cc tests/support/raft_invariants.cc)
list(TRANSFORM borrowed PREPEND ${CMAKE_SOURCE_DIR}/)
set_source_files_properties(main.cc ${borrowed} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
add_executable(fettle-sim ${sim_sources} ${borrowed}
  $<TARGET_OBJECTS:fettle_noise> $<TARGET_OBJECTS:fettle_fleets> $<TARGET_OBJECTS:fettle_spec>
  $<TARGET_OBJECTS:fettle_store>)
target_link_libraries(fettle-sim PRIVATE fettle_group_mutants fettle_gateway_mutants
  CLI11::CLI11 nlohmann_json::nlohmann_json SQLite3::SQLite3 fettle::yaml)
# The linker takes the first copy of a template, and those of fettle_spec are less optimised.
target_link_options(fettle-sim PRIVATE
  LINKER:--whole-archive,$<TARGET_FILE:fettle_core_mutants>,--no-whole-archive)

set(optimised $<$<CONFIG:Debug>:-O1>)
string(REPLACE ${CMAKE_SOURCE_DIR} ${FETTLE_MUTANT_COPY} state_headers "${FETTLE_STATE_HEADERS}")
fettle_precompile(fettle_sim_headers ${state_headers} INCLUDES ${FETTLE_MUTANT_INCLUDES})
target_link_libraries(fettle_sim_headers PRIVATE fettle_mutant_options)
target_compile_options(fettle_sim_headers PRIVATE ${optimised})
foreach(target fettle_core_mutants fettle_raft_mutants fettle_group_mutants fettle_gateway_mutants
        fettle_noise fettle_fleets fettle-sim)
  target_compile_options(${target} PRIVATE ${optimised})
  target_precompile_headers(${target} REUSE_FROM fettle_sim_headers)
endforeach()
foreach(target fettle_gateway_mutants fettle_fleets)
  fettle_together(${target})
endforeach()
set_target_properties(fettle_core_mutants fettle_raft_mutants fettle_group_mutants fettle_gateway_mutants
  PROPERTIES EXPORT_COMPILE_COMMANDS OFF) # or lint checks each file twice
# It only parses arguments and prints, with headers that are slow to optimise. A release build still
# optimises it, because the linker takes its copies of inline functions for the whole program.
set_source_files_properties(main.cc PROPERTIES
  COMPILE_OPTIONS $<$<CONFIG:Debug>:-O0> SKIP_PRECOMPILE_HEADERS ON)
fettle_slow(fettle-sim)

# fettle-sim-plain: the simulator on the libraries that are shipped, so without planted defects. It runs
# slowly in a debug build, but ./dev test does not have to compile the core a second time for it.
add_library(fettle_noise_plain OBJECT ${noise_sources})
add_library(fettle_fleets_plain OBJECT ${fleets_sources})
# Under this other name, main.cc is free of the properties above.
file(CONFIGURE OUTPUT plain_main.cc CONTENT "#include \"tests/sim/main.cc\"\n")
list(REMOVE_ITEM sim_sources ${CMAKE_CURRENT_SOURCE_DIR}/main.cc)
add_executable(fettle-sim-plain ${sim_sources} ${CMAKE_CURRENT_BINARY_DIR}/plain_main.cc ${borrowed}
  $<TARGET_OBJECTS:fettle_noise_plain> $<TARGET_OBJECTS:fettle_fleets_plain>)
foreach(target fettle_noise_plain fettle_fleets_plain fettle-sim-plain)
  target_link_libraries(${target} PRIVATE
    fettle_group fettle_gateway_rules fettle_spec fettle_store CLI11::CLI11 nlohmann_json::nlohmann_json)
  target_precompile_headers(${target} REUSE_FROM fettle_state_headers)
  fettle_together(${target})
  set_target_properties(${target} PROPERTIES EXPORT_COMPILE_COMMANDS OFF) # or lint checks each file twice
endforeach()

# Tests the model of LLM traffic, and not the judges.
fettle_test(sim_traffic_model_test
  SOURCES noise/traffic_model_test.cc $<TARGET_OBJECTS:fettle_noise_plain>
    ${CMAKE_SOURCE_DIR}/directors/haproxy_log.cc ${CMAKE_SOURCE_DIR}/directors/request_lines.cc
  LINKS fettle_core fettle_spec)

# fettle_sim_test(NAME ARGUMENTS ...): a slow test that runs fettle-sim.
function(fettle_sim_test name)
  add_test(NAME ${name} COMMAND fettle-sim --output json ${ARGN})
  set_tests_properties(${name} PROPERTIES LABELS sim TIMEOUT 6000)
  fettle_slow(${name})
endfunction()

foreach(profile default fifo membership snapshots transfer slow_client dead_for_ever clients leases
        lost_members spec_changes levels disks kills stalls agents witnesses odd_one founding recovery
        diversions leaderless)
  set(seeds 30)
  if(profile STREQUAL default)
    set(seeds 100)
  endif()
  if(FETTLE_SEEDS)
    set(seeds ${FETTLE_SEEDS})
  endif()
  add_test(NAME sim_${profile} COMMAND fettle-sim-plain --output json --profile ${profile} --seeds 2)
  set_tests_properties(sim_${profile} PROPERTIES LABELS sim TIMEOUT 600)
  fettle_sim_test(sim_${profile}_more --profile ${profile} --seeds ${seeds})
endforeach()

# Fleets behind the gateway. The pooled checks of each engine and traffic need 1,000 seeds.
set(seeds 1000)
if(FETTLE_SEEDS)
  set(seeds ${FETTLE_SEEDS})
endif()
add_test(NAME sim_fleets COMMAND fettle-sim-plain --output json --profile fleets --seeds 50)
set_tests_properties(sim_fleets PROPERTIES LABELS sim TIMEOUT 900 COST 100)
fettle_sim_test(sim_fleets_more --profile fleets --seeds ${seeds})
add_test(NAME sim_parts COMMAND fettle-sim-plain --output json --profile parts --seeds 20)
set_tests_properties(sim_parts PROPERTIES LABELS sim TIMEOUT 900)
fettle_sim_test(sim_parts_more --profile parts --seeds ${seeds})

# Playbooks that stop nodes. The same checks must find that level 5 stops nodes during a freeze.
add_test(NAME sim_triggers COMMAND fettle-sim-plain --output json --profile triggers --seeds 20)
add_test(NAME sim_triggers_level_5 COMMAND fettle-sim-plain --profile triggers --seeds 20 --level 5)
set_tests_properties(sim_triggers sim_triggers_level_5 PROPERTIES LABELS sim TIMEOUT 600)
set_tests_properties(sim_triggers_level_5 PROPERTIES PASS_REGULAR_EXPRESSION "during a freeze")
fettle_sim_test(sim_triggers_more --profile triggers --seeds ${seeds})

# Busy fleets: a seed is a node-day, and takes some seconds.
set(node_days 15)
if(FETTLE_SEEDS)
  set(node_days 1100)
endif()
fettle_sim_test(sim_noise --profile noise --seeds 2)
math(EXPR other_days "${node_days} - 2")
fettle_sim_test(sim_noise_more --profile noise --first-seed 3 --seeds ${other_days})
set_tests_properties(sim_noise_more PROPERTIES TIMEOUT 14400) # 1,100 take up to 160 minutes of one core

# Below its fleet's capacity a healthy node is hardly ever `degraded`.
foreach(load 0.5 0.8)
  set(steady --profile noise --load ${load} --degraded-max 2)
  fettle_sim_test(sim_noise_steady_${load} ${steady} --seeds 2)
  fettle_sim_test(sim_noise_steady_${load}_more ${steady} --first-seed 3 --seeds 6)
endforeach()

# LLM traffic: healthy fleets for an hour and from a cold start, and each fault.
fettle_sim_test(sim_traffic --profile traffic --seeds 4)
fettle_sim_test(sim_traffic_cold --profile traffic --minutes 4 --seeds 24)
foreach(fault hang keepalive slow garbage errors)
  fettle_sim_test(sim_traffic_${fault} --profile traffic --case chat/equal --fault ${fault} --seeds 24)
  add_test(NAME sim_fault_${fault}
    COMMAND fettle-sim-plain --output json --profile traffic --case chat/equal --fault ${fault} --seeds 1)
  set_tests_properties(sim_fault_${fault} PROPERTIES LABELS sim TIMEOUT 600)
endforeach()
