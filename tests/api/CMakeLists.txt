fettle_test(api_views_test SOURCES discovery_test.cc doctor_causes_test.cc doctor_test.cc views_test.cc
  LINKS fettle_api)
fettle_test(api_events_test SOURCES events_test.cc LINKS fettle_api)
fettle_test(api_spec_diff_test SOURCES spec_diff_test.cc LINKS fettle_api)
fettle_test(api_server_test SOURCES server_test.cc address_test.cc end_test.cc gate_test.cc
  spec_routes_test.cc telling_test.cc LINKS fettle_api)
fettle_test(api_streams_test SOURCES streams_test.cc LINKS fettle_api)
fettle_test(api_page_test SOURCES page_test.cc LINKS fettle_api)
fettle_test(api_metrics_test SOURCES metrics_test.cc LINKS fettle_api)
fettle_test(api_kv_test SOURCES kv_test.cc LINKS fettle_api)
