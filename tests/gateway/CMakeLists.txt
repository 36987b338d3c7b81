fettle_folder_test(gateway_test)
fettle_sanitize(gateway_test gateway/formats/*.cc gateway/protocol/*.cc gateway/rules/*.cc lib/base/*.cc)
