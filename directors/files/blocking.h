// The calls that a load balancer's file thread makes. Each blocks, for at most until `until`.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "core/model/time.h"

namespace fettle::directors {

/// Runs a program that only root can change. Refused, with its output: it did not exit with 0.
Status run_program(const std::vector<std::string>& argv, core::Time until);
/// The body of a GET at an http:// URL. NotFound: status 404. Unreachable: no response.
Result<std::string> get_body(const std::string& url, core::Time until);
/// Repeats `check` until it succeeds. At `until` it returns the last error.
Status wait_until(const std::function<Status()>& check, core::Time until);
/// Each numeric `host:port` that an address stands for. Only the name server bounds its time.
std::set<std::string> numeric_addresses(const std::string& address);
/// A user's number, by name or number.
Result<unsigned> user_named(const std::string& user);

}  // namespace fettle::directors
