// A host for the tests of `fettle setup`: HAProxy, and a local vLLM with a unit for each server.
#pragma once

#include "../spec/spec_files.h"
#include "cli/setup/engine_ports.h"
#include "cli/setup/plan.h"

namespace fettle::cli::setup {

inline std::string recommended() {
  return spec::read_whole(FETTLE_SOURCE_DIR "/etc/haproxy/haproxy.cfg");
}

/// From HAProxy 2.6, without the end of the heading.
inline const std::string kServersState = R"(1
# be_id be_name srv_id srv_name srv_addr srv_op_state srv_admin_state srv_uweight srv_iweight
2 be_chat 1 chat-a 127.0.0.1 0 0 1 1 1 8 2 0 6 0 0 0 - 1 - 0 0 - - 0
2 be_chat 2 b ::1 2 0 1 1 1 1 0 2 0 0 0 0 - 2 - 0 0 - - 0
2 be_chat 3 c 127.0.0.1 0 5 1 1 1 1 0 0 8 0 0 0 localhost 3 - 0 0 - - 0
2 be_chat 5 t1 - 0 32 1 1 1 1 0 0 0 0 0 0 x.invalid 80 - 0 0 - - 0
)";

inline const std::string kTcpTable = R"(  sl  local_address rem_address   st tx_queue rx_queue
0: 0100007F:1F40 00000000:0000 0A 0:0 00:0 0 0 0 71 1
1: 0100007F:1F40 0100007F:9999 01 0:0 00:0 0 0 0 72 1
0: 00000000000000000000000001000000:0050 0:0000 0A 0:0 00:0 0 0 0 73 1
)";

inline Found site(const std::string& config = recommended(), const std::string& state = "") {
  Found found{.host_name = "gpu1", .haproxy_files = {"a.cfg"}, .haproxy = parse_haproxy(config)};
  take_servers_state(found.haproxy, state);
  if (!found.haproxy.admin_sockets.empty()) found.socket = found.haproxy.admin_sockets.front();
  for (const Proxy& proxy : found.haproxy.proxies) {
    for (const Server& server : proxy.servers) {
      if (!server.address) continue;
      found.servers[*server.address] = {
          {true, "vllm", "it says so", "Qwen/Qwen3-32B"}, true, "vllm@" + server.name + ".service"};
    }
  }
  return found;
}

/// The answers to GET requests in tests/probes/engines/ENGINE/ready.http.
inline Answers recorded(const std::string& engine) {
  const std::string path = FETTLE_SOURCE_DIR "/tests/probes/engines/" + engine + "/ready.http";
  Answers answers;
  Answer* answer = nullptr;
  for (const std::string& line : split(spec::read_whole(path), "\n")) {
    if (line.starts_with(">>>")) {
      answer = line.starts_with(">>> GET") ? &answers[split(line, " ").at(2)] : nullptr;
    } else if (answer != nullptr && answer->status == 0) {
      answer->status = std::stoi(line);
    } else if (answer != nullptr) {
      answer->body += line + "\n";
    }
  }
  return answers;
}

}  // namespace fettle::cli::setup
