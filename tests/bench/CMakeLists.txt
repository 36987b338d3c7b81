# The programs of `./dev bench`, which switches FETTLE_BENCH on.
if(FETTLE_BENCH)
  add_executable(fettle-bench-client
    main.cc etcd_client.cc fettle_client.cc pulse.cc sync.cc throughput.cc)
  target_link_libraries(fettle-bench-client PRIVATE fettle_io PkgConfig::nghttp2
    nlohmann_json::nlohmann_json CLI11::CLI11)
  add_executable(fettle-bench-judge judge.cc)
  target_link_libraries(fettle-bench-judge PRIVATE fettle_core)
  # For the linter. downtime/host.js compiles its own copy, without the flags of a preset.
  add_library(fettle-bench-device SHARED downtime/device.cc)
  target_link_libraries(fettle-bench-device PRIVATE fettle_options ${CMAKE_DL_LIBS})
endif()
