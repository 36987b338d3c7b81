fettle_library(migration SOURCES old_forms.cc snapshot.cc spec_upgrade.cc state_upgrade.cc LINKS fettle_spec)
