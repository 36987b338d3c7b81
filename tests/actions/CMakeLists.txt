fettle_folder_test(actions_test LINKS fettle_actions nlohmann_json::nlohmann_json)
set_tests_properties(actions_test PROPERTIES COST 200) # long, so it starts early
