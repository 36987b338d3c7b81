#include "core/detect/xid.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdio>
#include <vector>

namespace fettle::core {
namespace {

struct XidRow {
  std::vector<std::uint32_t> codes;
  XidRule rule;
};

/// After the immediate actions of NVIDIA's Xid catalog. Where the catalog restarts the application,
/// we mostly warn: an engine that does not survive the error fails its other probes.
const std::vector<XidRow>& xid_table() {
  using enum XidAction;
  static const std::vector<XidRow> kRows{
      {{Xid::kOffTheBus}, {Reboot, false, "fell off the bus"}},
      {{151}, {Reboot, false, "failed to rotate its keys"}},
      {{54}, {Replace, false, "has no auxiliary power"}},
      {{48, 95, 140}, {Reset, false, "had an uncorrectable memory error"}},
      {{64}, {Reset, false, "failed to remap a memory row"}},
      {{158}, {Reset, false, "timed out"}},
      // Applications cause these too. If the GPU needs a reset, its recovery action says so.
      {{46, 109}, {Restart, true, "timed out"}},
      // Driver 620 logs some of the timeouts that were 119 as 175 or 179.
      {{62, 119, 120, 169, 175, 179}, {Reset, false, "had a firmware error"}},
      {{167, 173}, {Reset, false, "had a fatal error of its link to the host"}},
      {{110}, {Reset, false, "had a security fault"}},
      {{136, 155}, {Reset, false, "had an NVLink error"}},
      {{143}, {Reset, false, "failed to initialize"}},
      {{156}, {Reset, false, "retired a part of itself"}},
      {{Xid::kContainedError}, {Restart, true, "had a contained memory error"}},
      {{8,   11,  13,  25,  31,  32,  39,  40,  41,  60,  68,  69,  70,  71,  72,  75,
        76,  77,  80,  82,  83,  84,  85,  86,  88,  89,  96,  97,  98,  99,  100, 101,
        102, 103, 104, 105, 126, 127, 128, 129, 130, 131, 132, 133, 134, 135, 139},
       {Warn, true, "reported an error of the engine's process"}},
      // The remedy depends on the link's registers. The driver says it by the recovery action.
      {{74, 144, 145, 146, 147, 148, 149, 150}, {Warn, false, "had an NVLink error"}},
      {{92}, {Warn, false, "corrects many memory errors"}},
      {{43, 45}, {Ignore, true, "stopped the work of the engine's process"}},
      // NVML shows 63 and 154 as states. 171 and 172 only add detail to 48.
      {{14,  37,  38,  44,  63,  66,  67,  93,  106, 107, 108, 121,
        137, 141, 152, 153, 154, 157, 160, 161, 162, 171, 172},
       {Ignore, false, "reported an error"}}};
  return kRows;
}

/// The Fabric Manager's guide lists these as fatal to the whole fabric. Another fatal SXid hits
/// the GPUs on one link, which then report Xids of their own.
bool stops_the_fabric(std::uint32_t code) {
  return code == 12020 || code == 22003 || code == 22011 || (code >= 23001 && code <= 23017);
}

bool is_of_nvlink5(const Xid& xid) { return !xid.of_switch && xid.code >= 144 && xid.code <= 150; }

XidRule default_rule_for(const Xid& xid) {
  if (xid.of_switch) {
    if (!xid.fatal) return {XidAction::Ignore, false, "reported an error"};
    const XidAction action = stops_the_fabric(xid.code) ? XidAction::Reboot : XidAction::Warn;
    return {action, false, "had a fatal error"};
  }
  for (const XidRow& row : xid_table()) {
    if (std::ranges::find(row.codes, xid.code) != row.codes.end()) return row.rule;
  }
  return {XidAction::Warn, false, "reported an error"};
}

/// Reads a line from its beginning. A process chooses its own name, so nothing is searched for
/// where that name could stand.
class XidCursor {
 public:
  explicit XidCursor(std::string_view line) : rest_(line) {}

  [[nodiscard]] std::string_view rest() const { return rest_; }

  bool skip(std::string_view prefix) {
    if (!rest_.starts_with(prefix)) return false;
    rest_.remove_prefix(prefix.size());
    return true;
  }

  std::optional<std::uint32_t> number(int base = 10) {
    std::uint32_t value = 0;
    const auto [end, error] =
        std::from_chars(rest_.data(), rest_.data() + rest_.size(), value, base);
    if (error != std::errc{}) return std::nullopt;
    rest_.remove_prefix(static_cast<std::size_t>(end - rest_.data()));
    return value;
  }

  /// `PCI:0000:3b:00`, `0000:3b:00.0` or `3b:00.0`.
  std::optional<std::string> address() {
    skip("PCI:");
    std::vector<std::uint32_t> parts;
    do {
      const auto part = number(16);
      if (!part) return std::nullopt;
      parts.push_back(*part);
    } while (parts.size() < 3 && skip(":"));
    if (parts.size() == 2) parts.insert(parts.begin(), 0);
    if (parts.size() != 3 || (skip(".") && !number(16))) return std::nullopt;
    return pci_address(parts[0], parts[1], parts[2]);
  }

  /// `PCI:0000:01:00 GPU-I:05): 94,`. The words after the address name a MIG instance.
  std::optional<Xid> address_and_code() {
    const auto pci = address();
    if (!pci) return std::nullopt;
    if (skip(" GPU-I:") && !number()) return std::nullopt;
    if (skip(" GPU-CI:") && !number()) return std::nullopt;
    const auto code = skip("): ") ? number() : std::nullopt;
    if (!code || !(skip(",") || rest_.empty())) return std::nullopt;
    return Xid{.pci = *pci, .code = *code};
  }

 private:
  std::string_view rest_;
};

std::optional<Xid> parse_gpu_xid(XidCursor line) {
  constexpr std::uint32_t kPidMax = 1U << 22U;  // Linux's limit
  auto xid = line.address_and_code();
  if (!xid) return std::nullopt;
  if (line.skip(" pid=")) {
    const std::uint32_t pid = line.number().value_or(0);
    if (pid <= kPidMax) xid->pid = static_cast<std::int32_t>(pid);
  }
  if (is_of_nvlink5(*xid)) {  // `NETIR_LINK_EVT  Fatal   XC0 i0 Link 01`
    const std::string_view before = line.rest().substr(0, line.rest().rfind(" XC"));
    xid->fatal = before.substr(0, before.find_last_not_of(' ') + 1).ends_with(" Fatal");
  }
  return xid;
}

std::optional<Xid> parse_switch_xid(XidCursor line) {
  auto xid = line.number() && line.skip(": SXid (") ? line.address_and_code() : std::nullopt;
  if (!xid) return std::nullopt;
  xid->of_switch = true;
  xid->fatal = line.skip(" Fatal");
  return xid->fatal || line.skip(" Non-fatal") ? xid : std::nullopt;
}

}  // namespace

std::string pci_address(std::uint32_t domain, std::uint32_t bus, std::uint32_t device) {
  std::array<char, 32> text{};
  std::snprintf(text.data(), text.size(), "%04x:%02x:%02x", domain, bus, device);
  return text.data();
}

std::optional<Xid> parse_xid(std::string_view line) {
  XidCursor cursor(line);
  if (cursor.skip("NVRM: Xid (")) return parse_gpu_xid(cursor);
  if (cursor.skip("nvidia-nvswitch")) return parse_switch_xid(cursor);
  const bool of_gpu = cursor.skip("NVRM: GPU at ") || cursor.skip("NVRM: GPU ") ||
                      cursor.skip("NVRM: The NVIDIA GPU ");
  const auto pci = of_gpu ? cursor.address() : std::nullopt;
  if (!pci || !cursor.rest().contains("fallen off the bus")) return std::nullopt;
  return Xid{.pci = *pci, .code = Xid::kOffTheBus};
}

std::optional<XidAction> xid_action_named(std::string_view word) {
  constexpr std::array<std::string_view, 6> kWords{"ignore", "warn",   "restart",
                                                   "reset",  "reboot", "replace"};
  const auto* found = std::ranges::find(kWords, word);
  if (found == kWords.end()) return std::nullopt;
  return static_cast<XidAction>(found - kWords.begin());
}

XidRule rule_for(const Xid& xid, const XidOverrides& overrides) {
  XidRule rule = default_rule_for(xid);
  const auto& own = xid.of_switch ? overrides.sxid : overrides.xid;
  if (const auto found = own.find(xid.code); found != own.end()) rule.action = found->second;
  if (is_of_nvlink5(xid) && !xid.fatal) rule.action = XidAction::Ignore;
  if (rule.action > XidAction::Restart) rule.of_process = false;  // these act on the whole GPU
  return rule;
}

}  // namespace fettle::core
