#include "spec/list_items.h"

#include <algorithm>
#include <array>

#include "spec/forms.h"

namespace fettle::spec {
namespace {

/// Keys of plain texts that hold no comma. Others do, such as the lines of a template.
constexpr std::array<std::string_view, 3> kWordLists{"gpus", "steps", "probe"};

std::vector<std::string> pieces_of(const core::OptionSpec& key, const std::string& text) {
  using core::OptionType;
  switch (key.type) {
    case OptionType::Path:
    case OptionType::File:
      return read_paths(text);
    case OptionType::Metric:
      return text.contains('{') ? std::vector{text} : read_list(text);
    case OptionType::Member:
    case OptionType::ServerName:
    case OptionType::Container:
    case OptionType::Service:
    case OptionType::Node:
      return read_list(text);
    case OptionType::Text:
      break;
    default:
      return {text};
  }
  if (key.name == "to") {
    std::vector<std::string> addresses = read_list(text, ",;");
    const auto is_mail = [](const std::string& one) { return one.contains('@'); };
    if (std::ranges::all_of(addresses, is_mail)) return addresses;
  }
  const bool words = !key.words.empty() || std::ranges::count(kWordLists, key.name) > 0;
  return words ? read_list(text) : std::vector{text};
}

}  // namespace

std::vector<ListItem> items_of(const core::OptionSpec& key, const Value& value) {
  std::vector<ListItem> items;
  const auto add = [&](const Value& item, const std::string& name) {
    const std::vector<std::string> pieces = pieces_of(key, item.text);
    if (pieces.empty() || pieces.front() == item.text) return items.push_back({item, name});
    std::size_t at = 0;
    for (const std::string& piece : pieces) {
      at = item.text.find(piece, at);
      items.push_back({{.kind = item.kind, .place = item.place_of(at), .text = piece}, name});
      at += piece.size();
    }
  };
  if (value.kind == Value::Kind::Scalar) add(value, key.name);
  for (std::size_t i = 0; i < value.list.size(); ++i) {
    add(value.list[i], key.name + "[" + std::to_string(i) + "]");
  }
  return items;
}

}  // namespace fettle::spec
