fettle_test(setup_test SOURCES plan_test.cc reading_test.cc mutation_test.cc LINKS fettle_proposal)
