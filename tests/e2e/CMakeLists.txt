# Real processes: the built daemon, a real HAProxy, real model servers. Node's own test runner.
find_program(FETTLE_NODE node REQUIRED)
add_executable(fettle-stop-thread support/stop_thread.cc)
target_link_libraries(fettle-stop-thread PRIVATE fettle_options)
add_executable(fettle-delay-switch support/delay_switch.cc)
target_link_libraries(fettle-delay-switch PRIVATE fettle_options)
add_library(fettle-slow-sync SHARED support/slow_sync.cc)
target_link_libraries(fettle-slow-sync PRIVATE fettle_options ${CMAKE_DL_LIBS})
set_target_properties(fettle-slow-sync PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/lib)
file(GLOB stories CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.test.js)
set(unmeasured
  access bad_input beside_figures detect drift exec files gray heal heal_figures isolation kv
  leases maintain manuals membership metrics monitoring no_leader package page page_model parts
  peer_faults playbook playbook_tests receivers release sandbox secrets standalone telling
  told_of_haproxy tutorial upgrade wrong_setups)
foreach(story ${stories})
  get_filename_component(name ${story} NAME_WE)
  # A sanitizer keeps freed memory, which is what the soak measures, its runtime does not start in the
  # service's sandbox, and it must come before anything preloaded.
  if(FETTLE_SANITIZE AND name MATCHES "^(heal|restart|rollout|soak|systemd|package|limping|sandbox|upgrade|tutorial)$")
    continue()
  endif()
  add_test(NAME e2e_${name} COMMAND ${FETTLE_NODE} --test ${story})
  # One at a time, for they measure; those that wait for what must happen, however long it takes,
  # run beside others. Ports are claimed between processes (tests/trial/lib/ports.js).
  set(serial ON)
  if(name IN_LIST unmeasured)
    set(serial OFF)
  endif()
  set_tests_properties(e2e_${name} PROPERTIES
    LABELS e2e TIMEOUT 300 RUN_SERIAL ${serial}
    ENVIRONMENT "FETTLE_BIN_DIR=${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
endforeach()
