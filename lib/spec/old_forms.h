// Old forms: what the files of release 3e0b99c may say, and today's language says differently. Each
// keeps its meaning, and gets a warning that names the new form. None reaches the replicated state.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "spec/reader.h"

namespace fettle::spec {

inline constexpr const char* kNodeName = "node_name";
inline constexpr const char* kExpectStatus = "expect_status";

/// Rewrites `node_name` in a member file. True: the file has that key, so it was written for
/// 3e0b99c, where `spec` only named the first revision.
bool translate_member_file(Report& report, Value& root);
/// Rewrites `builtin: true`, and the names of playbooks that are reserved today.
void translate_spec_file(Report& report, Value& root);

/// A playbook's name that today's engine accepts: `builtin-x` becomes `builtin_x`.
std::string unreserved(std::string name);

/// The `pass` that stands for an `expect_status` of `200` or `200-204`; empty for the default.
/// Nothing: `statuses` is neither a status nor a range.
std::optional<std::string> pass_for_statuses(std::string_view statuses);
/// Takes `expect_status` of an http probe, if it is there.
void take_expect_status(Reader& reader, core::ProbeSpec& probe);
/// True, with a warning: the service's `probes` replace those of its engine. That holds where
/// `expect_status` shows that the list was written for 3e0b99c.
bool replaces_engine_probes(Reader& service);

/// True, with a warning: the playbook runs `exec.run` by itself, and has only keys and actions of
/// 3e0b99c, so no `limits`.
bool is_unlimited_exec(Reader& reader, const core::PlaybookSpec& playbook);

}  // namespace fettle::spec
