#include "gateway/formats/model_lists.h"

#include <map>

#include "base/text.h"
#include "gateway/formats/json_spans.h"

namespace fettle::gateway {
namespace {

std::string name_of_entry(std::string_view entry) {
  const std::string_view id = spans::member(entry, "id");
  const std::string name = spans::text_of(id.empty() ? spans::member(entry, "name") : id);
  return name.empty() ? std::string(entry) : name;
}

bool entry_is_loaded(std::string_view entry) {
  return spans::member(spans::member(entry, "status"), "value") == R"("loaded")";
}

/// Separated by commas.
std::string merged_entries(const std::vector<std::string_view>& lists, std::string_view key) {
  struct Entry {
    std::string_view text;
    bool is_loaded = false;
  };
  std::vector<Entry> entries;
  std::map<std::string, std::size_t> places;
  for (const std::string_view list : lists) {
    spans::Scanner scan(spans::member(list, key));
    scan.items([&] {
      const std::string_view text = scan.value();
      if (text.empty()) return;
      const Entry entry{text, entry_is_loaded(text)};
      const auto [place, is_new] = places.emplace(name_of_entry(text), entries.size());
      if (is_new) entries.push_back(entry);
      if (entry.is_loaded && !entries[place->second].is_loaded) entries[place->second] = entry;
    });
  }
  std::string all;
  for (const Entry& entry : entries) all.append(all.empty() ? "" : ",").append(entry.text);
  return all;
}

}  // namespace

bool is_model_list(std::string_view body) {
  bool has_entries = false;
  spans::Scanner scan(body);
  scan.members([&](std::string_view key) {
    if (key != "data" && key != "models") return;
    const std::string_view entries = scan.value();
    // Ollama without models writes null.
    has_entries = has_entries || entries.starts_with('[') || entries == "null";
  });
  return has_entries && !scan.failed();
}

std::string merged_model_lists(const std::vector<std::string_view>& lists) {
  std::string merged(lists.front());
  for (const std::string_view key : {"data", "models"}) {
    const std::string entries = merged_entries(lists, key);
    if (!entries.empty()) merged = spans::with_member(merged, key, spans::filled("[$]", entries));
  }
  return merged;
}

std::string plain_model_list(const std::vector<std::string>& names, std::string_view owner) {
  std::string entries;
  for (const std::string& name : names) {
    if (!entries.empty()) entries += ',';
    entries += spans::filled(R"({"id":$,"object":"model","created":0,"owned_by":$})",
                             spans::quote(name), spans::quote(owner));
  }
  return spans::filled(R"({"object":"list","data":[$]})", entries);
}

/// As parseSourceSuffix in Ollama's internal/modelref. A colon before a slash is a registry's port.
bool has_ollama_cloud_tag(std::string_view model) {
  constexpr std::string_view kBlanks = " \t\r\n";
  const std::size_t colon = model.rfind(':');
  if (colon == std::string_view::npos) return false;
  std::string tag = lower_case(std::string(model.substr(colon + 1)));
  tag.erase(tag.find_last_not_of(kBlanks) + 1).erase(0, tag.find_first_not_of(kBlanks));
  return tag == "cloud" || (tag.ends_with("-cloud") && !tag.contains('/'));
}

}  // namespace fettle::gateway
