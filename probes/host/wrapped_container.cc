#include "probes/host/wrapped_container.h"

#include <algorithm>

#include "io/clients/container_api.h"
#include "probes/host/host_context.h"

namespace fettle::probes {
namespace {

/// What follows the image belongs to the engine.
std::string name_option_in(const std::vector<std::string>& arguments, const std::string& image) {
  for (std::size_t i = 1; i < arguments.size(); ++i) {
    if (arguments[i - 1] == "--name") return arguments[i];
    if (arguments[i] == image) break;
    if (arguments[i].starts_with("--name=")) return arguments[i].substr(arguments[i].find('=') + 1);
  }
  return "";
}

}  // namespace

std::string container_of_client(const ContainerClient& client,
                                const std::vector<io::ListedContainer>& containers) {
  const auto has = [&](const std::string& word) {
    return std::ranges::count(client.arguments, word) > 0;
  };
  const bool creates = has("run") || has("up");
  std::vector<std::string> certain;
  std::vector<std::string> by_image;
  for (const io::ListedContainer& one : containers) {
    if (one.status != "running") continue;
    const std::string name = name_option_in(client.arguments, one.image);
    if (!creates || !name.empty()) {
      if (creates ? one.name == name : has(one.name)) certain.push_back(one.id);
    } else if (std::ranges::count(one.published_ports, client.port) > 0) {
      certain.push_back(one.id);
    } else if (one.host_network && has(one.image) && one.created_s >= client.began.ms / 1000) {
      by_image.push_back(one.id);
    }
  }
  const std::vector<std::string>& fitting = certain.empty() ? by_image : certain;
  return fitting.size() == 1 ? fitting.front() : "";
}

WrappedContainer::WrappedContainer(HostContext& host)
    : host_(host), containers_(host.containers()) {}
WrappedContainer::~WrappedContainer() = default;

io::ContainerProcess WrappedContainer::find(const ContainerClient& client, bool is_seen) {
  const std::string id = container_of_client(client, containers_->all());
  const bool is_new = id != found_.id;
  if (!is_new && (is_seen || io::Loop::now() < next_request_)) return found_;
  if (is_new) found_ = {.id = id};
  api_.reset();
  if (id.empty()) return found_;
  next_request_ = io::Loop::now() + kAskEvery;
  api_ = std::make_unique<io::ContainerApi>(
      host_.loop(), io::container_sockets(host_.settings().container_socket), id);
  api_->inspect([this](const Result<io::Container>& container) {
    if (container) found_.pid = static_cast<pid_t>(container->pid);
  });
  return found_;
}

}  // namespace fettle::probes
