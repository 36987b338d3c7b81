// Engines: what Fettle knows of each kind of inference server, as YAML in etc/engines/, which is
// built in. A spec's own `engines` come beside these; one of the same name takes its place.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "core/model/model.h"

namespace fettle::spec {

struct Engine {
  std::vector<core::ProbeSpec> probes;  // a service may add to them, and change those it names
};
using Engines = std::map<std::string, Engine>;

/// The texts of etc/engines/, by file name.
const std::vector<core::SourceFile>& engine_files();
/// What they say.
const Engines& builtin_engines();
std::vector<std::string> names_of(const Engines& engines);

}  // namespace fettle::spec
