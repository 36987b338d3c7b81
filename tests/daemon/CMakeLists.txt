fettle_folder_test(daemon_test LINKS fettle_daemon)
set_tests_properties(daemon_test PROPERTIES COST 50) # long, so it starts early
