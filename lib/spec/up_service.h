// The file that `fettle up -- COMMAND` generates, and how the operator's file adds to it. Pure.
#pragma once

#include <string>
#include <vector>

#include "core/model/model.h"
#include "spec/document.h"

namespace fettle::spec {

/// The generated file begins with this. Comments such as `# note: TEXT` follow, which carry what
/// only `fettle up` knows.
inline constexpr std::string_view kUpHeading =
    "# Written by `fettle up`, which overwrites and removes it.\n";

/// The texts of those comments with this label: `name`, `note` or `warning`.
std::vector<std::string> up_comments(const std::vector<core::SourceFile>& files,
                                     const std::string& label);

/// `own` may describe the engine as a service of its own, as the cookbook's recipes do. That
/// service is removed, and `generated` gets its keys, except those that say what runs where. Both
/// are documents. Nothing happens unless `generated` is of `fettle up -- COMMAND`.
void merge_up_service(Value& generated, Value& own);

}  // namespace fettle::spec
