// A node runs as a systemd unit or as a container. The spec and the state keep either in the field
// `unit`, which the rules only compare: a container is `container/NAME` there. No unit's name has a
// slash, so the two cannot be confused.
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
/// For messages: `vllm.service`, or `container vllm`.
std::string unit_in_words(const std::string& unit);

/// What a host's allow-list must hold: `allow.WORD` has a pattern for `value`.
struct AllowEntry {
  std::string word;
  std::string value;
};
/// For an action that declares this word and uses this value. A container is listed by its name
/// under `containers`, although the actions declare `units`.
AllowEntry allow_entry(const std::string& word, const std::string& value);

}  // namespace fettle::core
