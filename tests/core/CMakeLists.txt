fettle_test(at_hand_test SOURCES repair/at_hand_test.cc detect/behind_test.cc LINKS fettle_core)
fettle_test(expression_test SOURCES model/expression_test.cc model/spec_keys_test.cc model/template_test.cc model/text_test.cc LINKS fettle_core)
fettle_test(urls_test SOURCES act/confidences_test.cc model/faults_test.cc model/ip_range_test.cc model/urls_test.cc LINKS fettle_core)
fettle_test(calendar_test SOURCES model/calendar_test.cc LINKS fettle_core)
fettle_test(ring_test SOURCES state/ring_test.cc LINKS fettle_core)
fettle_test(judge_test SOURCES detect/findings_test.cc detect/judge_test.cc detect/look_times_test.cc detect/signals_test.cc LINKS fettle_core)
fettle_test(evidence_test
  SOURCES detect/evidence_test.cc detect/evidence_peers_test.cc detect/gray_test.cc model/losses_test.cc
    detect/pending_requests_test.cc detect/user_requests_test.cc detect/versions_test.cc LINKS fettle_core)
fettle_test(executor_test SOURCES act/executor_test.cc LINKS fettle_core)

# The random test proves that it finds planted defects, so it compiles its own executor.
fettle_test(executor_random_test
  SOURCES act/executor_random_test.cc ${CMAKE_SOURCE_DIR}/lib/core/act/executor.cc LINKS fettle_base)
target_compile_definitions(executor_random_test PRIVATE FETTLE_MUTANTS)
fettle_test(engine_test SOURCES engine/contract_test.cc repair/drift_test.cc engine/engine_test.cc driver/news_test.cc repair/orders_test.cc LINKS fettle_core)
fettle_test(exec_run_story_test SOURCES repair/exec_run_story_test.cc LINKS fettle_core)
fettle_test(client_table_test SOURCES cluster/client_table_test.cc LINKS fettle_core)
fettle_test(counts_test SOURCES driver/counts_test.cc state/table_test.cc LINKS fettle_core)
fettle_test(runs_test SOURCES driver/foresight_test.cc repair/runs_test.cc LINKS fettle_core)
fettle_test(unit_work_test SOURCES act/unit_work_test.cc LINKS fettle_core)
fettle_test(duties_test SOURCES driver/contact_test.cc driver/duties_test.cc driver/hearing_test.cc act/host_clock_test.cc act/host_side_test.cc driver/reach_test.cc driver/relay_test.cc LINKS fettle_core)
fettle_test(any_command_test SOURCES engine/any_command_test.cc engine/usable_test.cc LINKS fettle_core)
fettle_test(mistakes_test SOURCES engine/mistakes_test.cc LINKS fettle_spec)
fettle_test(kv_test SOURCES cluster/kv_test.cc LINKS fettle_core)
fettle_test(level_test SOURCES cluster/level_test.cc LINKS fettle_core)
fettle_test(lease_test SOURCES cluster/lease_test.cc LINKS fettle_core)
fettle_test(slo_test SOURCES driver/lessons_test.cc health/slo_test.cc LINKS fettle_core)
fettle_test(liveness_test SOURCES health/liveness_test.cc LINKS fettle_core)
fettle_test(spec_files_test SOURCES repair/spec_files_test.cc LINKS fettle_core)
fettle_test(spec_changes_test SOURCES engine/spec_changes_test.cc LINKS fettle_core)
fettle_test(members_test SOURCES engine/members_test.cc LINKS fettle_core)
fettle_test(assignment_test SOURCES health/assignment_test.cc LINKS fettle_core)
fettle_test(snapshot_test SOURCES engine/snapshot_test.cc LINKS fettle_core)

# The stories of the engine's rules, and the same against the simulator's build of the core: --mutant
# NAME switches on a planted defect, and FETTLE_RENAME=SEED calls every action and own playbook
# something else.
set(story_sources cluster/access_test.cc
  health/canary_test.cc planned/drill_test.cc repair/entangled_test.cc paging/follow_up_test.cc health/hangs_test.cc repair/memory_test.cc repair/menders_test.cc
  paging/outbox_test.cc engine/recovery_test.cc engine/waking_test.cc
  paging/pages_test.cc paging/pages_later_test.cc repair/parts_test.cc
  repair/planned_test.cc health/quiet_test.cc repair/repair_test.cc repair/restart_test.cc engine/revisions_test.cc repair/rollback_test.cc planned/rollout_test.cc
  planned/rollout_trouble_test.cc paging/route_test.cc
  repair/rules_test.cc repair/rungs_test.cc engine/settle_test.cc repair/standby_test.cc cluster/state_hashes_test.cc planned/strategies_test.cc health/witness_test.cc)
fettle_test(rules_test SOURCES ${story_sources} LINKS fettle_core)
add_executable(core_stories_mutants stories_main.cc ${story_sources}
  repair/at_hand_test.cc cluster/client_table_test.cc engine/contract_test.cc repair/drift_test.cc driver/duties_test.cc engine/engine_test.cc
  driver/hearing_test.cc repair/exec_run_story_test.cc
  act/executor_test.cc act/host_clock_test.cc act/host_side_test.cc health/liveness_test.cc engine/members_test.cc driver/news_test.cc
  repair/orders_test.cc repair/runs_test.cc engine/spec_changes_test.cc repair/spec_files_test.cc engine/usable_test.cc)
target_link_libraries(core_stories_mutants PRIVATE fettle_core_mutants GTest::gtest)
foreach(seed 1 2 3)
  add_test(NAME engine_stories_renamed_${seed} COMMAND core_stories_mutants)
  set_tests_properties(engine_stories_renamed_${seed} PROPERTIES
    LABELS sim TIMEOUT 120 ENVIRONMENT FETTLE_RENAME=${seed})
endforeach()
add_test(NAME engine_stories_recorded COMMAND core_stories_mutants --gtest_brief=1
  --recorded ${CMAKE_CURRENT_SOURCE_DIR}/data/level2/stories.txt)
add_test(NAME engine_stories_level_1 COMMAND core_stories_mutants --gtest_brief=1
  --level 1 --recorded ${CMAKE_CURRENT_SOURCE_DIR}/data/level1/stories.txt)
set_tests_properties(engine_stories_recorded engine_stories_level_1 PROPERTIES LABELS sim TIMEOUT 300)
