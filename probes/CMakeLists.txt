file(GLOB_RECURSE probe_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cc)
fettle_library(probes SOURCES ${probe_sources} LINKS fettle_io fettle_core fettle_gateway_formats
  nlohmann_json::nlohmann_json)
