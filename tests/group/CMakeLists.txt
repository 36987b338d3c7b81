fettle_test(group_test SOURCES agent_test.cc callers_test.cc distress_test.cc limping_test.cc
  voter_test.cc LINKS fettle_group)
