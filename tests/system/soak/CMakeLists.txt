# What `./dev soak` needs besides the daemon. The soak itself is soak.js.
add_executable(fettle-soak-target target.cc)
target_link_libraries(fettle-soak-target PRIVATE fettle_options)
