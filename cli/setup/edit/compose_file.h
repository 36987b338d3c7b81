// ComposeFile: adds one volume to one service in the text of a Compose file. Pure.
#pragma once

#include <string>

#include "base/result.h"
#include "cli/setup/edit/splice.h"
#include "spec/document.h"

namespace fettle::cli::setup {

/// The value of a key, with aliases and merge keys expanded; a null value if there is none.
const spec::Value& compose_value(const spec::Value& map, const std::string& key);

/// `volume`: `SOURCE:TARGET:ro`. The result is parsed, and must differ from the file by that one
/// item. NotFound: the file does not define the service. An error begins with `path`.
Result<Splice> add_volume(const std::string& path, const std::string& text,
                          const std::string& service, std::string volume);

}  // namespace fettle::cli::setup
