file(GLOB_RECURSE io_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cc)
fettle_library(io
  SOURCES ${io_sources}
  LINKS fettle_core fettle_base PkgConfig::uv OpenSSL::SSL OpenSSL::Crypto curl_stub llhttp
        PkgConfig::nghttp2 PkgConfig::systemd Threads::Threads nlohmann_json::nlohmann_json)
