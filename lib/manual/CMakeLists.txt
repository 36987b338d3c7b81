fettle_library(manual SOURCES manual.cc LINKS fettle_base)
