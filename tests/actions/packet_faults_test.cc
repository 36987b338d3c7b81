// The drills at a port against the real nftables, in network namespaces of the test's own: a host
// with a bridge, and two containers. Nothing listens, so a packet that arrives is refused.
#include <gtest/gtest.h>

#include "actions/fault_programs.h"
#include "io/host/process.h"
#include "tests/actions/programs.h"

namespace fettle::actions::packet_faults_test {
namespace {

constexpr const char* kNetwork = R"(set -e
mount -t tmpfs tmpfs /run
ip link set lo up
ip link add br0 up type bridge
ip addr add 10.9.0.1/24 dev br0
for i in 2 3; do
  ip netns add c$i
  ip link add port$i up master br0 type veth peer name eth0 netns c$i
  ip -n c$i addr add 10.9.0.$i/24 dev eth0
  ip -n c$i link set eth0 up
done
echo 0 2>/dev/null >/proc/sys/net/bridge/bridge-nf-call-iptables || true
# try ADDRESS [CONTAINER]
try() {
  code=0
  ${2:+ip netns exec $2} curl -s --noproxy '*' -m 2 "http://$1" || code=$?
  case $code in 7) printf 'arrives ' ;; 28) printf 'lost ' ;; *) printf "$code " ;; esac
}
)";

std::string as_script(const std::vector<HostProgram>& programs) {
  std::string text;
  for (const HostProgram& program : programs) {
    for (const std::string& word : program.argv) text.append("'").append(word).append("' ");
    text += program.may_fail ? "2>/dev/null || true\n" : "\n";
  }
  return text;
}

class PacketFaults : public testing::Test {
 protected:
  void SetUp() override {
    if (output_of("true").how != io::ProcessEnd::How::Exited || last_.value != 0) {
      GTEST_SKIP() << "needs root and network namespaces";
    }
  }

  io::ProcessEnd output_of(const std::string& body) {
    bool ended = false;
    const auto process =
        processes_.start({{"/usr/bin/unshare", "--net", "--mount", folder_.script("run", body)},
                          {"PATH=/usr/sbin:/usr/bin:/sbin:/bin"}},
                         [&](const io::ProcessEnd& end) {
                           last_ = end;
                           ended = true;
                         });
    EXPECT_TRUE(turn_until(loop_, [&] { return ended; }));
    return last_;
  }

  /// What `tries` print during the fault, and then what the first one prints after it.
  std::string during_drop(const std::string& host, const UnitCommands& unit,
                          const std::string& tries) {
    const core::FaultOrder order{
        .fault = core::Fault::Drop, .address = {host, 8000}, .lasts = std::chrono::minutes(1)};
    return output_of(kNetwork + as_script(begins(order, unit)) + tries + "\n" +
                     as_script(ends(order, {})) + tries.substr(0, tries.find(';')) +
                     "; nft list tables")
        .output;
  }

 private:
  Programs folder_;
  io::Loop loop_;
  io::Processes processes_{loop_};
  io::ProcessEnd last_;
};

TEST_F(PacketFaults, TheHostsOwnPacketsToAnAddressAreLost) {
  EXPECT_EQ(during_drop("10.9.0.2", {}, "try 10.9.0.2:8000; try 10.9.0.3:8000"),
            "lost arrives arrives ");
}

TEST_F(PacketFaults, ANameMeansThisHostAndNoOther) {
  EXPECT_EQ(during_drop("gpu1", {}, "try 127.0.0.1:8000; try 10.9.0.1:8000 c3; try 10.9.0.3:8000"),
            "lost lost arrives arrives ");
}

TEST_F(PacketFaults, AContainerLosesThoseOfTheHostAndOfItsNeighbours) {
  EXPECT_EQ(during_drop("llm-chat", {.addresses = {"10.8.0.2", "10.9.0.2"}},
                        "try 10.9.0.2:8000 c3; try 10.9.0.2:8000; try 10.9.0.2:8001; "
                        "try 10.9.0.3:8000"),
            "lost lost arrives arrives arrives ");
}

}  // namespace
}  // namespace fettle::actions::packet_faults_test
