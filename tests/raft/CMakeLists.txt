fettle_folder_test(raft_test EXCEPT raft_stories_test.cc LINKS fettle_raft)

set(story_sources raft_stories_test.cc story.cc story_commands.cc story_group.cc story_words.cc
  ${CMAKE_SOURCE_DIR}/tests/support/raft_invariants.cc)
fettle_test(raft_stories_test SOURCES ${story_sources} LINKS fettle_raft)

# The same stories against the simulator's build of raft: --mutant NAME switches on a planted defect.
add_executable(raft_stories_mutants ${story_sources})
target_link_libraries(raft_stories_mutants PRIVATE fettle_raft_mutants GTest::gtest)
target_compile_definitions(raft_stories_mutants PRIVATE FETTLE_SOURCE_DIR=".")
fettle_slow(raft_stories_mutants)
