# The stories of the engine's rules: the files whose decisions are recorded in data/.
set(stories
  act/executor act/host_clock act/host_side
  cluster/access cluster/client_table cluster/state_hashes
  driver/duties driver/hearing driver/news
  engine/contract engine/engine engine/members engine/recovery engine/revisions engine/settle
  engine/discovery engine/spec_changes engine/usable engine/waking
  health/agreement health/canary health/gateway_downtime health/hangs health/host_reports
  health/liveness health/measurements health/outage_reports health/part_reports
  health/planned_stops
  health/quiet health/safe_checks health/shared_work health/silence health/witness
  paging/follow_up paging/outbox paging/pages paging/pages_later paging/route
  planned/drill planned/rollout planned/rollout_trouble planned/strategies
  repair/at_hand repair/diversions repair/drift repair/entangled repair/exec_run_story
  repair/host_maintenance repair/in_place repair/slow_restart repair/stops
  repair/memory repair/menders repair/observe_mode repair/orders repair/parts repair/planned
  repair/repair repair/restart repair/rollback repair/rules repair/rungs repair/runs
  repair/next/starts
  repair/ends repair/spec_files repair/standby repair/two_hosts repair/next/next_act)
list(TRANSFORM stories APPEND _test.cc)

file(GLOB judge_tests RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS detect/requests/*_test.cc)
fettle_test(request_judge_test SOURCES ${judge_tests} TIMEOUT 900)
fettle_sanitize(request_judge_test lib/base/*.cc lib/core/detect/requests/*.cc lib/core/detect/record/*.cc lib/core/detect/outage/*.cc
  lib/core/detect/speed/*.cc lib/core/detect/footprint/*.cc lib/core/detect/depth_check.cc
  lib/core/detect/canary_speed.cc lib/core/detect/counted_requests.cc lib/core/detect/signals.cc
  lib/core/detect/slot_progress.cc
  lib/core/detect/activity/*.cc lib/core/model/activity.cc
  lib/core/detect/user_requests.cc lib/core/detect/usual_kind.cc lib/core/detect/versions.cc
  lib/core/model/harm.cc lib/core/model/losses.cc lib/core/model/model.cc lib/core/model/time.cc lib/core/model/value.cc
  lib/core/model/words.cc)
target_compile_options(request_judge_test_code PUBLIC $<$<CONFIG:Debug>:-O1>) # it runs seven times as fast

fettle_folder_test(core_test LINKS fettle_core fettle_spec
  EXCEPT ${stories} ${judge_tests} act/executor_random_test.cc cluster/level_test.cc
  paging/common_alerts_test.cc repair/operator_stop_test.cc repair/stop_table_test.cc)
# Statistics over thousands of nodes or many runs.
fettle_slow_cases(core_test Assignment.*MovesAtMostItsShareAndTwoPoints Ring/LeavingMember.*
  Versions.ThatAreAlikeAreSeldomTakenForWorse)
fettle_test(level_test SOURCES cluster/level_test.cc LINKS fettle_core)
fettle_test(stop_table_test SOURCES repair/operator_stop_test.cc repair/stop_table_test.cc LINKS fettle_core)
fettle_test(common_alerts_test SOURCES paging/common_alerts_test.cc LINKS fettle_core fettle_spec)

# The random test proves that it finds planted defects, so it compiles the executor that has them.
# Through it, every full build checks that all planted defects still match the sources.
fettle_test(executor_random_test
  SOURCES act/executor_random_test.cc ${FETTLE_MUTANT_COPY}/lib/core/act/executor.cc LINKS fettle_base)
target_link_libraries(executor_random_test PRIVATE fettle_mutant_options)
set_target_properties(executor_random_test PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)

# The stories against the core as it is shipped. ./dev test runs them only with their recordings.
fettle_test(core_stories_test SOURCES stories_main.cc ${stories} LINKS fettle_core TIMEOUT 900)
set_target_properties(core_stories_test PROPERTIES UNITY_BUILD_BATCH_SIZE 0)
set_property(TEST core_stories_test APPEND PROPERTY LABELS slow)
add_test(NAME engine_stories_recorded COMMAND core_stories_test --gtest_brief=1
  --recorded ${CMAKE_CURRENT_SOURCE_DIR}/data/level8/stories.txt)
set(recorded engine_stories_recorded)
# At earlier levels, ./dev test compares every decision with the recording. It leaves the check of other
# wordings to the slow tests: that check triples the time, and only the newest level gets new rules.
foreach(level 1 2 3 4 5 6 7)
  set(stories_of_level core_stories_test --gtest_brief=1
    --level ${level} --recorded ${CMAKE_CURRENT_SOURCE_DIR}/data/level${level}/stories.txt)
  add_test(NAME engine_stories_level_${level} COMMAND ${stories_of_level} --reword no)
  list(APPEND recorded engine_stories_level_${level})
  if(level GREATER 1) # level 1 hashes its sentences
    add_test(NAME engine_stories_reworded_${level} COMMAND ${stories_of_level})
    set_tests_properties(engine_stories_reworded_${level} PROPERTIES LABELS "sim;slow" TIMEOUT 1800)
  endif()
endforeach()
set_tests_properties(${recorded} PROPERTIES LABELS sim TIMEOUT 1800)
# The longest tests start first, so that no core is idle at the end.
set_tests_properties(${recorded} core_test request_judge_test PROPERTIES COST 100)

# The same against the simulator's build of the core: --mutant NAME switches on a planted defect, and
# FETTLE_RENAME=SEED calls every action and own playbook something else.
add_executable(core_stories_mutants stories_main.cc ${stories})
target_link_libraries(core_stories_mutants PRIVATE fettle_core_mutants GTest::gtest)
set_target_properties(core_stories_mutants PROPERTIES UNITY_BUILD ${FETTLE_TOGETHER} UNITY_BUILD_BATCH_SIZE 0)
fettle_slow(core_stories_mutants)
# The tests of the request judge, with the same planted defects.
add_executable(core_judge_mutants stories_main.cc ${judge_tests})
target_link_libraries(core_judge_mutants PRIVATE fettle_core_mutants GTest::gtest)
fettle_slow(core_judge_mutants)
set_target_properties(core_stories_mutants core_judge_mutants PROPERTIES EXPORT_COMPILE_COMMANDS OFF)
foreach(seed 1 2 3)
  add_test(NAME engine_stories_renamed_${seed} COMMAND core_stories_mutants)
  set_tests_properties(engine_stories_renamed_${seed} PROPERTIES
    LABELS sim TIMEOUT 120 ENVIRONMENT FETTLE_RENAME=${seed})
  fettle_slow(engine_stories_renamed_${seed})
endforeach()
