#include "core/detect/counted_requests.h"

#include <algorithm>
#include <array>
#include <utility>

namespace fettle::core {
namespace {

/// The counters tell only the class of a status, so each 5xx is taken for the mildest.
constexpr std::uint16_t kMayBeFull = 503, kBadRequest = 400;

/// How many ended in which way.
struct Part {
  Ending ending;
  std::uint64_t count = 0;
  std::uint16_t status = 0;
  std::uint64_t told = 0;
};
using Parts = std::array<Part, 7>;

std::uint64_t more(std::uint64_t before, std::uint64_t now) {
  return std::max(before, now) - before;
}

Parts between(const ServerCounts& before, const ServerCounts& now, bool logged) {
  const std::uint64_t repeated =
      more(before.repeated, now.repeated) + more(before.moved, now.moved);
  if (logged) return {{{Ending::Repeated, repeated}}};
  const std::uint64_t cut = more(before.broken_off, now.broken_off);
  // The director counts an answer that broke off as not answered too.
  const std::uint64_t failed = more(before.not_connected, now.not_connected) +
                               more(cut, more(before.not_answered, now.not_answered));
  const std::uint64_t errors = more(before.errors, now.errors);
  return {{{Ending::Repeated, repeated},
           {Ending::Cut, cut},
           {Ending::Failed, failed},
           {Ending::Refused, errors, kMayBeFull},
           {Ending::Refused, more(errors, more(before.refusals, now.refusals)), kBadRequest},
           {Ending::Left, more(before.given_up, now.given_up)},
           {Ending::Whole, more(cut, more(before.answers, now.answers))}}};
}

/// The ending that is furthest behind its part of all, so that they come evenly mixed.
const Part& next_of(Parts& parts, std::uint64_t number, std::uint64_t all) {
  const auto behind = [&](const Part& part) {
    return double(part.count) * double(number) / double(all) - double(part.told);
  };
  Part& part = *std::ranges::max_element(parts, {}, behind);
  ++part.told;
  return part;
}

}  // namespace

CountedRequests::Requests CountedRequests::take(const DirectorLook& look, bool logged) {
  const std::map<std::string, ServerCounts> before = std::exchange(before_, {});
  const bool goes_on = std::exchange(process_, look.process) == look.process;
  struct Server {
    std::string name;
    Parts parts;
    std::uint64_t all = 0;
  };
  std::vector<Server> servers;
  std::uint64_t most = 0;
  for (const auto& [name, server] : look.servers) {
    before_.emplace(name, server.counts);
    const auto then = before.find(name);
    if (!goes_on || then == before.end()) continue;
    Server& one = servers.emplace_back(name, between(then->second, server.counts, logged));
    for (const Part& part : one.parts) one.all += part.count;
    most = std::max(most, std::min(one.all, kAtOnce));
  }
  Requests requests;
  for (std::uint64_t number = 1; number <= most; ++number) {
    for (Server& server : servers) {
      if (number > server.all) continue;
      const Part& part = next_of(server.parts, number, server.all);
      // Nobody gives up on a GET.
      EndedRequest request{.client = ++clients_,
                           .ending = part.ending,
                           .speaks = logged || part.ending == Ending::Left,
                           .status = part.status};
      requests.emplace_back(server.name, std::move(request));
    }
  }
  return requests;
}

}  // namespace fettle::core
