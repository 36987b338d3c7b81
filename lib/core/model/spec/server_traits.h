// What the servers of a new service have shown of themselves. It is not replicated.
#pragma once

#include <string>

namespace fettle::core {

struct ServerTraits {
  std::string engine;                   // a profile's name; empty: none has recognised them
  std::string model;                    // the only one that they list; empty: none, or several
  std::string health_path = "/health";  // at the profile `generic`; empty: they have none
  bool several_models = false;          // or they load models on demand
  bool has_short_model_list = false;    // it is not empty, and a probe can read all of it
  bool has_own_api = false;             // they are no chat engine, and have paths of their own
  bool is_proxy = false;                // they pass requests to providers, which may cost money
  bool judges_work = false;             // requests that wait in vain, or fail, show their faults
  bool sleeps = false;                  // they unload their model when idle
};

}  // namespace fettle::core
