fettle_folder_test(directors_test LINKS fettle_actions fettle_directors)
set_tests_properties(directors_test PROPERTIES COST 50) # long, so it starts early
