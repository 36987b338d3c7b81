add_library(fettle_fault_disk STATIC fault_vfs.cc platter.cc subject.cc)
target_link_libraries(fettle_fault_disk PUBLIC fettle_options fettle_store)
target_precompile_headers(fettle_fault_disk REUSE_FROM fettle_headers)
fettle_folder_test(store_test EXCEPT fault_test.cc LINKS fettle_fault_disk)
fettle_test(store_fault_test SOURCES fault_test.cc LINKS fettle_fault_disk SLOW TIMEOUT 3600) # under asan
