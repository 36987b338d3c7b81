# What `./dev bench outage` needs besides the daemon.
add_executable(fettle-outage-apply apply.cc)
target_link_libraries(fettle-outage-apply PRIVATE fettle_core)
fettle_slow(fettle-outage-apply)
