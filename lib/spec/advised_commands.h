// The commands that Fettle's own sentences advise, in the names that the operator chose. Pure.
#pragma once

#include <string>

#include "core/model/model.h"

namespace fettle::spec {

/// Names a service's only node by that service: `fettle why chat-gpu1` becomes `fettle why chat`.
std::string with_engine_names(const core::Spec& spec, std::string text);

/// For an alert. If the spec is of a named `fettle up`, a command without that name gets `--name`.
/// In a container, each command gets what leads there instead.
std::string with_up_name(const core::Spec& spec, std::string text);

/// Replaces `fettle` in each advised command, as by `docker compose exec fettled fettle`.
std::string with_program(std::string text, const std::string& program);

/// The member of `fettle up` has the same name on every host. This writes the host's name for it.
std::string with_up_host(const core::Spec& spec, std::string text);

}  // namespace fettle::spec
