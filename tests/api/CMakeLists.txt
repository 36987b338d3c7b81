fettle_folder_test(api_test LINKS fettle_api)
