// The forms of the drivers' lines, from public reports, and the table of remedies.
#include "core/detect/xid.h"

#include <gtest/gtest.h>

namespace fettle::core::xid_test {
namespace {

struct Reported {
  const char* line;
  Xid xid;
};

Xid of_gpu(const char* pci, std::uint32_t code, std::int32_t pid = 0, bool fatal = false) {
  return {false, pci, code, pid, fatal};
}
Xid of_switch(const char* pci, std::uint32_t code, bool fatal) {
  return {true, pci, code, 0, fatal};
}

/// Each line is the kernel's text, without the timestamp and host name that the report may have.
const std::vector<Reported> kReported{
    // github.com/Bumblebee-Project/Bumblebee/issues/677 (a driver from before 2016)
    {"NVRM: Xid (PCI:0000:01:00): 32, Channel ID 00000000 intr 00004000", of_gpu("0000:01:00", 32)},
    {"NVRM: Xid (PCI:0000:01:00): 31, Ch 00000003, engmask 00000101, intr 10000000",
     of_gpu("0000:01:00", 31)},
    // github.com/akash-network/support/issues/244 (driver 535.183.01)
    {"NVRM: Xid (PCI:0000:00:05): 43, pid=1045242, name=pt_main_thread, Ch 00000008",
     of_gpu("0000:00:05", 43, 1045242)},
    {"NVRM: Xid (PCI:0000:00:07): 31, pid=2512125, name=python3.10, Ch 00000008, intr 00000000. "
     "MMU Fault: ENGINE GRAPHICS GPCCLIENT_T1_8 faulted @ 0x73ac_1c000000. Fault is of type "
     "FAULT_PDE ACCESS_TYPE_VIRT_WRITE",
     of_gpu("0000:00:07", 31, 2512125)},
    {"NVRM: Xid (PCI:0000:00:08): 94, pid='<unknown>', name=<unknown>, Contained: SM (0x1). RST: "
     "No, D-RST: No",
     of_gpu("0000:00:08", 94)},
    // github.com/leptonai/gpud/pull/46 (2024)
    {"NVRM: Xid (PCI:0000:cb:00): 13, pid='<unknown>', name=<unknown>, Graphics SM Warp Exception "
     "on (GPC 7, TPC 7, SM 0): Illegal Instruction Parameter",
     of_gpu("0000:cb:00", 13)},
    {"NVRM: Xid (PCI:0000:cb:00): 13, pid='<unknown>', name=<unknown>, Graphics Exception: ESR "
     "0x57c730=0xc04000b 0x57c734=0x24 0x57c728=0x1f81fb60 0x57c72c=0x1174",
     of_gpu("0000:cb:00", 13)},
    {"NVRM: Xid (PCI:0000:cb:00): 109, pid=1797828, name=pt_main_thread, Ch 00000008, errorString "
     "CTX SWITCH TIMEOUT, Info 0x58005",
     of_gpu("0000:cb:00", 109, 1797828)},
    // github.com/leptonai/gpud/pull/500 (2025)
    {"NVRM: Xid (PCI:0000:9b:00): 119, pid=4071838, name=python, Timeout after 45s of waiting for "
     "RPC response from GPU4 GSP! Expected function 76 (GSP_RM_CONTROL) (0x20801702 0x4).",
     of_gpu("0000:9b:00", 119, 4071838)},
    {"NVRM: Xid (PCI:0000:9b:00): 119, pid=28098, name=gpu-feature-dis, Timeout after 45s of "
     "waiting for RPC response from GPU4 GSP! Expected function 76 (GSP_RM_CONTROL) (0x20803039 "
     "0x20).",
     of_gpu("0000:9b:00", 119, 28098)},
    // github.com/NVIDIA/NVSentinel/issues/155 (driver 570.158.01; the first has three lines)
    {"NVRM: The NVIDIA GPU 0000:b3:00.0 NVRM: (PCI ID: 10de:26b5) installed in this system has "
     "NVRM: fallen off the bus and is not responding to commands.",
     of_gpu("0000:b3:00", 79)},
    {"NVRM: Xid (PCI:0000:44:00): 79, GPU has fallen off the bus", of_gpu("0000:44:00", 79)},
    // github.com/NVIDIA/open-gpu-kernel-modules/issues/446 (2026)
    {"NVRM: Xid (PCI:0000:0b:00): 154, GPU recovery action changed from 0x0 (None) to 0x1 (GPU "
     "Reset Required)",
     of_gpu("0000:0b:00", 154)},
    // github.com/NVIDIA/open-gpu-kernel-modules/issues/1150 (driver 590.48.01)
    {"NVRM: Xid (PCI:0000:dc:00): 45, pid=1818990, name=python3, Ch 00000001 caused by previous "
     "Xid 149",
     of_gpu("0000:dc:00", 45, 1818990)},
    // github.com/leptonai/gpud/pull/1160
    {"NVRM: Xid (PCI:0000:01:00): 144, SAW_MVB Nonfatal XC0 i0 Link 0 (0x00000001 0x00000008 "
     "0x00000000 0x00000000 0x00000000 0x00000000)",
     of_gpu("0000:01:00", 144)},
    {"NVRM: Xid (PCI:0000:00:00): 149, NETIR_LINK_EVT Fatal XC0 i0 Link 00 (0x026001c6 0x00000000 "
     "0x00000000 0x00000000 0x00000000 0x00000000)",
     of_gpu("0000:00:00", 149, 0, true)},
    // github.com/leptonai/gpud/pull/1174
    {"NVRM: Xid (PCI:0019:01:00): 149, NETIR Fatal XC0 i0 Link -1 (0x000fe406 0x00000000 "
     "0x00000000 0x00000000 0x00000000 0x00000000)",
     of_gpu("0019:01:00", 149, 0, true)},
    {"NVRM: Xid (PCI:0018:01:00): 145, RLW_RXPIPE Nonfatal XC0 i0 Link 13 (0x0409a0c2 0x00000008 "
     "0x00000001 0x00000000 0x00100000 0x00000004)",
     of_gpu("0018:01:00", 145)},
    // www.abhik.ai/articles/gpu-xid31-mmu-faults
    {"NVRM: Xid (PCI:0000:c1:00): 31, pid=2646416, name=python, channel 0x0000001a, intr 00000000. "
     "MMU Fault: ENGINE GRAPHICS GPC10 GPCCLIENT_T1_5 faulted @ 0x725f_fb800000. Fault is of type "
     "FAULT_PDE ACCESS_TYPE_VIRT_READ",
     of_gpu("0000:c1:00", 31, 2646416)},
    // github.com/NVIDIA/nvtrust/issues/124 (driver 570.195.03)
    {"nvidia-nvswitch3: SXid (PCI:0000:04:00.0): 22013, Non-fatal, Link 44 Minion Link DLREQ "
     "interrupt",
     of_switch("0000:04:00", 22013, false)},
    // Quoted in the tests of github.com/leptonai/gpud, components/accelerator/nvidia/{xid,sxid}
    {"NVRM: Xid (0000:03:00): 14, Channel 00000001", of_gpu("0000:03:00", 14)},
    {"NVRM: Xid (PCI:0000:05:00): 79, pid='<unknown>', name=<unknown>, GPU has fallen off the bus.",
     of_gpu("0000:05:00", 79)},
    {"NVRM: GPU 0000:29:00.0: GPU has fallen off the bus.", of_gpu("0000:29:00", 79)},
    {"NVRM: Xid (PCI:0008:01:00): 149, NETIR_LINK_EVT  Fatal   XC0 i0 Link 01 (0x021425c6 "
     "0x00000000 0x00000000 0x00000000 0x00000000 0x00000000)",
     of_gpu("0008:01:00", 149, 0, true)},
    {"nvidia-nvswitch0: SXid (PCI:0000:00:00.0): 20034, Fatal, Link 30 LTSSM Fault Up",
     of_switch("0000:00:00", 20034, true)},
};

TEST(XidParser, ReadsTheLinesOfPublicReports) {
  for (const auto& [line, xid] : kReported) EXPECT_EQ(parse_xid(line), xid) << line;
}

TEST(XidParser, PassesOverTheOtherLinesOfThoseReports) {
  for (const char* line :
       {"NVRM: GPU at PCI:0000:00:05: GPU-efbdfde9-5798-a6e7-4c46-12518fa15375",
        "NVRM: The NVIDIA probe routine failed for 1 device(s).",
        "NVRM: _issueRpcAndWait: rpcRecvPoll timedout for fn 76 sequence 4129!",
        "nvidia-nvswitch3: SXid (PCI:0000:04:00.0): 22013, Severity 0 Engine instance 44",
        "nvidia-nvswitch3: SXid (PCI:0000:04:00.0): 22013, Data {0x0000002c, 0x0000002c}"}) {
    EXPECT_EQ(parse_xid(line), std::nullopt) << line;
  }
}

TEST(XidParser, ReadsOtherFormsOfTheAddress) {
  EXPECT_EQ(parse_xid("NVRM: Xid (PCI:0000:01:00 GPU-I:05): 94, pid=7194, Contained: CE"),
            of_gpu("0000:01:00", 94, 7194));
  EXPECT_EQ(parse_xid("NVRM: Xid (PCI:0000:3B:00 GPU-I:01 GPU-CI:02): 13, pid=9, name=a, text"),
            of_gpu("0000:3b:00", 13, 9));
  EXPECT_EQ(parse_xid("NVRM: GPU at 0000:01:00.0 has fallen off the bus."),
            of_gpu("0000:01:00", 79));
  EXPECT_EQ(parse_xid("NVRM: GPU 18:00.0: GPU has fallen off the bus."), of_gpu("0000:18:00", 79));
}

TEST(XidParser, RefusesWhatIsMalformedOrOnlyQuoted) {
  for (const char* line :
       {"", "NVRM: Xid (", "NVRM: Xid (PCI:0000:01:00): , text", "NVRM: Xid (PCI:zz): 79, text",
        "NVRM: Xid (PCI:0000:01:00): 7x9, text", "NVRM: Xid (PCI:0000:01:00): 99999999999, text",
        "audit: comm=\"NVRM: Xid (PCI:0000:01:00): 79, GPU has fallen off the bus\""}) {
    EXPECT_EQ(parse_xid(line), std::nullopt) << line;
  }
}

TEST(XidParser, TheNameOfAProcessChangesNothing) {
  EXPECT_EQ(parse_xid("NVRM: Xid (PCI:0000:01:00): 13, pid=5, name=): 79, pid=6, text"),
            of_gpu("0000:01:00", 13, 5));
  EXPECT_EQ(parse_xid("NVRM: Xid (PCI:0000:01:00): 145, pid=5, name= Fatal XC0, RLW Nonfatal XC0"),
            of_gpu("0000:01:00", 145, 5));
}

XidAction action_of(const Xid& xid, const XidOverrides& own = {}) {
  return rule_for(xid, own).action;
}

TEST(XidTable, OnlyKnownFaultsTakeANodeDown) {
  std::vector<std::uint32_t> down;
  for (std::uint32_t code = 0; code < 1000; ++code) {
    if (action_of(of_gpu("", code, 0, true)) > XidAction::Warn) down.push_back(code);
  }
  EXPECT_EQ(down, (std::vector<std::uint32_t>{46,  48,  54,  62,  64,  79,  94,  95,
                                              109, 110, 119, 120, 136, 140, 143, 151,
                                              155, 156, 158, 167, 169, 173, 175, 179}));
  EXPECT_EQ(action_of(of_switch("", 22013, false)), XidAction::Ignore);
  EXPECT_EQ(action_of(of_switch("", 20034, true)), XidAction::Warn);
  EXPECT_EQ(action_of(of_switch("", 23001, true)), XidAction::Reboot);
}

TEST(XidTable, ASiteOverridesACode) {
  const XidOverrides own{
      .xid = {{79, XidAction::Ignore}, {13, XidAction::Reset}, {149, XidAction::Reset}},
      .sxid = {{20034, XidAction::Reboot}}};
  EXPECT_EQ(action_of(of_gpu("", 79), own), XidAction::Ignore);
  EXPECT_TRUE(rule_for(of_gpu("", 13), {}).of_process);
  EXPECT_FALSE(rule_for(of_gpu("", 13), own).of_process) << "a reset concerns all on that GPU";
  EXPECT_EQ(action_of(of_gpu("", 149, 0, true), own), XidAction::Reset);
  EXPECT_EQ(action_of(of_gpu("", 149, 0, false), own), XidAction::Ignore);
  EXPECT_EQ(action_of(of_switch("", 20034, true), own), XidAction::Reboot);
  EXPECT_EQ(action_of(of_gpu("", 20034), own), XidAction::Warn);
}

}  // namespace
}  // namespace fettle::core::xid_test
