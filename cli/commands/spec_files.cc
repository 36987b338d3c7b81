#include "cli/commands/spec_files.h"

#include <algorithm>
#include <cstdio>
#include <filesystem>

#include "cli/commands/commands.h"
#include "io/loop/files.h"
#include "spec/document.h"
#include "spec/text.h"

namespace fettle::cli {

void add_receiver_of_up(std::vector<core::SourceFile>& files) {
  const auto is_oncall = [](const spec::Value& receiver) {
    return std::ranges::any_of(receiver.map, [](const spec::Value::Entry& field) {
      return field.key == "name" && field.value.text == "oncall";
    });
  };
  std::vector<spec::Diagnostic> ignored;
  spec::AliasBudget budget;
  for (const core::SourceFile& file : files) {
    for (const spec::Value& root : spec::read_documents("", file.text, ignored, budget)) {
      for (const spec::Value::Entry& entry : root.map) {
        if (entry.key == "services") return;
        if (entry.key == "receivers" && std::ranges::any_of(entry.value.list, is_oncall)) return;
      }
    }
  }
  files.push_back({"the receiver of fettle up", R"(version: 2
receivers: [{name: oncall, kind: webhook, url: "http://127.0.0.1:9"}])"});
}

Result<std::vector<core::SourceFile>> read_spec_files(const std::vector<std::string>& paths) {
  std::vector<std::string> names;
  for (const std::string& path : paths) {
    std::error_code failed;
    if (!std::filesystem::is_directory(path, failed)) {
      names.push_back(path);
      continue;
    }
    std::vector<std::string> found = io::glob(path + "/*.yaml");
    std::ranges::copy(io::glob(path + "/*.yml"), std::back_inserter(found));
    if (found.empty()) return fail(Code::Invalid, path + ": no *.yaml file in it");
    std::ranges::sort(found);
    std::ranges::copy(found, std::back_inserter(names));
  }
  std::vector<core::SourceFile> files;
  for (const std::string& name : names) {
    auto text = io::read_file(name, spec::kFileBytesMax);
    if (!text && text.error().code == Code::Invalid) {
      return fail(Code::Invalid, to_string(spec::too_large(name)));
    }
    if (!text) return fail(Code::Invalid, text.error().what);
    files.push_back({name, spec::as_utf8(std::move(*text))});
  }
  return files;
}

namespace {

/// Prints them if the format is a table, and gives them as JSON.
ordered_json list_diagnostics(Format format, const std::vector<spec::Diagnostic>& diagnostics) {
  ordered_json list = ordered_json::array();
  for (const spec::Diagnostic& one : diagnostics) {
    if (format == Format::Table) std::fprintf(stderr, "%s\n", to_string(one).c_str());
    list.push_back({{"file", one.file},
                    {"line", one.line},
                    {"column", one.column},
                    {"path", one.path},
                    {"message", one.message},
                    {"expected", one.expected},
                    {"did_you_mean", one.did_you_mean}});
  }
  return list;
}

}  // namespace

int tell_diagnostics(Format format, const std::vector<spec::Diagnostic>& diagnostics,
                     const std::vector<spec::Diagnostic>& warnings) {
  const ordered_json warned = list_diagnostics(format, warnings);
  const ordered_json list = list_diagnostics(format, diagnostics);
  if (format != Format::Table) {
    print_document(format,
                   {{"ok", diagnostics.empty()}, {"diagnostics", list}, {"warnings", warned}});
  }
  return diagnostics.empty() ? 0 : exit_code(Code::Invalid);
}

}  // namespace fettle::cli
