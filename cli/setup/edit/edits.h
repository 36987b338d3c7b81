// Edits: what setup would change in the operator's own files to connect nginx, and how nginx then
// takes the changes. Plain data.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cli/setup/edit/splice.h"

namespace fettle::cli::setup {

/// Something that the operator must change in the load balancer's own files.
struct Change {
  std::string text;  // begins with the file and line, if there is one
  Words lines;       // to copy

  bool operator==(const Change&) const = default;
};

/// A change that setup can make itself.
struct Edit {
  Change by_hand;
  std::string file;  // a key of Editable::files
  Splice splice;

  bool operator==(const Edit&) const = default;
};

/// A file of the operator.
struct UserFile {
  std::string path;  // on this host
  std::string text;
  std::string obstacle;    // why setup cannot edit it; empty: it can
  bool recreates = false;  // nginx sees an edit only in a new container
};

/// The nginx that runs now.
struct RunningNginx {
  int master = 0;
  Words command;  // its program and flags, as it sees them
  Words exec;     // runs a command in its container; empty: it is in none
  // Of its container.
  std::string container;  // as the spec names it
  std::string socket;     // of the runtime
  std::string service;
  std::string config_hash;  // of the service's definition when Compose made the container
  Words project;            // the options of Compose that name the project and its files
  Words compose;            // `docker compose` with these, once that is known to work
};

struct Editable {
  RunningNginx nginx;
  std::map<std::string, UserFile> files;
  std::string obstacle;     // why setup can edit nothing
  std::string no_recreate;  // why it cannot give nginx a new container
};

struct EditedFile {
  std::string path;
  std::string before;
  std::string text;
  Words diff;
};

/// The edits of a plan.
struct Connection {
  RunningNginx nginx;
  std::vector<EditedFile> files;
  Words includes;          // those of the plan's files that nginx reads afterwards
  bool recreates = false;  // else a reload is enough
};

}  // namespace fettle::cli::setup
