// The APIs whose streams are never continued. Only their errors and their ends are read.
#include "gateway/formats/adapter.h"

namespace fettle::gateway {
namespace {

class OpaqueAdapter final : public Adapter {
 public:
  /// `last`: the member that is true in the last event; empty: there is none.
  OpaqueAdapter(Api its_api, std::string_view last) : Adapter(its_api, {}), last_(last) {}

 private:
  EventIs decode(spans::Scanner& scan, EventParts& parts) const override {
    CommonMembers common;
    bool is_last = false;
    scan.members([&](std::string_view key) {
      if (key != last_ || key.empty()) return common.read(key, scan);
      is_last = scan.value() == "true";
    });
    const EventIs is = common.other_event(parts);
    return is == EventIs::Tokens && is_last ? EventIs::Last : is;
  }

  std::string_view last_;
};

}  // namespace

const Adapter& ollama_generate_adapter() {
  static const OpaqueAdapter adapter(Api::OllamaGenerate, "done");
  return adapter;
}

const Adapter& llama_completion_adapter() {
  static const OpaqueAdapter adapter(Api::LlamaCompletion, "stop");
  return adapter;
}

const Adapter& other_adapter() {
  static const OpaqueAdapter adapter(Api::Other, "");
  return adapter;
}

}  // namespace fettle::gateway
