// UnitLink: a connection to what runs a node's processes on this host, unless that is a container
// runtime. Each kind reports in systemd's words. Loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/result.h"
#include "core/act/unit_work.h"
#include "core/model/model.h"
#include "io/loop/loop.h"

namespace fettle::io {

class UnitLink {
 public:
  /// Gets the state at first and after each change. Nothing follows an error. It is called on the
  /// loop, never from within a call, and may destroy the link.
  using Heard = std::function<void(Result<core::UnitFacts>)>;

  UnitLink() = default;
  virtual ~UnitLink() = default;
  UnitLink(const UnitLink&) = delete;
  UnitLink& operator=(const UnitLink&) = delete;
  UnitLink(UnitLink&&) = delete;
  UnitLink& operator=(UnitLink&&) = delete;

  /// Reports the state once more.
  virtual void read_again() = 0;
};

/// `unit`: as in core/model/unit_name.h. `address`: where its node listens.
std::unique_ptr<UnitLink> link_to_unit(Loop& loop, const std::string& unit,
                                       const core::Address& address, UnitLink::Heard heard);

}  // namespace fettle::io
