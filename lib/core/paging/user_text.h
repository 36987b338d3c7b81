// What a fault means to users, as alerts and the summaries of incidents say it. Pure.
#pragma once

#include <string>
#include <vector>

#include "core/state/state.h"

namespace fettle::core {

/// Null unless the service has exactly one node. Such a node is called by its service's name.
const NodeSpec* only_node_of(const State& state, const std::string& service);

/// `chat does not serve: none of 3 nodes responds.`
std::string outage_in_words(const State& state, const Incident& outage);

/// `3 requests failed. The restart dropped 9 queued jobs.`; empty: nothing is known to be lost.
std::string loss_sentences(const std::vector<const Incident*>& incidents);
/// Empty if the gateway saved no request in these incidents.
std::string saves_sentence(const std::vector<const Incident*>& incidents);
/// Of the newest fault, or of a whole crash loop. `of_node`, which may be null, is the incident of
/// an only node beside its outage: the earlier beginning counts.
std::string duration_sentence(const State& state, const Incident& incident,
                              const Incident* of_node);

/// `1 request`, `2 requests`.
std::string counted_noun(std::size_t number, const std::string& noun);

}  // namespace fettle::core
