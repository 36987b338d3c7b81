fettle_library(base SOURCES check.cc duration.cc text.cc)
