# fettle-sim: the pure parts once more, with planted defects that can be switched on by name, and
# optimised under every preset so that a thousand seeds are quick.
file(GLOB_RECURSE core_sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/lib/core/*.cc)
file(GLOB raft_sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/lib/raft/*.cc)
file(GLOB group_sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/lib/group/*.cc)
file(GLOB store_sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/lib/store/*.cc)
add_library(fettle_core_mutants STATIC ${core_sources})
add_library(fettle_raft_mutants STATIC ${raft_sources})
add_library(fettle_group_mutants STATIC ${group_sources})
foreach(library fettle_core_mutants fettle_raft_mutants fettle_group_mutants)
  target_link_libraries(${library} PUBLIC fettle_options fettle_base)
  target_compile_definitions(${library} PUBLIC FETTLE_MUTANTS)
  target_compile_options(${library} PRIVATE -O2)
endforeach()

target_link_libraries(fettle_group_mutants PUBLIC fettle_core_mutants fettle_raft_mutants)

file(GLOB noise_sources CONFIGURE_DEPENDS noise/*.cc)
add_library(fettle_noise OBJECT ${noise_sources})
target_link_libraries(fettle_noise PRIVATE fettle_core_mutants)
target_compile_options(fettle_noise PRIVATE -O2)

file(GLOB sim_sources CONFIGURE_DEPENDS *.cc)
set(borrowed directors/haproxy_log.cc tests/store/fault_vfs.cc tests/store/platter.cc
  tests/support/linearizability.cc tests/support/raft_invariants.cc)
list(TRANSFORM borrowed PREPEND ${CMAKE_SOURCE_DIR}/)
list(APPEND borrowed ${store_sources})
set_source_files_properties(main.cc ${borrowed} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
add_executable(fettle-sim ${sim_sources} ${borrowed}
  $<TARGET_OBJECTS:fettle_noise> $<TARGET_OBJECTS:fettle_spec>)
target_link_libraries(fettle-sim PRIVATE
  fettle_group_mutants CLI11::CLI11 nlohmann_json::nlohmann_json SQLite::SQLite3 yaml-cpp)
target_compile_options(fettle-sim PRIVATE -O2)

# Some 700 seeds; ./dev test --long and ./dev sim run more.
foreach(profile default fifo membership snapshots transfer slow_client dead_for_ever clients leases
        lost_members spec_changes levels disks kills stalls agents witnesses odd_one founding recovery)
  set(seeds 30)
  if(profile STREQUAL default)
    set(seeds 100)
  endif()
  if(FETTLE_SEEDS)
    set(seeds ${FETTLE_SEEDS})
  endif()
  add_test(NAME sim_${profile}
    COMMAND fettle-sim --seeds ${seeds} --profile ${profile} --output json)
  set_tests_properties(sim_${profile} PROPERTIES LABELS sim TIMEOUT 3000)
endforeach()

# Busy fleets: a seed is a node-day, and takes some seconds.
set(node_days 15)
if(FETTLE_SEEDS)
  set(node_days 1100)
endif()
add_test(NAME sim_noise COMMAND fettle-sim --seeds ${node_days} --profile noise --output json)
set_tests_properties(sim_noise PROPERTIES LABELS sim TIMEOUT 6000)
