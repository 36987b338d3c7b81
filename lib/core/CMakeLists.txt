file(GLOB_RECURSE core_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cc)
fettle_library(core SOURCES ${core_sources} LINKS fettle_base)
