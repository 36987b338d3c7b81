fettle_test(at_hand_test SOURCES at_hand_test.cc behind_test.cc LINKS fettle_core)
fettle_test(expression_test SOURCES expression_test.cc spec_keys_test.cc template_test.cc text_test.cc LINKS fettle_core)
fettle_test(urls_test SOURCES confidences_test.cc faults_test.cc ip_range_test.cc urls_test.cc LINKS fettle_core)
fettle_test(calendar_test SOURCES calendar_test.cc LINKS fettle_core)
fettle_test(ring_test SOURCES ring_test.cc LINKS fettle_core)
fettle_test(judge_test SOURCES findings_test.cc judge_test.cc look_times_test.cc signals_test.cc LINKS fettle_core)
fettle_test(evidence_test
  SOURCES evidence_test.cc evidence_peers_test.cc gray_test.cc losses_test.cc
    pending_requests_test.cc user_requests_test.cc versions_test.cc LINKS fettle_core)
fettle_test(executor_test SOURCES executor_test.cc LINKS fettle_core)

# The random test proves that it finds planted defects, so it compiles its own executor.
fettle_test(executor_random_test
  SOURCES executor_random_test.cc ${CMAKE_SOURCE_DIR}/lib/core/act/executor.cc LINKS fettle_base)
target_compile_definitions(executor_random_test PRIVATE FETTLE_MUTANTS)
fettle_test(engine_test SOURCES contract_test.cc drift_test.cc engine_test.cc news_test.cc orders_test.cc LINKS fettle_core)
fettle_test(exec_run_story_test SOURCES exec_run_story_test.cc LINKS fettle_core)
fettle_test(client_table_test SOURCES client_table_test.cc LINKS fettle_core)
fettle_test(counts_test SOURCES counts_test.cc table_test.cc LINKS fettle_core)
fettle_test(runs_test SOURCES foresight_test.cc runs_test.cc LINKS fettle_core)
fettle_test(unit_work_test SOURCES unit_work_test.cc LINKS fettle_core)
fettle_test(duties_test SOURCES contact_test.cc duties_test.cc hearing_test.cc host_clock_test.cc host_side_test.cc reach_test.cc relay_test.cc LINKS fettle_core)
fettle_test(any_command_test SOURCES any_command_test.cc usable_test.cc LINKS fettle_core)
fettle_test(mistakes_test SOURCES mistakes_test.cc LINKS fettle_spec)
fettle_test(kv_test SOURCES kv_test.cc LINKS fettle_core)
fettle_test(level_test SOURCES level_test.cc LINKS fettle_core)
fettle_test(lease_test SOURCES lease_test.cc LINKS fettle_core)
fettle_test(slo_test SOURCES lessons_test.cc slo_test.cc LINKS fettle_core)
fettle_test(liveness_test SOURCES liveness_test.cc LINKS fettle_core)
fettle_test(spec_files_test SOURCES spec_files_test.cc LINKS fettle_core)
fettle_test(spec_changes_test SOURCES spec_changes_test.cc LINKS fettle_core)
fettle_test(members_test SOURCES members_test.cc LINKS fettle_core)
fettle_test(assignment_test SOURCES assignment_test.cc LINKS fettle_core)
fettle_test(snapshot_test SOURCES snapshot_test.cc LINKS fettle_core)

# The stories of the engine's rules, and the same against the simulator's build of the core: --mutant
# NAME switches on a planted defect, and FETTLE_RENAME=SEED calls every action and own playbook
# something else.
set(story_sources access_test.cc
  canary_test.cc drill_test.cc entangled_test.cc follow_up_test.cc hangs_test.cc memory_test.cc menders_test.cc
  outbox_test.cc recovery_test.cc waking_test.cc
  pages_test.cc pages_later_test.cc parts_test.cc
  planned_test.cc quiet_test.cc repair_test.cc restart_test.cc revisions_test.cc rollback_test.cc rollout_test.cc
  rollout_trouble_test.cc route_test.cc
  rules_test.cc rungs_test.cc settle_test.cc standby_test.cc state_hashes_test.cc strategies_test.cc witness_test.cc)
fettle_test(rules_test SOURCES ${story_sources} LINKS fettle_core)
add_executable(core_stories_mutants stories_main.cc ${story_sources}
  at_hand_test.cc client_table_test.cc contract_test.cc drift_test.cc duties_test.cc engine_test.cc
  hearing_test.cc exec_run_story_test.cc
  executor_test.cc host_clock_test.cc host_side_test.cc liveness_test.cc members_test.cc news_test.cc
  orders_test.cc runs_test.cc spec_changes_test.cc spec_files_test.cc usable_test.cc)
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
