// The stored text of a spec file, which an earlier release accepted.
#include "migration/old_forms.h"

#include <gtest/gtest.h>

#include "tests/spec/spec_files.h"

namespace fettle::migration::old_forms_test {

constexpr const char* kOldText = R"(version: 1
services:
  - name: chat
    builtin: true
    nodes: [{name: a, address: "10.0.0.1:80", host: gpu1}]
    probes:
      - {name: range, kind: http, expect_status: 301-399}
      - {name: usual, kind: http, expect_status: 200-299, path: /a, method: POST,
         body: {n: 1, text: "1"}}
---
playbooks:
  - name: operator-repair
    mode: enforce
    trigger: {verdict: down}
    steps: [{id: a, action: exec.run, input: {command: [/bin/sh, -c, 'echo "ä\n" ${node.name}']}}]
)";

TEST(StoredSpecText, KeepsItsMeaningInTodaysLanguage) {
  ASSERT_FALSE(spec::parse_text(kOldText).spec);
  const spec::Parsed parsed = spec::parse_text(upgrade_spec_text(kOldText));
  ASSERT_TRUE(parsed.spec) << spec::told(parsed.diagnostics);
  const core::ServiceSpec& chat = parsed.spec->services.at(0);
  EXPECT_EQ(chat.builtin, core::BuiltIn::Isolate);
  const auto probe = [&](const char* name) {
    return *std::ranges::find(chat.probes, name, &core::ProbeSpec::name);
  };
  EXPECT_EQ(probe("range").pass, "status >= 301 && status <= 399");
  EXPECT_EQ(probe("usual").pass, "");
  EXPECT_EQ(core::text_option(probe("usual").options, "body"), R"({"n":1,"text":"1"})");
  const core::PlaybookSpec& playbook = parsed.spec->playbooks.at(0);
  EXPECT_EQ(playbook.name, "operator_repair");
  EXPECT_EQ(playbook.limits.max_attempts, 1000U);
  EXPECT_EQ(core::list_option(playbook.steps.at(0).input, "command").at(2),
            R"(echo "ä\n" ${node.name})");
}

TEST(StoredSpecText, WithoutAnOldFormStaysAsItIs) {
  for (const std::string& text : {spec::data_file("whole_spec.yaml").text, std::string()})
    EXPECT_EQ(upgrade_spec_text(text), text);
}

}  // namespace fettle::migration::old_forms_test
