# What `./dev bench agents` needs besides the daemon. The bench itself is agents.js.
add_executable(fettle-agent-fleet fleet.cc)
target_link_libraries(fettle-agent-fleet PRIVATE fettle_daemon nlohmann_json::nlohmann_json
  CLI11::CLI11)
fettle_slow(fettle-agent-fleet)
