file(GLOB group_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cc)
fettle_library(group SOURCES ${group_sources} LINKS fettle_core fettle_raft)
