# The pure parts. fettled and the CLI use the first two.
file(GLOB formats_sources CONFIGURE_DEPENDS formats/*.cc)
fettle_library(gateway_formats SOURCES ${formats_sources} LINKS fettle_base nlohmann_json::nlohmann_json)
fettle_library(gateway_protocol SOURCES protocol/json_lines.cc
  LINKS fettle_gateway_formats nlohmann_json::nlohmann_json)
