fettle_test(migration_test SOURCES migration_test.cc old_forms_test.cc LINKS fettle_migration)
