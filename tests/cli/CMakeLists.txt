fettle_folder_test(setup_test EXCEPT balancers_test.cc compose_project_test.cc containers_test.cc
  first_outputs_test.cc move_checks_test.cc names_test.cc released_files_test.cc situations_test.cc
  systemd_reload_test.cc text_test.cc
  LINKS fettle_proposal fettle_up_rules)
# It reads files, so it is not among the pure tests.
fettle_test(setup_balancers_test SOURCES balancers_test.cc compose_project_test.cc containers_test.cc
  move_checks_test.cc LINKS fettle_setup)
fettle_test(cli_text_test SOURCES names_test.cc released_files_test.cc systemd_reload_test.cc text_test.cc
  LINKS fettle_up fettle_cli fettle_api)
fettle_test(outputs_test SOURCES first_outputs_test.cc situations_test.cc
  LINKS fettle_up fettle_cli fettle_api fettle_gateway_rules)
