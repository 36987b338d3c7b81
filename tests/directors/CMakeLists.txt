fettle_test(haproxy_answers_test SOURCES haproxy_answers_test.cc haproxy_log_test.cc held_test.cc
  LINKS fettle_directors)
fettle_test(haproxy_test SOURCES haproxy_test.cc LINKS fettle_actions fettle_directors)
fettle_test(director_contract_test SOURCES contract_test.cc shared_test.cc LINKS fettle_directors)
