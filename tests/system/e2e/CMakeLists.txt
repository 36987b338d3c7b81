# Real processes: the built daemon, a real HAProxy, real model servers. Node's own test runner.
add_executable(fettle-stop-thread ${CMAKE_SOURCE_DIR}/tests/support/stop_thread.cc)
target_link_libraries(fettle-stop-thread PRIVATE fettle_options)
add_executable(fettle-delay-switch ${CMAKE_SOURCE_DIR}/tests/support/delay_switch.cc)
target_link_libraries(fettle-delay-switch PRIVATE fettle_options)
add_library(fettle-slow-sync SHARED ${CMAKE_SOURCE_DIR}/tests/support/slow_sync.cc)
target_link_libraries(fettle-slow-sync PRIVATE fettle_options ${CMAKE_DL_LIBS})
set_target_properties(fettle-slow-sync PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/lib)
file(GLOB stories CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.test.js)

# The files run in parallel; ports are claimed between processes (tests/support/js/ports.js). These run
# alone, because other tests on the same cores would spoil what they measure.
set(serial
  agents           # counts handshakes: no link may time out
  cut_off          # a node leaves traffic within 1 s
  director_faults  # a step ends within 2 s of its timeouts
  gateway_engines  # two real engines need both cores
  group_faults     # an alert arrives within 5 s, and a handover raises none
  late_reply       # over 100 requests in a window of 300 ms
  limping          # no election by timeout
  real_engines     # three vLLM servers need both cores
  receiver_faults  # an alert arrives within 5 s
  restart          # no request is lost under load
  soak             # detection times under load
  trial            # no request is lost under load
  trial_nginx      # likewise
  tutorial         # new requests succeed within 5 s of a power cut
  wan)             # round trips to within 15 ms

# ./dev test has no time for these. Every other file runs in it.
set(slow agents alertmanager_restart compaction containers cut_off director_faults
  divert_group drift files gateway_timeouts late_reply leases limping litellm_plugin long_response nginx_host no_leader one_slot
  other_balancers package page playbook_tests process real_engines receiver_faults restart setup_podman
  soak systemd trained_models trial_nginx tutorial tutorial_containers wan warning_signs ways)
list(APPEND slow disk_faults gateway_engines gateway_no_harm gateway_unit trial_gateway)
list(APPEND slow keepalived log_sources one_host_grows second_month two_boxes up_engines up_month up_trial up_unattended up_web_ui)
list(APPEND slow adopted_start compose_in_place gateway_real_routing own_servers same_host setup_compose setup_in_place stop_and_logs)

foreach(story ${stories})
  get_filename_component(name ${story} NAME_WE)
  # A sanitizer keeps freed memory, which is what the soak measures, its runtime does not start in the
  # service's sandbox, and it must come before anything preloaded.
  if(FETTLE_SANITIZE AND name MATCHES "^(adopted_start|compose_in_place|containers|cookbook|gateway_unit|heal|log_sources|nginx_host|one_host_grows|one_slot|process|proxy|restart|same_host|second_host|second_month|setup_haproxy|setup_compose|setup_in_place|setup_podman|soak|stop_and_logs|systemd|package|limping|sandbox|two_boxes|unit_kinds|up_month|up_trial|upgrade|ways|tutorial.*)$")
    continue()
  endif()
  set(alone "")
  if(name IN_LIST serial)
    set(alone SERIAL)
  endif()
  fettle_node_test(e2e_${name} ${story} ${alone})
  if(name IN_LIST slow)
    fettle_slow(e2e_${name})
  endif()
  if(name STREQUAL containers)
    fettle_node_test(e2e_containers_docker ${story} ENVIRONMENT FETTLE_RUNTIME=docker)
    fettle_slow(e2e_containers_docker)
  endif()
endforeach()

# quick_part(NAME regex): ./dev test runs these tests of a slow file, as e2e_NAME_quick. They run beside
# others, so they must measure no time.
function(quick_part name pattern)
  if(TEST e2e_${name})
    fettle_node_test(e2e_${name}_quick ${name}.test.js ONLY ${pattern})
  endif()
endfunction()
quick_part(agents "^a dead agent is committed as lost")
quick_part(containers "^a standby takes over")
quick_part(disk_faults "^on a full disk|^a member starts|^a damaged|disk that is full")
quick_part(files "^(a reload applies the files|with several voters a reload)")
quick_part(own_servers "^fastapi: it says")
quick_part(page "^a viewer signs in")
quick_part(playbook_tests "^a test that fails says")
quick_part(restart "^an operator's restart")
quick_part(same_host "^without Docker")
quick_part(two_boxes "^an agent's operator")
quick_part(up_trial "^a new command")
quick_part(up_unattended "^a stop outlasts|^failing starts|^two names|^status hides|^uninstall|^a new model|^a script|^no restart|^a removed folder")
quick_part(warning_signs "^the probe system|^a full disk")
quick_part(ways "^without Docker")

fettle_mostly_waits(e2e_two_boxes_quick e2e_unit_kinds)
set_tests_properties(e2e_up_command e2e_wrong_responses PROPERTIES COST 100) # long, so they start early

# The same tests at the engines of `./dev engines --newest`. Without those they are skipped.
foreach(name gateway_engines gateway_no_harm gateway_real_routing one_slot real_engines up_engines)
  if(TEST e2e_${name})
    fettle_node_test(e2e_${name}_newest ${name}.test.js SERIAL TIMEOUT 3000 ENVIRONMENT FETTLE_NEWEST=1)
    fettle_slow(e2e_${name}_newest)
  endif()
endforeach()

# These need a network of their own.
block()
  set(FETTLE_NODE ${CMAKE_SOURCE_DIR}/tests/engines/agents/run.sh)
  foreach(name agents cuts)
    fettle_node_test(e2e_turns_${name} ${CMAKE_SOURCE_DIR}/tests/engines/agents/${name}.test.js TIMEOUT 3000)
    fettle_slow(e2e_turns_${name})
    fettle_node_test(e2e_turns_${name}_newest ${CMAKE_SOURCE_DIR}/tests/engines/agents/${name}.test.js
      TIMEOUT 3000 ENVIRONMENT FETTLE_NEWEST=1)
    fettle_slow(e2e_turns_${name}_newest)
  endforeach()
  fettle_node_test(e2e_long_start ${CMAKE_SOURCE_DIR}/tests/engines/agents/long_start.test.js TIMEOUT 900)
  fettle_slow(e2e_long_start)
  fettle_node_test(e2e_gateway_transparent_isolated gateway_transparent.test.js)
  fettle_slow(e2e_gateway_transparent_isolated)
endblock()

# Members are killed in a playbook that waits for the node and gives its traffic back.
fettle_node_test(e2e_killed_moments_repair killed_moments.test.js ENVIRONMENT STEPS=out,one,well,two,back MOMENTS=20)
fettle_slow(e2e_killed_moments_repair)
# The report's times are within 2 s of the clients', also with 1,000 streams.
fettle_node_test(e2e_books_exact books.test.js SERIAL ENVIRONMENT RUNS=10 STREAMS=1000 WITHIN_MS=2000)
fettle_slow(e2e_books_exact)
if(TEST e2e_tutorial_containers) # two hosts, each with many steps
  set_tests_properties(e2e_second_month e2e_tutorial e2e_tutorial_containers e2e_ways PROPERTIES TIMEOUT 3000)
  set_tests_properties(e2e_same_host PROPERTIES TIMEOUT 7200) # six pairs of hosts, two at a time
endif()
set_tests_properties(e2e_gateway_engines e2e_up_engines PROPERTIES TIMEOUT 3000) # three engines, one after another
fettle_slow(fettle-slow-sync)
set_tests_properties(e2e_own_servers PROPERTIES TIMEOUT 6000) # six servers, one after another
set_tests_properties(e2e_gateway_real_routing PROPERTIES TIMEOUT 1200) # a restart takes five minutes
