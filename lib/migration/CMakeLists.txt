fettle_library(migration SOURCES snapshot.cc spec_upgrade.cc state_upgrade.cc LINKS fettle_spec)
