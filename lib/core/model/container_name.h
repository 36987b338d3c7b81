// The names of containers. The field `unit` has one as `container/NAME` (unit_name.h).
#pragma once

#include <string>
#include <string_view>

namespace fettle::core {

/// True for a container's name, for a Compose service as `PROJECT/SERVICE`, and for one of its
/// replicas as `PROJECT/SERVICE/NUMBER`.
bool is_container_name(std::string_view name);
/// The name without a replica's number.
std::string without_replica(std::string_view name);
/// NodeSpec::address of a node that follows this container has this host: `llm-chat` for
/// `llm/chat`.
std::string host_of_container(std::string_view name);
/// How other containers in its network reach it: `chat` for `llm/chat`, `llm-chat-2` for a replica.
std::string network_name_of(std::string_view name);

/// The value of `unit` for this container.
std::string unit_of_container(std::string_view name);
/// The container that `unit` stands for; empty for a systemd unit.
std::string container_of(std::string_view unit);
bool is_container(std::string_view unit);

}  // namespace fettle::core
