// Description: what an installed `fettle up` reports of itself to `fettle setup`. Its user can
// write all of it, so setup checks each field before root relies on it. Pure.
#pragma once

#include <map>
#include <string>

#include "base/result.h"
#include "cli/setup/words.h"
#include "core/model/model.h"

namespace fettle::cli::setup::adopt {

struct Description {
  Words command;
  std::string folder;
  std::map<std::string, std::string> environment;
  bool in_place = false;
  bool has_gateway = true;
  std::uint16_t listen_port = 0;  // of the gateway
  Words paths;                    // that the gateway passes beside the usual ones

  std::string node;
  std::uint16_t engine_port = 0;
  bool https = false;
  bool sleeps = false;

  std::string receiver_kind;
  core::SourceFile file;                       // of --file, as it is in force; no name: none
  std::map<std::string, std::string> secrets;  // also the receiver's URL and the API key, by name
  Words other_options;                         // that were given, and that a cluster does not take
};

std::string to_json(Description description);
/// Invalid: it is no such document.
Result<Description> read_description(const std::string& json);

/// The values of `fettle up --name NAME --hand-over STEP`, which setup runs as that user.
inline constexpr const char* kDescribe = "describe";  // prints to_json()
inline constexpr const char* kStop = "stop";          // disables the unit; does not await its end
inline constexpr const char* kResume = "resume";      // undoes the stop
inline constexpr const char* kFinish = "finish";      // removes the user's unit

}  // namespace fettle::cli::setup::adopt
