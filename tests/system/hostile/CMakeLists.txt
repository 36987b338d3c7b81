# Somebody who holds a member's key, against a real group: hostile.test.js, with the program that
# speaks the frames for it.
add_executable(fettle-hostile hostile.cc)
target_link_libraries(fettle-hostile PRIVATE fettle_daemon nlohmann_json::nlohmann_json CLI11::CLI11)
fettle_node_test(hostile hostile.test.js)
fettle_slow(hostile fettle-hostile)
