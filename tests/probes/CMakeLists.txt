fettle_test(probe_contract_test SOURCES contract_test.cc LINKS fettle_probes)
fettle_test(probe_faults_test SOURCES probe_faults_test.cc LINKS fettle_probes)
fettle_test(scheduler_test SOURCES scheduler_test.cc LINKS fettle_probes)
fettle_test(asking_test SOURCES asking_test.cc completion_test.cc reading_test.cc LINKS fettle_probes)
fettle_test(canary_test
  SOURCES canary_kinds_test.cc canary_loading_test.cc canary_faults_test.cc repetition_test.cc
  LINKS fettle_probes)
fettle_test(access_test SOURCES access_test.cc LINKS fettle_probes)
fettle_test(grpc_test SOURCES grpc_test.cc LINKS fettle_probes)
fettle_test(engine_profiles_test SOURCES engines_test.cc LINKS fettle_probes fettle_spec)
