fettle_test(gateway_relay_test SOURCES relay/relay_test.cc LINKS fettle_gateway_relay)
fettle_folder_test(gateway_test EXCEPT relay/relay_test.cc)
fettle_sanitize(gateway_test gateway/formats/*.cc gateway/protocol/*.cc gateway/rules/*.cc lib/base/*.cc
  lib/core/model/harm.cc lib/core/model/ip_range.cc lib/core/model/losses.cc lib/core/model/time.cc)
set_tests_properties(gateway_test PROPERTIES COST 200) # long, so it starts early
