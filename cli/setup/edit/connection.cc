#include "cli/setup/edit/connection.h"

#include <algorithm>
#include <iterator>

#include "base/text.h"

namespace fettle::cli::setup {
namespace {

std::vector<Edit> edits_of(const Balancer& used) {
  std::vector<Edit> edits;
  for (const Pool& pool : used.pools) {
    for (const Edit& edit : pool.edits) {
      if (std::ranges::count(edits, edit) == 0) edits.push_back(edit);
    }
  }
  return edits;
}

/// Empty: nothing speaks against the edits.
std::string obstacle_to(const std::vector<Edit>& edits, const Editable& editable) {
  if (!editable.obstacle.empty()) return editable.obstacle;
  for (const Edit& edit : edits) {
    const UserFile& file = editable.files.at(edit.file);
    if (!file.obstacle.empty()) return file.obstacle;
    if (file.recreates && !editable.no_recreate.empty()) return editable.no_recreate;
  }
  return "";
}

/// The lines for one place stand together.
std::vector<Change> changes_by_hand(const std::vector<Edit>& edits) {
  std::vector<Change> changes;
  for (const Edit& edit : edits) {
    const auto same = std::ranges::find(changes, edit.by_hand.text, &Change::text);
    if (same == changes.end()) {
      changes.push_back(edit.by_hand);
    } else {
      std::ranges::copy(edit.by_hand.lines, std::back_inserter(same->lines));
    }
  }
  return changes;
}

void add_edited_files(const std::vector<Edit>& edits, const Editable& editable,
                      Connection& connection) {
  std::map<std::string, std::vector<Splice>> by_path;  // nginx may know one file by two names
  std::vector<const UserFile*> files;
  for (const Edit& edit : edits) {
    const UserFile& file = editable.files.at(edit.file);
    std::vector<Splice>& splices = by_path[file.path];
    if (splices.empty()) files.push_back(&file);
    if (std::ranges::count(splices, edit.splice) == 0) splices.push_back(edit.splice);
    connection.recreates = connection.recreates || file.recreates;
  }
  for (const UserFile* file : files) {
    const std::vector<Splice>& splices = by_path.at(file->path);
    connection.files.push_back({.path = file->path,
                                .before = file->text,
                                .text = spliced(file->text, splices),
                                .diff = diff_of(file->text, splices)});
  }
}

}  // namespace

void plan_connection(const Editable& editable, bool may_edit, Balancer& used, Plan& plan) {
  const std::vector<Edit> edits = edits_of(used);
  Connection connection{.nginx = editable.nginx, .files = {}, .includes = {}};
  for (const Pool& pool : used.pools) {
    if (!pool.copy.empty()) connection.includes.push_back(pool.file);
    if (pool.logs && pool.logs->changes()) connection.includes.push_back(pool.logs->path);
  }
  if (edits.empty() && connection.includes.empty()) return;
  const std::string obstacle = obstacle_to(edits, editable);
  if (may_edit && obstacle.empty()) {
    add_edited_files(edits, editable, connection);
    plan.connection = std::move(connection);
    return;
  }
  const std::vector<Change> changes = changes_by_hand(edits);
  used.changes.insert(used.changes.begin(), changes.begin(), changes.end());
  if (edits.empty()) return;
  used.not_edited = may_edit ? "Setup cannot edit your files: " + obstacle + "."
                             : "With --edit, setup edits your files itself where it can.";
}

}  // namespace fettle::cli::setup
