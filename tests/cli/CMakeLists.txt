fettle_test(setup_test SOURCES causes_test.cc plan_test.cc reading_test.cc mutation_test.cc
  LINKS fettle_proposal)
