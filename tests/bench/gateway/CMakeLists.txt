# The clients and servers of `./dev bench gateway`. The benchmark itself is ../gateway.js.
add_executable(fettle-stream-load load.cc)
target_link_libraries(fettle-stream-load PRIVATE fettle_options)
