fettle_folder_test(io_test EXCEPT unit_processes_test.cc LINKS fettle_io)
fettle_test(unit_processes_test SOURCES unit_processes_test.cc LINKS fettle_io)
