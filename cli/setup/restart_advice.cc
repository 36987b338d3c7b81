#include "cli/setup/restart_advice.h"

#include "base/text.h"
#include "cli/setup/words.h"
#include "core/model/unit_name.h"

namespace fettle::cli::setup {
namespace {

/// In a unit's file, `%` begins a specifier.
std::string unit_text(const std::string& text) {
  std::string escaped;
  for (const char c : printable(text)) escaped.append(c == '%' ? 2 : 1, c);
  return escaped;
}

void advise_on_process(const std::string& node, const BareProcess& process,
                       std::vector<Change>& advice) {
  std::string up = "cd " + shell_word(process.folder) + " && fettle up --receiver URL --";
  Words start;
  for (const std::string& word : without_keys(process.arguments)) {
    up += " " + shell_word(word);
    start.push_back(quoted_unit_word(start.empty() ? process.program : word));
  }
  advice.push_back({"Fettle cannot restart " + node +
                        ". Instead of this setup, stop it, and start it as " + process.user +
                        " with its usual variables:",
                    {up}});
  advice.push_back(
      {"Or stop it, save this with its variables as /etc/systemd/system/" + node +
           ".service, and run `systemctl enable --now " + node + "` and setup again:",
       {"[Service]", "User=" + process.user, "WorkingDirectory=" + unit_text(process.folder),
        "#Environment=NAME=value", "ExecStart=" + joined(start, " "), "Restart=on-failure",
        "[Install]", "WantedBy=multi-user.target"}});
  advice.push_back({"If supervisord or the like runs it, give the node a `restart_command`.", {}});
}

}  // namespace

Words without_keys(Words arguments) {
  bool hides = false;  // vLLM takes several keys after one flag
  for (std::string& word : arguments) {
    if (!word.starts_with('-')) {
      if (hides) word = "SECRET";
      continue;
    }
    const std::string flag = word.substr(0, word.find('='));
    hides = flag.ends_with("key") || flag.ends_with("token") || flag == "-hft";
    if (hides && flag != word) word = flag + "=SECRET";
  }
  return arguments;
}

std::string auto_removal_warning(const std::string& container) {
  return "WARNING: the container " + container +
         " was started with --rm. A crash removes it, and Fettle cannot create it again. Start it "
         "with `--restart unless-stopped` instead.";
}

std::vector<Change> restart_advice(const std::vector<Service>& services) {
  std::vector<Change> advice;
  for (const Service& service : services) {
    for (const Node& node : service.nodes) {
      if (node.asked.bare) advise_on_process(node.name, *node.asked.bare, advice);
      if (!node.asked.lacks_lingering) continue;
      const std::string user = core::systemd_unit_of(node.asked.unit).user;
      advice.push_back({"Lingering is off for " + user + ", so " + node.name +
                            " ends at that user's logout, and does not start at boot. Turn it on:",
                        {"loginctl enable-linger " + user}});
    }
  }
  return advice;
}

}  // namespace fettle::cli::setup
