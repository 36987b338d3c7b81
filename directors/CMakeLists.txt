file(GLOB_RECURSE director_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cc)
fettle_library(directors SOURCES ${director_sources}
  LINKS fettle_io fettle_core fettle_gateway_protocol nlohmann_json::nlohmann_json fettle::yaml)
# tests/repo/walkthrough replaces the registry. The other two have local names that other files use too.
set_source_files_properties(registry.cc haproxy_log.cc haproxy_requests.cc
  PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
