// Which container stands behind a unit's client. A wrong one could confirm a hang of a healthy
// node.
#include "probes/host/wrapped_container.h"

#include <gtest/gtest.h>

namespace fettle::probes::wrapped_container_test {
namespace {

std::string behind(const std::vector<std::string>& arguments, std::uint16_t port = 1,
                   std::int64_t began_s = 20) {
  const std::vector<io::ListedContainer> containers{
      {.id = "named", .name = "chat", .status = "running"},
      {.id = "ended", .name = "old", .status = "exited", .published_ports = {8000}},
      {.id = "published", .status = "running", .image = "vllm", .published_ports = {8000}},
      {.id = "early", .status = "running", .created_s = 10, .host_network = true, .image = "vllm"},
      {.id = "late", .status = "running", .created_s = 20, .host_network = true, .image = "vllm"}};
  return container_of_client({arguments, port, core::WallTime{began_s * 1000}}, containers);
}

TEST(WrappedContainer, ANameDecides) {
  EXPECT_EQ(behind({"docker", "run", "--name", "chat", "vllm"}, 8000), "named");
  EXPECT_EQ(behind({"docker", "run", "--name=chat", "vllm"}), "named");
  EXPECT_EQ(behind({"docker", "start", "-a", "chat"}), "named");
  EXPECT_EQ(behind({"docker", "run", "--name", "old", "vllm"}, 8000), "");
  EXPECT_EQ(behind({"docker", "run", "other", "--alias", "chat"}), "");
}

TEST(WrappedContainer, WithoutANameThePortOrTheImageMustFitExactlyOne) {
  EXPECT_EQ(behind({"docker", "run", "vllm"}, 8000), "published");
  EXPECT_EQ(behind({"docker", "run", "vllm", "--name", "a"}, 8000), "published");
  EXPECT_EQ(behind({"docker", "compose", "up"}, 8000), "published");
  EXPECT_EQ(behind({"docker", "run", "vllm"}), "late");
  EXPECT_EQ(behind({"docker", "run", "vllm"}, 1, 10), "");
  EXPECT_EQ(behind({"docker", "run", "vllm"}, 1, 21), "");
}

}  // namespace
}  // namespace fettle::probes::wrapped_container_test
